// What a worker takes from Node.js, Bun and Deno. web.ts has the same names.

import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import { setImmediate } from 'node:timers'

const STORAGE = Symbol.for('sekali.currentJob')

/** All copies of this package in a process share it. */
function storage(): AsyncLocalStorage<unknown> {
  const shared = globalThis as { [STORAGE]?: AsyncLocalStorage<unknown> }
  shared[STORAGE] ??= new AsyncLocalStorage()
  return shared[STORAGE]
}

export const runningJob = (): unknown => storage().getStore()

/** Each call of the returned function gets its own copy of the async context that holds now. */
export function jobScope(): <Result>(job: unknown, call: () => Result) => Result {
  const jobs = storage()
  const origin = new AsyncResource('sekali.worker')
  return (job, call) => {
    const own = origin.runInAsyncScope(() => new AsyncResource('sekali.job'))
    return own.runInAsyncScope(() => jobs.run(job, call))
  }
}

export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** The process goes on, but a supervisor must not take its end for a success. */
export function noteFailure(): void {
  process.exitCode ||= 1
}
