// The level, the message and the host of a stored event, as client/contract/log-record.mjs reads them.
//
// Parsing whole payloads would be too slow for a scan or a summary. So this parses only the members
// whose keys the reading looks at, and hands these to it.

import {
  hostOf,
  KEYS,
  type Level,
  levelOf,
  messageOf,
} from '../../../client/contract/log-record.mjs'
import type { EventCursor } from '../events/command.ts'
import {
  BACKSLASH,
  CLOSE_BRACE,
  endOfString,
  endOfValue,
  nextToken,
  OPEN_BRACE,
  OPEN_BRACKET,
} from './json-bytes.ts'

export const levelAt = (event: EventCursor): Level | undefined => levelOf(LEVEL.of(event))

export const messageAt = (event: EventCursor): string | undefined => messageOf(MESSAGE.of(event))

export const hostAt = (event: EventCursor): string | undefined =>
  hostOf(HOST.of(event), event.text(event.sourceAt, event.timestampAt))

/** In one walk of the payload. */
export function levelAndHostAt(event: EventCursor): {
  level: Level | undefined
  host: string | undefined
} {
  const payload = LEVEL_AND_HOST.of(event)
  const source = event.text(event.sourceAt, event.timestampAt)
  return { level: levelOf(payload), host: hostOf(payload, source) }
}

/** A payload with only some of its keys, at any depth, and with its arrays emptied. */
class Projection {
  readonly #keys: readonly string[]
  /** By their length. They are ASCII. */
  readonly #byLength: Partial<Record<number, string[]>>

  constructor(keys: readonly string[]) {
    this.#keys = keys
    this.#byLength = Object.groupBy(keys, (key) => key.length)
  }

  of(event: EventCursor): object {
    const payload = {}
    if (!event.isStripped) this.#fill(payload, event, event.payloadAt)
    return payload
  }

  /** Returns the end of the object, so that each byte is read once. */
  #fill(object: Record<string, unknown>, event: EventCursor, from: number): number {
    const { bytes, end } = event
    let at = nextToken(bytes, from + 1)
    while (at < end && bytes[at] !== CLOSE_BRACE) {
      const keyEnd = endOfString(bytes, at + 1, end)
      const valueAt = nextToken(bytes, keyEnd + 1)
      // A sample of GET /fields has only the start of a long payload.
      if (valueAt >= end) return end
      const key = this.#keyAt(event, at + 1, keyEnd)
      if (key !== undefined && bytes[valueAt] === OPEN_BRACE) {
        const inner = {}
        object[key] = inner
        at = this.#fill(inner, event, valueAt)
      } else {
        at = endOfValue(bytes, valueAt, end)
        if (key !== undefined && at < end) {
          object[key] = bytes[valueAt] === OPEN_BRACKET ? [] : JSON.parse(event.text(valueAt, at))
        }
      }
      at = nextToken(bytes, at)
    }
    return at + 1
  }

  #keyAt(event: EventCursor, from: number, to: number): string | undefined {
    const { bytes } = event
    for (let at = from; at < to; at++) {
      if (bytes[at] !== BACKSLASH) continue
      const key: string = JSON.parse(event.text(from - 1, to + 1))
      return this.#keys.includes(key) ? key : undefined
    }
    for (const key of this.#byLength[to - from] ?? NONE) {
      let same = 0
      while (same < key.length && key.charCodeAt(same) === bytes[from + same]) same++
      if (same === key.length) return key
    }
    return undefined
  }
}

const NONE: readonly string[] = []
const LEVEL = new Projection(KEYS.level)
const MESSAGE = new Projection(KEYS.message)
const HOST = new Projection(KEYS.host)
const LEVEL_AND_HOST = new Projection([...KEYS.level, ...KEYS.host])
