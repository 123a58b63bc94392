// Reads a JSON body and checks it against the schema of the API. If the body is wrong, the client
// gets an error that names the first wrong field.

import type { z } from 'zod'
import * as cache from '../../../client/contract/api/cache.ts'
import * as locks from '../../../client/contract/api/locks.ts'
import * as purge from '../../../client/contract/api/purge.ts'
import * as queue from '../../../client/contract/api/queue.ts'
import * as retention from '../../../client/contract/api/retention.ts'
import { SekaliError } from '../../../client/errors.ts'
import {
  COMMA,
  endOfString,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
} from '../../machine/search/json-bytes.ts'
import type { Reader } from '../admission/reading.ts'

/** The check of a body with a million fields would block this node for seconds. */
const FIELDS_MAX = 1_000
const ITEMS_MAX = 32_768

/** JSON.parse takes about 60 bytes for each value, and a value can be 3 bytes long. */
const JSON_VALUES_MAX = 100_000

const UTF8 = new TextDecoder('utf-8', { fatal: true })

interface Fault {
  readonly code: string
  readonly path: readonly PropertyKey[]
  readonly message: string
}

/** A thread cannot get a schema in a message. It gets the name, and finds the schema here. */
const SCHEMAS = new Map(Object.entries({ ...cache, ...locks, ...purge, ...queue, ...retention }))
const NAMES = new Map([...SCHEMAS].map(([name, schema]) => [schema as unknown, name]))

export function nameOf(schema: z.ZodType): string {
  const name = NAMES.get(schema)
  if (name === undefined) throw new Error('json.ts must import the file of this schema')
  return name
}

export const SCHEMA_READER: Reader<string, unknown> = {
  module: import.meta.url,
  name: 'SCHEMA_READER',
  read: (body, name) => readJson(body, SCHEMAS.get(name) as z.ZodType),
}

export function readJson<Result>(
  body: Uint8Array,
  schema: z.ZodType<Result>,
  errorFor: (fault: Fault) => SekaliError | null = () => null,
): Result {
  if (hasTooManyValues(body)) {
    const fault = { code: 'too_big', path: [], message: `has more than ${JSON_VALUES_MAX} values` }
    throw errorFor(fault) ?? refusal(fault)
  }
  let value: unknown
  try {
    value = JSON.parse(UTF8.decode(body))
  } catch {
    throw new SekaliError('malformed_json', 'the body is not well-formed JSON in UTF-8')
  }
  const excess = tooManyParts(value)
  if (excess !== null) throw errorFor(excess) ?? refusal(excess)
  const parsed = schema.safeParse(value)
  if (parsed.success) return parsed.data
  const issue = parsed.error.issues[0]!
  const unknown = issue.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : []
  const fault = { ...issue, path: [...issue.path, ...unknown] }
  throw errorFor(fault) ?? refusal(fault)
}

/** Each value but the first follows a comma or an opening bracket. An empty list counts twice. */
function hasTooManyValues(body: Uint8Array): boolean {
  if (body.length <= JSON_VALUES_MAX) return false
  let values = 0
  for (let at = 0; at < body.length; at++) {
    const byte = body[at]
    if (byte === QUOTE) at = endOfString(body, at + 1, body.length)
    else if (byte === COMMA || byte === OPEN_BRACE || byte === OPEN_BRACKET) values++
  }
  return values > JSON_VALUES_MAX
}

function tooManyParts(value: unknown): Fault | null {
  if (typeof value !== 'object' || value === null) return null
  const names = Object.keys(value)
  if (names.length > FIELDS_MAX) {
    return { code: 'too_many_fields', path: [], message: `has more than ${FIELDS_MAX} fields` }
  }
  for (const [name, part] of Object.entries(value)) {
    if (Array.isArray(part) && part.length > ITEMS_MAX) {
      return { code: 'too_big', path: [name], message: `has more than ${ITEMS_MAX} items` }
    }
  }
  return null
}

function refusal({ path, message }: Fault): SekaliError {
  const field = path.map(String).join('.')
  return new SekaliError('invalid_request', `${field || 'the body'}: ${message}`, {
    ...(field !== '' && { field }),
  })
}
