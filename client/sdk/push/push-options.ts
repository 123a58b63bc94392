// What a program gives to push().

import type { Message } from '../../contract/api/queue.ts'
import { isObject } from '../../contract/is-object.ts'
import { anything, callback, flag, type Rules } from '../base/options.ts'
import { WORK_OPTIONS, type WorkOptions } from '../work/work-options.ts'

export type PushedMessage = Omit<Message, 'payload'>

export interface PushOptions extends Omit<WorkOptions, 'onError' | 'retrySeconds' | 'maxSeconds'> {
  /** Pushers of one group divide the events between them, so each endpoint needs its own. */
  readonly group: string
  /** Gets a POST for each message. Redirects are not followed. */
  readonly url: string | URL
  /** `whsec_…`. During a rotation, a list of two: each request then has both signatures. */
  readonly secret: string | readonly string[]
  /** The body is the payload's own text, instead of `{type, timestamp, data}`. */
  readonly raw?: boolean
  readonly headers?: Readonly<Record<string, string>>
  /** The wait after each failure of a message, plus up to a fifth. By default 5 s, 5 min, 30 min, 2 h, 5 h, 10 h, then 12 h. */
  readonly retrySeconds?: readonly number[]
  /** Sends the requests, for a proxy or a client certificate. By default the global `fetch`, over HTTP/1.1. */
  readonly fetch?: (url: string, request: RequestInit) => Promise<Response>
  /** Called after a 2xx, before the ack. */
  readonly onDelivered?: (message: PushedMessage) => void
  /** Called with true after ten failures of the endpoint in a row, and with false when it works again. */
  readonly onProbing?: (isProbing: boolean) => void
  /**
   * Called when a try has failed, or when the worker has ended (then without a message). By default,
   * the process prints a warning.
   */
  readonly onError?: (error: unknown, message?: PushedMessage) => void
}

// A request has its own time limit.
const { maxSeconds: _, ...OF_WORKER } = WORK_OPTIONS

export const PUSH_OPTIONS: Rules<PushOptions> = {
  ...OF_WORKER,
  // Endpoint checks these two, without showing them.
  url: anything,
  secret: anything,
  raw: flag,
  headers: {
    must: 'a plain object of names and values',
    holds: (value) => isObject(value) && !(Symbol.iterator in value),
  },
  fetch: callback,
  onDelivered: callback,
  onProbing: callback,
}
