// Bounds how many bodies are unpacked at once. Three kilobytes can unpack to the limit of a body, and each
// decoder has a window of its own and hands chunks to the event loop. A waiting body holds only what was sent.

import { SekaliError } from '../../../client/errors.ts'
import { FewAtATime } from '../../util/few-at-a-time.ts'

/** As many as libuv has threads, so more would not be faster. */
const UNPACKING_AT_ONCE = 4
export const UNPACKING_WAITING_MAX = 1_024

export class UnpackingSlots {
  readonly #slots = new FewAtATime(UNPACKING_AT_ONCE)

  /** In the order of the calls. Throws `overloaded`. */
  async run<Result>(unpack: () => Promise<Result>): Promise<Result> {
    if (this.#slots.waiting >= UNPACKING_WAITING_MAX) {
      throw new SekaliError('overloaded', 'too many bodies wait to be unpacked', {
        limit: { name: 'unpackingWaitingMax', value: UNPACKING_WAITING_MAX },
      })
    }
    return this.#slots.run(unpack)
  }
}
