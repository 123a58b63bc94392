// Ends the call of a handler after `maxSeconds`. Nothing can stop a function that ignores its signal,
// so the worker goes on without it, and drops what it returns.

import type { Clock } from '../call/ports.ts'
import { Span } from '../call/span.ts'
import { askFirst } from '../locks/leases.ts'
import type { JobHandler, Returned } from './work-options.ts'

export function withTimeLimit(
  handler: JobHandler,
  maxSeconds: number | undefined,
  clock: Clock,
): JobHandler {
  if (maxSeconds === undefined) return handler
  return (message, { signal: lost }) =>
    new Promise<Returned>((resolve, reject) => {
      const span = new Span(clock, 1_000 * maxSeconds, [lost])
      const own = new AbortController()
      let isRunning = true
      const expire = (): void => {
        const error = new DOMException(`not done after ${maxSeconds} s`, 'TimeoutError')
        reject(error)
        own.abort(error)
      }
      // No timer fires while the handler computes.
      const look = (): void => {
        if (!isRunning) return
        isRunning = span.leftMs() > 0
        if (!isRunning) expire()
        else if (lost.aborted) own.abort(lost.reason)
      }
      const cancel = span.onEnd(expire, (reason) => own.abort(reason))
      askFirst(own.signal, look)
      const run = async (): Promise<Returned> => {
        try {
          return (await handler(message, { signal: own.signal })) as Returned
        } finally {
          look()
          isRunning = false
          cancel()
        }
      }
      run().then(resolve, reject)
    })
}
