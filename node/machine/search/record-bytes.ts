// The level, the message and the host of a stored event, as client/contract/logs/log-record.mjs reads them.
//
// Parsing whole payloads would be too slow for a scan or for columns. So this parses only the members
// whose keys the reading looks at, and hands these to it.

import {
  hostOf,
  KEYS,
  type Level,
  levelOf,
  messageOf,
} from '../../../client/contract/logs/log-record.mjs'
import { EXCEPTION_SOURCES, exceptionOf } from '../../../client/contract/query/patterns.mjs'
import type { EventCursor } from '../formats/command.ts'
import type { Column } from './column.ts'
import {
  BACKSLASH,
  CLOSE_BRACE,
  copyUnescaped,
  endOfString,
  endOfValue,
  nextToken,
  OPEN_BRACE,
  OPEN_BRACKET,
  scratchOf,
} from './json-bytes.ts'

export const levelAt = (event: EventCursor): Level | undefined =>
  levelOf(LEVEL.of(event), () => messageAt(event))

export const messageAt = (event: EventCursor): string | undefined => messageOf(MESSAGE.of(event))

export const exceptionAt = (event: EventCursor): string | undefined =>
  exceptionOf(EXCEPTION.of(event))

export const hostAt = (event: EventCursor): string | undefined =>
  hostOf(HOST.of(event), event.text(event.sourceAt, event.timestampAt))

/** What has a column of its own, beside the fields of the payload. */
export const NAMES = {
  topic: (event: EventCursor): string => event.text(event.topicAt, event.eventIdAt),
  source: (event: EventCursor): string => event.text(event.sourceAt, event.timestampAt),
  level: levelAt,
  host: hostAt,
}

export interface LevelAndHost {
  readonly level: Level | undefined
  readonly host: string | undefined
  /** If false, both follow from the source, the payload's keys, and the values for which statesLevelOrHost(). */
  readonly dependsOnMessage: boolean
}

/** In one walk of the payload. */
export function levelAndHostAt(event: EventCursor): LevelAndHost {
  const payload = LEVEL_AND_HOST.of(event)
  let dependsOnMessage = false
  const level = levelOf(payload, () => {
    dependsOnMessage = true
    return messageAt(event)
  })
  return { level, host: hostOf(payload, NAMES.source(event)), dependsOnMessage }
}

export const statesLevelOrHost = ({ shape }: Column): boolean =>
  [...KEYS.statedLevel, ...KEYS.host].some(
    (key) => !TEXTS.includes(key) && shape.includes(`"${key}":""`),
  )

/** The most keys that the reading follows, as in `data.log.level`. */
const DEPTH_MAX = 3

const scratch = scratchOf(16 * 1024)

/** A payload with only some of its keys, and with its arrays and its deeper objects emptied. */
class Projection {
  /** By their length. They are ASCII. */
  readonly #byLength: Partial<Record<number, string[]>>
  readonly #unread: readonly string[]

  /** `unread`: keys whose texts are long and not needed. They become null. */
  constructor(keys: readonly string[], unread = NONE) {
    this.#byLength = Object.groupBy(new Set([...keys, ...unread]), (key) => key.length)
    this.#unread = unread
  }

  of(event: EventCursor): object {
    const payload = {}
    if (!event.isStripped) this.#fill(payload, event, event.payloadAt, 1)
    parseValues(payload, event)
    return payload
  }

  /**
   * Notes only where each value is: a key can occur 100,000 times, and the last one counts.
   * Returns the end of the object, so that each byte is read once.
   */
  #fill(object: Record<string, unknown>, event: EventCursor, from: number, depth: number): number {
    const { bytes, end } = event
    let at = nextToken(bytes, from + 1)
    while (at < end && bytes[at] !== CLOSE_BRACE) {
      const keyEnd = endOfString(bytes, at + 1, end)
      const valueAt = nextToken(bytes, keyEnd + 1)
      // A sample of GET /fields has only the start of a long payload.
      if (valueAt >= end) return end
      const key = this.#keyAt(bytes, at + 1, keyEnd)
      if (key !== undefined && bytes[valueAt] === OPEN_BRACE && depth < DEPTH_MAX) {
        const inner = {}
        object[key] = inner
        at = this.#fill(inner, event, valueAt, depth + 1)
      } else {
        at = endOfValue(bytes, valueAt, end)
        if (key !== undefined && at < end) object[key] = this.#unread.includes(key) ? null : valueAt
      }
      at = nextToken(bytes, at)
    }
    return at + 1
  }

  #keyAt(bytes: Uint8Array, from: number, to: number): string | undefined {
    for (let at = from; at < to; at++) {
      if (bytes[at] !== BACKSLASH) continue
      const key = scratch(to - from)
      return this.#plainKeyAt(key, 0, copyUnescaped(bytes, from, to, key, 0))
    }
    return this.#plainKeyAt(bytes, from, to)
  }

  #plainKeyAt(bytes: Uint8Array, from: number, to: number): string | undefined {
    for (const key of this.#byLength[to - from] ?? NONE) {
      let same = 0
      while (same < key.length && key.charCodeAt(same) === bytes[from + same]) same++
      if (same === key.length) return key
    }
    return undefined
  }
}

/** Replaces each place by the value that is there. */
function parseValues(object: Record<string, unknown>, event: EventCursor): void {
  const { bytes, end } = event
  for (const key in object) {
    const at = object[key]
    if (typeof at !== 'number') parseValues(at as Record<string, unknown>, event)
    else if (bytes[at] === OPEN_BRACKET) object[key] = []
    else if (bytes[at] === OPEN_BRACE) object[key] = {}
    else object[key] = scalarAt(event, at, endOfValue(bytes, at, end))
  }
}

/** Levels and hosts repeat, so short values are parsed once. Direct-mapped, by their length and last bytes. */
const RECENT = { slots: 256, bytesMax: 64 }
const recent: ({ json: string; value: unknown } | undefined)[] = new Array(RECENT.slots)

function scalarAt(event: EventCursor, from: number, to: number): unknown {
  const { bytes } = event
  const length = to - from
  if (length > RECENT.bytesMax) return JSON.parse(event.text(from, to))
  const slot = (31 * length + 7 * bytes[to - 2]! + bytes[to - 1]!) % RECENT.slots
  const known = recent[slot]
  if (known?.json.length === length) {
    let same = 0
    while (same < length && known.json.charCodeAt(same) === bytes[from + same]) same++
    if (same === length) return known.value
  }
  const value = JSON.parse(event.text(from, to))
  recent[slot] = { json: event.text(from, to, 'latin1'), value }
  return value
}

const NONE: readonly string[] = []
const TEXTS = ['body', 'line', 'log']
const LEVEL = new Projection(KEYS.statedLevel, TEXTS)
const MESSAGE = new Projection(KEYS.message)
const EXCEPTION = new Projection(EXCEPTION_SOURCES.flatMap(({ path }) => path))
const HOST = new Projection(KEYS.host, TEXTS)
const LEVEL_AND_HOST = new Projection([...KEYS.statedLevel, ...KEYS.host], TEXTS)
