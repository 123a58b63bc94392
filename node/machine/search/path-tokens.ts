// Tokens for the paths in an opaque page, so that a query reads its events only if they may have its field.
//
// Invariant: all spellings of a path that field-filter.ts accepts have the same tokens. So keys are joined by
// dots, and arrays and leading PLACES are left out. A change needs a new VERSION in columns/head.ts.

import { PLACES } from './field-filter.ts'
import {
  CLOSE_BRACE,
  copyUnescaped,
  DOT,
  endOfString,
  OPEN_BRACE,
  QUOTE,
  scratchOf,
} from './json-bytes.ts'
import { isKeyEnd } from './texts.ts'
import { mix, type TokenSink, type Tokens } from './tokens.ts'

const EMPTY = 0x2545f491
const PLACE_HASHES = PLACES.map((place) => Buffer.from(place).reduce(mix, EMPTY))

const scratch = scratchOf(1_024)

function extended(hash: number, byte: number): number {
  // Without digits, numbers as keys share their tokens.
  if (byte >= 0x30 && byte <= 0x39) return hash
  return byte === DOT && PLACE_HASHES.includes(hash) ? EMPTY : mix(hash, byte)
}

/** There are two, because a false positive costs the events of a whole page. */
export function pathTokensOf(path: string): Tokens {
  const hash = Buffer.from(path).reduce(extended, EMPTY)
  return { paths: [hash, ~hash] }
}

export function addPathTokens(json: Uint8Array, from: number, to: number, sink: TokenSink): void {
  /** The paths of the open objects. */
  const open: number[] = []
  let path = EMPTY
  for (let at = from; at < to; at++) {
    if (json[at] === OPEN_BRACE) open.push(path)
    else if (json[at] === CLOSE_BRACE) path = open.pop()!
    if (json[at] !== QUOTE) continue
    const first = at + 1
    at = endOfString(json, first, to)
    if (!isKeyEnd(json, at)) continue
    const key = scratch(at - first)
    const length = copyUnescaped(json, first, at, key, 0)
    path = open.length > 1 ? extended(open.at(-1)!, DOT) : EMPTY
    for (let place = 0; place < length; place++) path = extended(path, key[place]!)
    sink.add(path)
    sink.add(~path)
  }
}
