// Reads deliveries that are compressed. A sender may have signed the unpacked bytes, so a stranger can
// make us unpack a thousand times the bytes that were sent. That happens for one delivery at a time, in the
// reading thread: plain and small deliveries never wait for more than that one.

import { splits } from '../../../client/contract/files/hooks-file.ts'
import { SekaliError } from '../../../client/errors.ts'
import { READ_HERE_BYTES_MAX, type Reading } from '../../front/admission/reading.ts'
import { OneAtATime } from '../../util/one-at-a-time.ts'
import type { Handshake } from './handshake.ts'
import { DELIVERY_READER, type Delivery, type DeliveryOptions } from './read-delivery.ts'

/** A few seconds of work. */
const HOOK_UNPACKING_MAX = 128

export class Unpacking {
  readonly #reading: Reading
  readonly #large = new OneAtATime()

  constructor(reading: Reading) {
    this.#reading = reading
  }

  async read(sent: Uint8Array, options: DeliveryOptions): Promise<Delivery | Handshake> {
    if (sent.length <= READ_HERE_BYTES_MAX && !splits(options.hook)) {
      const unpackedBytesMax = Math.min(options.unpackedBytesMax, READ_HERE_BYTES_MAX)
      try {
        return await this.#reading.read(DELIVERY_READER, sent, { ...options, unpackedBytesMax })
      } catch (error) {
        if ((error as SekaliError).code !== 'body_too_large') throw error
      }
    }
    if (this.#large.size === HOOK_UNPACKING_MAX) {
      throw new SekaliError('overloaded', 'too many deliveries wait to be unpacked', {
        limit: { name: 'hookUnpackingMax', value: HOOK_UNPACKING_MAX },
      })
    }
    return this.#large.run(() => this.#reading.readElsewhere(DELIVERY_READER, sent, options))
  }
}
