// The side of select.ts that admission/reading.ts runs in a worker thread.

import { constants, getPriority, setPriority } from 'node:os'
import { isMainThread } from 'node:worker_threads'
import { Select, type Selecting, type SelectTask } from './select.ts'

export interface SelectCall {
  readonly id: number
  /** The first call has the task, and each later one the sizes of the wanted parts. One without both gives up. */
  readonly task?: SelectTask
  readonly sizes?: readonly number[]
}

// Publishes get a core before searches do. Only on Linux does a priority belong to one thread.
if (!isMainThread && process.platform === 'linux') {
  try {
    setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL))
  } catch {
    // A sandbox may forbid it, and no result depends on it.
  }
}

const waiting = new Map<number, Selecting>()

export const SELECT_READER = {
  module: import.meta.url,
  name: 'SELECT_READER',
  read(body: Uint8Array, { id, task, sizes }: SelectCall): ReturnType<Selecting['next']> | null {
    const selecting = task === undefined ? waiting.get(id) : new Select(task).run()
    waiting.delete(id)
    if (task === undefined && sizes === undefined) return null
    if (selecting === undefined) throw new Error('the thread has lost the start of this search')
    // The caller frees the body.
    const bytes = new Uint8Array(body)
    let end = 0
    const parts = (sizes ?? []).map((size) => {
      end += size
      return bytes.subarray(end - size, end)
    })
    const step = selecting.next(parts)
    if (!step.done) waiting.set(id, selecting)
    return step
  },
}
