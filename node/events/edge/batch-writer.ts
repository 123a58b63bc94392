// Writes events that the node has made itself in the format of the Raft log. Their JSON is valid by
// construction, so this saves the scan that POST /publish needs, which costs as much as the making.
// The fingerprints are those that event-encoder.ts gives to the same events.

import { hash } from 'node:crypto'
import { free } from '../../admission/memory.ts'
import {
  EVENT_HEAD_BYTES,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  KEY_SPACE_TOPIC,
  writeEventHead,
} from '../../machine/events/command.ts'
import { writeUint16 } from '../../util/numbers.ts'
import { CANONICAL_AT, copy, JsonScanner } from './json-scanner.ts'

/** For one UTF-16 code unit. */
const UTF8_BYTES_MAX = 3

/** The caller has checked the names and the timestamp. */
export interface MadeEvent {
  readonly topic: Uint8Array
  readonly source: Uint8Array
  readonly id: string
  readonly timestamp: string
  /** A JSON object within the depth limit. */
  readonly payload: string
  /**
   * The same with sorted keys, as JSON.stringify writes it. Null if it has a number of more than 15
   * digits, or a key beyond U+FFFF, which sorts differently in UTF-8.
   */
  readonly canonical: string | null
}

/** Requests share it, which is safe because `append` is synchronous. */
const SHARED_SCRATCH = Buffer.allocUnsafeSlow(256 * 1024)

export class BatchWriter {
  #out: Buffer
  #end = 0

  constructor(expectedBytes: number) {
    this.#out = Buffer.allocUnsafe(expectedBytes)
  }

  get bytes(): Uint8Array {
    return this.#out.subarray(0, this.#end)
  }

  /** Returns the size of the event, or 0 if it exceeds `bytesMax` and is left out. */
  append(event: MadeEvent, bytesMax: number): number {
    const { topic, source, id, timestamp, payload } = event
    const texts = id.length + timestamp.length + payload.length
    const out = this.#roomFor(
      EVENT_HEAD_BYTES + topic.length + source.length + UTF8_BYTES_MAX * texts,
    )
    const start = this.#end
    const idAt = copy(topic, 0, topic.length, out, start + EVENT_HEAD_BYTES)
    const idBytes = out.write(id, idAt)
    const timestampAt = copy(source, 0, source.length, out, idAt + idBytes)
    const payloadAt = timestampAt + out.write(timestamp, timestampAt, 'latin1')
    const end = payloadAt + out.write(payload, payloadAt)
    if (end - start > bytesMax) return 0

    writeEventHead(out, start, end - start, KEY_SPACE_TOPIC, [
      topic,
      { length: idBytes },
      source,
      timestamp,
    ])
    const digest = hash('sha256', this.#hashed(event, payloadAt, end), 'binary')
    for (let at = 0; at < FINGERPRINT_BYTES; at++)
      out[start + FINGERPRINT_AT + at] = digest.charCodeAt(at)
    this.#end = end
    return end - start
  }

  /** The topic and the source, each after its length, and the canonical payload. */
  #hashed(
    { topic, source, canonical }: MadeEvent,
    payloadAt: number,
    payloadEnd: number,
  ): Uint8Array {
    let scratch: Buffer = SHARED_SCRATCH
    let end = CANONICAL_AT + payloadEnd - payloadAt
    if (canonical !== null && end <= scratch.length) scratch.write(canonical, CANONICAL_AT)
    else {
      const json = new JsonScanner(
        this.#out.subarray(payloadAt, payloadEnd),
        payloadEnd - payloadAt,
      )
      json.value(0)
      scratch = json.out
      end = json.outEnd
    }
    let start = CANONICAL_AT
    for (const part of [source, topic]) {
      start -= part.length + 2
      writeUint16(scratch, start, part.length)
      copy(part, 0, part.length, scratch, start + 2)
    }
    return scratch.subarray(start, end)
  }

  #roomFor(bytes: number): Buffer {
    if (this.#end + bytes > this.#out.length) {
      const larger = Buffer.allocUnsafe(Math.ceil(1.5 * this.#end) + bytes)
      larger.set(this.bytes)
      free(this.#out)
      this.#out = larger
    }
    return this.#out
  }
}
