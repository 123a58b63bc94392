// Writes small records to the log on the main thread. To wake another thread, and to be woken by
// it, takes longer than the write itself.

import { writeSync } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import type { LogFile } from './files.ts'

/** A node in the background neither leads nor has clients, so it need not react to a stall. */
const QUICK_BYTES_MAX = { always: 4 * 1024, inBackground: 64 * 1024 }
/**
 * A busy machine delays some writes to a quick disk, and a slow disk delays all. So the main thread
 * leaves the writes to another one after several slow ones in a row, or after one that stalled.
 */
const SLOW = { ms: 1, inRow: 4 }
const STALL_MS = 20
/**
 * After so many writes without a stall, the main thread tries again. The times of the other thread
 * cannot show that the disk is quick: they include the wait for the main thread.
 */
const WRITES_ELSEWHERE = 32

/**
 * While a disk hangs, the main thread is deaf: it cannot hand over its leadership, and it keeps its
 * connections. So another thread must watch the writes.
 */
export interface WriteWatch {
  begin(): void
  end(): void
}

export class QuickWrites {
  readonly #monotonicMs: () => number
  #watch: WriteWatch | null = null
  #isInBackground = (): boolean => false
  #slowInRow = 0
  #writesElsewhere = 0

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs
  }

  /** Before this call, another thread writes. */
  start(watch: WriteWatch, isInBackground: () => boolean): void {
    this.#isInBackground = isInBackground
    this.#watch = watch
  }

  to(file: FileHandle): LogFile {
    return {
      read: (...place) => file.read(...place),
      write: async (...place) => {
        const [, , length] = place
        if (!this.#isSmall(length)) return file.write(...place)
        // Messages to the other nodes leave in a microtask. They must not wait for this disk.
        await null
        const startMs = this.#monotonicMs()
        const watch = this.#writesElsewhere === 0 ? this.#watch : null
        const bytesWritten =
          watch === null
            ? (await file.write(...place)).bytesWritten
            : writeWatched(watch, file.fd, ...place)
        this.#took(this.#monotonicMs() - startMs, watch !== null)
        return { bytesWritten }
      },
      sync: () => file.sync(),
      stat: () => file.stat(),
      close: () => file.close(),
    }
  }

  #isSmall(bytes: number): boolean {
    if (bytes <= QUICK_BYTES_MAX.always) return true
    return bytes <= QUICK_BYTES_MAX.inBackground && this.#isInBackground()
  }

  #took(ms: number, onMainThread: boolean): void {
    if (onMainThread) this.#slowInRow = ms > SLOW.ms ? this.#slowInRow + 1 : 0
    const isSlow = ms > STALL_MS || (onMainThread && this.#slowInRow >= SLOW.inRow)
    this.#writesElsewhere = isSlow ? WRITES_ELSEWHERE : Math.max(0, this.#writesElsewhere - 1)
  }
}

function writeWatched(
  watch: WriteWatch,
  fd: number,
  ...place: [buffer: Uint8Array, offset: number, length: number, position: number]
): number {
  watch.begin()
  try {
    return writeSync(fd, ...place)
  } finally {
    watch.end()
  }
}
