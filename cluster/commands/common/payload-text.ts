// Payloads as text, for commands that only pass events on. So each digit and each key arrives as it
// was published. JSON.parse would round some numbers.

import { PayloadJson, type PayloadOptions } from '../../../client/sdk/base/payload.ts'

export class PayloadText {
  readonly json: string

  constructor(json: string) {
    this.json = json
  }
}

/** Options for a client. The payload of each event is then a PayloadText. */
export const PAYLOADS_AS_TEXT: PayloadOptions = {
  parsePayload: (json) => new PayloadText(json),
  stringifyPayload: (payload) =>
    payload instanceof PayloadText ? payload.json : JSON.stringify(payload),
}

/** Writes and reads events whose payloads may be text. */
export const payloads = new PayloadJson(PAYLOADS_AS_TEXT)
