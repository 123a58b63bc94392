// The fingerprint of an event that is no CloudEvent. Stored events have it, so it must never change.

import { hash } from 'node:crypto'
import { writeUint16 } from '../../util/numbers.ts'
import { CANONICAL_AT, copy } from './json-scanner.ts'
import type { Part } from './part.ts'

/**
 * A SHA-256, with one character for each byte, of the topic and the source, each after its length,
 * and the canonical payload. That is in `scratch` from CANONICAL_AT to `end`; the names go in front.
 */
export function fingerprintOf(topic: Part, source: Part, scratch: Buffer, end: number): string {
  const start = prepend(topic, scratch, prepend(source, scratch, CANONICAL_AT))
  // subarray() makes a Buffer, which takes twice as long.
  return hash(
    'sha256',
    new Uint8Array(scratch.buffer, scratch.byteOffset + start, end - start),
    'binary',
  )
}

function prepend({ bytes, start, end, length }: Part, scratch: Buffer, before: number): number {
  copy(bytes, start, end, scratch, before - length)
  writeUint16(scratch, before - length - 2, length)
  return before - length - 2
}
