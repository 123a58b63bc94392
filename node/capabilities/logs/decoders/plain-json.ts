// Reads any JSON object into the form that OTLP's attributes have: sorted keys, and numbers with all
// their digits.

import { type Attributes, Items, quoted, type ValueLimits } from '../values.ts'
import {
  CLOSE_BRACE,
  type JsonReader,
  OPEN_BRACE,
  OPEN_BRACKET,
  PLAIN,
  QUOTE,
} from './json-reader.ts'

/** With a plain string, a short integer or a word. */
const USUAL_MEMBER = String.raw` ?(${PLAIN}): ?(${PLAIN}|0|-?[1-9]\d{0,13}|true|false|null)(?=[,}])`
const RUN_MEMBERS_MAX = 12
/** Starting a match costs more than matching a member, so one match takes a run of them. */
const USUAL_MEMBERS = new RegExp(
  Array(RUN_MEMBERS_MAX).fill(USUAL_MEMBER).join('(?:,') + ')?'.repeat(RUN_MEMBERS_MAX - 1),
  'y',
)

/** `level`: that of the object in the payload. Throws Unfit or Malformed. */
export function readObject(json: JsonReader, limits: ValueLimits, level: number): Attributes {
  limits.enter(level)
  const object = limits.newAttributes()
  json.expect(OPEN_BRACE)
  let count = 0
  for (let more = !json.takes(CLOSE_BRACE); more; more = json.nextMember()) {
    const run = json.take(USUAL_MEMBERS) ?? [
      '',
      quoted(json.key()),
      readValue(json, limits, level + 1),
    ]
    for (let at = 1; at < run.length && run[at] !== undefined; at += 2, count++)
      limits.set(object, run[at]!, run[at + 1]!)
  }
  if (object.size < count) json.hasRepeatedKey = true
  return object
}

function readValue(json: JsonReader, limits: ValueLimits, level: number): string {
  const next = json.peek()
  if (next === QUOTE) return json.quoted(limits)
  if (next === OPEN_BRACE) return readObject(json, limits, level).json
  if (next !== OPEN_BRACKET) return limits.literal(json.scalar())
  limits.enter(level)
  const items = new Items()
  for (let more = json.firstItem(); more; more = json.nextItem()) {
    limits.append(items, readValue(json, limits, level + 1))
  }
  return items.json
}
