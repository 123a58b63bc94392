// The record that identifies a line of /v1/lines or Loki: its payload gives the fingerprint, and with
// `dedup=line` the id. If the line is a JSON object or logfmt, its message is the body, and its other
// fields are attributes. Where that would lose a value, the line itself is the body.
//
// This reading never changes, because a retry must be a duplicate at a node of any release. What a better
// reading finds belongs in reading.ts. tests/node/capabilities/logs/identity.test.ts has the hashes.

import type { Level } from '../../../client/contract/logs/log-level.mjs'
import { logfmtFields } from '../../../client/contract/logs/log-text.ts'
import { LogRecord } from './decoded.ts'
import { JsonReader, Malformed, OPEN_BRACE } from './decoders/json-reader.ts'
import { readObject } from './decoders/plain-json.ts'
import { levelInText, levelNamed } from './identity-levels.ts'
import {
  type Attributes,
  FIELD_LEVEL,
  NO_ATTRIBUTES,
  quoted,
  Unfit,
  type ValueLimits,
} from './values.ts'

const LEVEL_KEYS = [
  ...['severity', 'level', 'levelname', 'log.level', 'level_name', 'severity_text'],
  ...['loglevel', 'lvl', '@l', 'PRIORITY'],
].map(quoted)
const MESSAGE_KEYS = ['message', 'msg', '_msg', 'MESSAGE', 'text', 'body', 'log', 'line'].map(
  quoted,
)

export interface Line {
  readonly text: string
  /** Null for plain text. */
  readonly fields: Attributes | null
  /** Then the fields say less than the text. */
  readonly hasRepeatedKey: boolean
}

/** JSON that is broken or too deep is plain text. */
export function lineOf(text: string, limits: ValueLimits): Line {
  const json = new JsonReader(limits.fitting(text))
  try {
    if (json.peek() === OPEN_BRACE && text.trimEnd().endsWith('}')) {
      const fields = readObject(json, limits, FIELD_LEVEL)
      if (json.isAtEnd) return { text, fields, hasRepeatedKey: json.hasRepeatedKey }
    }
    const pairs = logfmtFields(text)
    if (pairs !== null) {
      const fields = limits.newAttributes()
      for (const [key, value] of pairs) limits.set(fields, quoted(key), quoted(value))
      return { text, fields, hasRepeatedKey: fields.size < pairs.length }
    }
  } catch (error) {
    if (!(error instanceof Unfit || error instanceof Malformed)) throw error
  }
  return { text, fields: null, hasRepeatedKey: false }
}

export interface Context {
  /** Attributes that came beside the line. */
  readonly metadata?: Attributes | undefined
  /** As JSON. By default, the usual ones. */
  readonly messageKey?: string | undefined
}

/** It adds the metadata to the fields of the line. */
export function recordOf(line: Line, { metadata = NO_ATTRIBUTES, messageKey }: Context): LogRecord {
  const { text, fields } = line
  const record = new LogRecord()
  let level = levelAmong(metadata) ?? levelAmong(fields ?? NO_ATTRIBUTES)
  if (fields === null || line.hasRepeatedKey || !merge(fields, metadata)) {
    level ??= levelInText(text)
    record.body = quoted(text)
    record.setAttributes(metadata)
  } else {
    const isText = (key: string) => fields.get(key)?.startsWith('"') && !metadata.has(key)
    const key = messageKey ?? MESSAGE_KEYS.find(isText) ?? ''
    record.body = fields.get(key) ?? 'null'
    // A shipper may have wrapped a line of a file: {"log":"ERROR no route"}.
    if (!record.body.startsWith('"{')) level ??= levelInText(fields.text(key))
    record.setAttributes(fields, key)
  }
  record.setLevel(level)
  return record
}

/** False if the two disagree. Metadata is always text, so "7" there agrees with 7. */
function merge(fields: Attributes, metadata: Attributes): boolean {
  if (metadata.size === 0) return true
  for (const [key, value] of metadata.entries()) {
    const own = fields.get(key)
    if (own === undefined) fields.set(key, value)
    else if (own !== value && quoted(own) !== value) return false
  }
  return true
}

export function levelAmong(attributes: Attributes): Level | undefined {
  if (attributes.size === 0) return undefined
  for (const key of LEVEL_KEYS) {
    const level = attributes.has(key) ? levelNamed(attributes.text(key)) : undefined
    if (level !== undefined) return level
  }
  // The Elastic Common Schema has {"log":{"level":"info"}}.
  const log = attributes.get('"log"')
  return log?.startsWith('{') ? levelNamed(JSON.parse(log).level) : undefined
}
