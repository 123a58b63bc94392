// Computes the checksum of events in the same way as a node: the first 16 bytes of the SHA-256 of
// each stored value and its key, added as numbers of 128 bits. So a backup can check by itself that
// it has exactly the events of the cluster.
//
// A value whose events are forgotten has lost its content. It says itself what the whole value has
// added to the checksum.

import { hash } from 'node:crypto'
import {
  BrokenBackupError,
  type StoredValue,
  type Summary,
} from '../../../client/contract/files/backup.ts'

const KEY_BYTES = 7
const KEY_OF_EVENTS = 0x65
const BITS = 128
export const FORM_OF_STRIPPED = 5
const SHARE_AT = 7
/** Of the four parts of a share, the lowest first. */
const PLACES = [0, 1, 2, 3]

export class EventsSum {
  #position = 0
  #sum = 0n

  /** `before`: the newest backup of the folder, or null if it has none. */
  constructor(before: Summary | null) {
    if (before === null) return
    this.#position = before.position
    this.#sum = BigInt(`0x${before.digest}`)
  }

  /** The last event so far. */
  get position(): number {
    return this.#position
  }

  get digest(): string {
    return this.#sum.toString(16).padStart(BITS / 4, '0')
  }

  add({ first, last, value }: StoredValue): void {
    if (first !== this.#position + 1) {
      throw new BrokenBackupError(`event ${first} came after event ${this.#position}`)
    }
    this.#sum = BigInt.asUintN(BITS, this.#sum + shareOf(first, value))
    this.#position = last
  }
}

let scratch = Buffer.alloc(64 * 1024)

/** What a stored value adds to the checksum. `first`: the position of its first event. */
export function shareOf(first: number, value: Uint8Array): bigint {
  if (value[0] === FORM_OF_STRIPPED) {
    const parts = Buffer.from(value.subarray(SHARE_AT, SHARE_AT + BITS / 8))
    return PLACES.reduce(
      (sum, place) => sum + (BigInt(parts.readUInt32BE(4 * place)) << BigInt(32 * place)),
      0n,
    )
  }
  const size = KEY_BYTES + value.length
  if (scratch.length < size) scratch = Buffer.alloc(2 * size)
  scratch[0] = KEY_OF_EVENTS
  scratch.writeUIntBE(first, 1, KEY_BYTES - 1)
  scratch.set(value, KEY_BYTES)
  const sha256 = hash('sha256', scratch.subarray(0, size), 'buffer')
  return sha256.readBigUInt64LE(0) + (sha256.readBigUInt64LE(8) << 64n)
}

export function writeShare(value: Buffer, share: bigint): void {
  for (const place of PLACES) {
    value.writeUInt32BE(
      Number(BigInt.asUintN(32, share >> BigInt(32 * place))),
      SHARE_AT + 4 * place,
    )
  }
}
