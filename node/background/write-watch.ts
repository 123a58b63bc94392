// Ends the process if the disk hangs while the main thread writes to it, since this thread can do
// nothing then. The other nodes notice at once that a process has ended.

import { extname } from 'node:path'
import { Worker } from 'node:worker_threads'
import type { WriteWatch } from '../../raft/log/quick-writes.ts'

export interface Watched {
  /** Counts beginnings and ends of writes, so it is odd while a write is under way. */
  readonly count: Int32Array
  readonly limitMs: number
}

export function watchWrites(limitMs: number): WriteWatch & { close(): Promise<unknown> } {
  const count = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  const file = `./write-watch-thread${extname(import.meta.url)}`
  const workerData: Watched = { count, limitMs }
  const thread = new Worker(new URL(file, import.meta.url), { workerData })
  thread.unref()
  return {
    begin: () => void Atomics.add(count, 0, 1),
    end: () => void Atomics.add(count, 0, 1),
    close: () => thread.terminate(),
  }
}
