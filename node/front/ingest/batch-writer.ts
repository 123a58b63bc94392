// Writes events that the node has made itself in the format of the Raft log. Their JSON is valid by
// construction, so this saves the scan that POST /publish needs, which costs as much as the making.

import {
  EVENT_HEAD_BYTES,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  KEY_FROM_ID,
  KEY_SPACE_TOPIC,
  writeEventHead,
} from '../../machine/formats/command.ts'
import { free } from '../admission/memory.ts'
import { fingerprintOf } from './fingerprint.ts'
import { CANONICAL_AT, copy, JsonScanner } from './json-scanner.ts'
import type { Part } from './part.ts'

/** For one UTF-16 code unit. */
const UTF8_BYTES_MAX = 3

/** The caller has checked the names and the timestamp. */
export interface MadeEvent {
  readonly topic: Part
  readonly source: Part
  readonly timestamp: string
  /** A JSON object within the depth limit. */
  readonly payload: string
  /**
   * The same with sorted keys, as JSON.stringify writes it. Null if it has a number of more than 15
   * digits, or a key beyond U+FFFF, which sorts differently in UTF-8.
   */
  readonly canonical: string | null
  /** Is stored instead of `payload` if it fits, under the fingerprint of `payload`. */
  readonly stored: string | null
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

  /**
   * Returns the size of the event, or 0 if it exceeds `bytesMax` and is left out. `decoded`: last members
   * for the payload, each behind a comma, if they fit. They are no part of the fingerprint.
   */
  append(event: MadeEvent, id: string, bytesMax: number, decoded = ''): number {
    const { topic, source, timestamp, payload, stored } = event
    const texts =
      id.length + timestamp.length + Math.max(payload.length, stored?.length ?? 0) + decoded.length
    const out = this.#roomFor(
      EVENT_HEAD_BYTES + topic.length + source.length + UTF8_BYTES_MAX * texts,
    )
    const start = this.#end
    const idAt = copy(topic.bytes, topic.start, topic.end, out, start + EVENT_HEAD_BYTES)
    const idBytes = out.write(id, idAt)
    const timestampAt = copy(source.bytes, source.start, source.end, out, idAt + idBytes)
    const payloadAt = timestampAt + timestamp.length
    const roomBytes = bytesMax - (payloadAt - start)
    if (!fits(payload, roomBytes)) return 0
    const digest = this.#fingerprint(event, payloadAt)
    const json = stored !== null && fits(stored, roomBytes) ? stored : payload
    let end = timestampAt + out.write(timestamp + json, timestampAt)
    if (decoded !== '' && fits(decoded, bytesMax - (end - start))) {
      end += out.write(`${decoded}}`, end - 1) - 1
    }

    // The id names one record. Its timestamp and its payload also depend on how well the node has read it.
    writeEventHead(out, start, end - start, KEY_SPACE_TOPIC | KEY_FROM_ID, [
      topic,
      { length: idBytes },
      source,
      timestamp,
    ])
    for (let at = 0; at < FINGERPRINT_BYTES; at++)
      out[start + FINGERPRINT_AT + at] = digest.charCodeAt(at)
    this.#end = end
    return end - start
  }

  /** It may use the output from `spareAt` on. */
  #fingerprint({ topic, source, canonical, payload }: MadeEvent, spareAt: number): string {
    if (canonical !== null && fits(canonical, SHARED_SCRATCH.length - CANONICAL_AT)) {
      const end = CANONICAL_AT + SHARED_SCRATCH.write(canonical, CANONICAL_AT)
      return fingerprintOf(topic, source, SHARED_SCRATCH, end)
    }
    const bytes = this.#out.write(payload, spareAt)
    const json = new JsonScanner(this.#out.subarray(spareAt, spareAt + bytes), bytes)
    json.value(0)
    return fingerprintOf(topic, source, json.out, json.outEnd)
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

const fits = (text: string, bytes: number): boolean =>
  UTF8_BYTES_MAX * text.length <= bytes || Buffer.byteLength(text) <= bytes
