// The errors that a client gets if the body of its request to publish is wrong.

import { isUtf8 } from 'node:buffer'
import { SekaliError } from '../../../client/errors.ts'

export function malformed(offset: number, fault: string, index: number): SekaliError {
  return new SekaliError('malformed_json', `at byte ${offset}: ${fault}`, { offset, index })
}

export function invalidEvent(index: number, field: string | null, fault: string): SekaliError {
  const subject = field === null ? `event ${index}` : `event ${index}: ${field}`
  const facts = field === null ? { index } : { index, field }
  return new SekaliError('invalid_event', `${subject} ${fault}`, facts)
}

export function eventTooLarge(index: number, bytesMax: number): SekaliError {
  return new SekaliError('event_too_large', `event ${index} has more than ${bytesMax} bytes`, {
    index,
    limit: { name: 'eventBytesMax', value: bytesMax },
  })
}

/** What a body is that begins with these bytes, and what to do. */
const OTHER_ENCODINGS = [
  [Buffer.from([0xff, 0xfe]), 'is UTF-16; send it in UTF-8'],
  [Buffer.from([0xfe, 0xff]), 'is UTF-16; send it in UTF-8'],
  [Buffer.from([0x1f, 0x8b]), 'is compressed; add the header `content-encoding: gzip`'],
] as const

export function checkEncoding(body: Uint8Array): void {
  if (body.length === 0) throw malformed(0, 'the body is empty', 0)
  if (isUtf8(body)) return
  for (const [beginning, fault] of OTHER_ENCODINGS) {
    if (beginning.equals(body.subarray(0, 2))) throw malformed(0, `the body ${fault}`, 0)
  }

  // `toString()` replaces invalid bytes. So the first byte that has changed is the invalid one.
  const replaced = Buffer.from(Buffer.from(body).toString())
  let offset = 0
  while (replaced[offset] === body[offset]) offset++
  throw malformed(offset, 'the body is not UTF-8', 0)
}
