// Reads any JSON object into the form that OTLP's attributes have: sorted keys, and numbers with all
// their digits.

import { Attributes, Items, quoted, type ValueLimits } from '../values.ts'
import {
  CLOSE_BRACE,
  type JsonReader,
  OPEN_BRACE,
  OPEN_BRACKET,
  PLAIN,
  QUOTE,
} from './json-reader.ts'

/** With a plain string, a short integer or a word, and what ends it. One match is faster than five tokens. */
const USUAL_MEMBER = new RegExp(
  String.raw` ?(${PLAIN}): ?(${PLAIN}|0|-?[1-9]\d{0,13}|true|false|null)([,}])`,
  'y',
)

/** `level`: that of the object in the payload. Throws Unfit or Malformed. */
export function readObject(json: JsonReader, limits: ValueLimits, level: number): Attributes {
  limits.enter(level)
  const object = new Attributes()
  json.expect(OPEN_BRACE)
  for (let [more, count] = [!json.takes(CLOSE_BRACE), 1]; more; count++) {
    const usual = json.take(USUAL_MEMBER)
    if (usual === null) limits.set(object, quoted(json.key()), readValue(json, limits, level + 1))
    else limits.set(object, usual[1]!, usual[2]!)
    if (object.size < count) json.hasRepeatedKey = true
    more = usual === null ? json.nextMember() : usual[3] === ','
  }
  return object
}

function readValue(json: JsonReader, limits: ValueLimits, level: number): string {
  const next = json.peek()
  if (next === QUOTE) return quoted(limits.fitting(json.string()))
  if (next === OPEN_BRACE) return readObject(json, limits, level).json
  if (next !== OPEN_BRACKET) return limits.literal(json.scalar())
  limits.enter(level)
  const items = new Items()
  for (let more = json.firstItem(); more; more = json.nextItem()) {
    limits.append(items, readValue(json, limits, level + 1))
  }
  return items.json
}
