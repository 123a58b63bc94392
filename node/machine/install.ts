// Receives a snapshot from another node: first all events, then all records (locks, queue and
// cache).
//
//   chunk of records:  checksum u32 · index of the snapshot u48 · lines of JSON
//
// The checksum is the CRC-32 of everything after it.

import { crc32 } from 'node:zlib'
import type { Checkpoint } from '../../raft/core/types.ts'
import { isImageOf, linesIn, nextPart } from './images.ts'
import type { Chunk, Journal, JournalInstall, Mark } from './journal.ts'
import { readUint32, readUint48, writeUint32, writeUint48 } from './numbers.ts'
import type { RecordLine } from './records/record-store.ts'
import { decodeState, type State } from './state.ts'

const HEAD_BYTES = 10

export class Install {
  sender: string
  readonly #events: JournalInstall
  #offer: Checkpoint
  #target: State
  #lines: string[] = []

  constructor(journal: Journal<unknown>, offer: Checkpoint, sender: string) {
    this.sender = sender
    this.#offer = offer
    this.#target = decodeState(offer.state)
    this.#events = journal.install(this.#target.events)
  }

  get offer(): Checkpoint {
    return this.#offer
  }

  get lines(): readonly string[] {
    return this.#lines
  }

  get position(): number {
    return this.#events.position + this.#lines.length
  }

  get complete(): boolean {
    return this.#events.complete && this.#lines.length === this.#target.records.count
  }

  retarget(offer: Checkpoint, sender: string): boolean {
    const target = decodeState(offer.state)
    if (!this.#events.retarget(target.events, sender === this.sender)) return false
    this.sender = sender
    if (offer.index !== this.#offer.index) this.#lines = []
    this.#offer = offer
    this.#target = target
    return true
  }

  async add(data: Uint8Array, mark: Mark): Promise<void> {
    if (!this.#events.complete) return this.#events.add(data, mark)
    if (this.complete || !this.#isOfThisOffer(data)) return
    this.#lines.push(...linesOfChunk(data))
    const isAll = this.#lines.length >= this.#target.records.count
    if (isAll && !isImageOf(this.#offer, this.#lines)) this.#lines = []
  }

  agrees(): boolean {
    return this.#events.agrees()
  }

  #isOfThisOffer(data: Uint8Array): boolean {
    if (data.length <= HEAD_BYTES || readUint32(data, 0) !== crc32(data.subarray(4))) return false
    return readUint48(data, 4) === this.#offer.index
  }
}

export const linesOfChunk = (data: Uint8Array): string[] => linesIn(data.subarray(HEAD_BYTES))

export function chunkOfRecords(
  { index }: Checkpoint,
  lines: readonly RecordLine[],
  from: number,
  bytesMax: number,
): Chunk {
  const part = nextPart(lines, from, bytesMax - HEAD_BYTES)
  const text = Buffer.from(part.join('\n'))
  const data = new Uint8Array(HEAD_BYTES + text.length)
  writeUint48(data, 4, index)
  data.set(text, HEAD_BYTES)
  writeUint32(data, 0, crc32(data.subarray(4)))
  return { next: from + part.length, data }
}
