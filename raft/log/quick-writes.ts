// Writes small records to the log on the main thread. To wake another thread, and to be woken by
// it, takes longer than the write itself. Publishes become 3 to 4 % faster.

import { writeSync } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import type { LogFile } from './files.ts'

const QUICK_BYTES_MAX = 4 * 1024
/** If small writes take longer on average, another thread writes, so that this one can go on. */
const QUICK_MS_MAX = 1
const WRITES_IN_AVERAGE = 8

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
  #averageMs = 0

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs
  }

  /** Before this call, another thread writes. */
  start(watch: WriteWatch): void {
    this.#watch = watch
  }

  to(file: FileHandle): LogFile {
    return {
      read: (...place) => file.read(...place),
      write: async (...place) => {
        const [, , length] = place
        if (length > QUICK_BYTES_MAX) return file.write(...place)
        // Messages to the other nodes leave in a microtask. They must not wait for this disk.
        await null
        const startMs = this.#monotonicMs()
        const watch = this.#averageMs < QUICK_MS_MAX ? this.#watch : null
        const bytesWritten =
          watch === null
            ? (await file.write(...place)).bytesWritten
            : writeWatched(watch, file.fd, ...place)
        this.#averageMs += (this.#monotonicMs() - startMs - this.#averageMs) / WRITES_IN_AVERAGE
        return { bytesWritten }
      },
      sync: () => file.sync(),
      stat: () => file.stat(),
      close: () => file.close(),
    }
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
