// Reads the query parameters of a request, such as `?limit=10`. If a parameter is unknown, is given
// twice or has a wrong value, the request is refused. So typing errors are noticed at once.

import { z } from 'zod'
import { SekaliError } from '../../client/errors.ts'
import { showInput } from '../util/show-input.ts'

const PARAMETERS_MAX = 32

export function readDecimal(text: string, min: number, max: number): number | null {
  const value = /^(0|[1-9]\d{0,15})$/.test(text) ? Number(text) : Number.NaN
  return value >= min && value <= max ? value : null
}

export function badParameter(name: string, fault: string): SekaliError {
  return new SekaliError('bad_parameter', `${name} ${fault}`, { field: name })
}

function valuesOf(query: string, names: readonly string[]): Map<string, string> {
  const values = new Map<string, string>()
  if (query === '') return values
  const parts = query.split('&')
  if (parts.length > PARAMETERS_MAX) throw badParameter('the query', 'has too many parameters')
  for (const part of parts) {
    const equals = part.indexOf('=')
    const name = decode(equals === -1 ? part : part.slice(0, equals), 'a parameter name')
    if (!names.includes(name)) throw badParameter(showInput(name), 'is not known here')
    if (values.has(name)) throw badParameter(name, 'is given more than once')
    values.set(name, decode(equals === -1 ? '' : part.slice(equals + 1), name))
  }
  return values
}

/** Refuses invalid UTF-8. URLSearchParams would silently replace it with other characters. */
function decode(text: string, name: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', ' '))
  } catch {
    throw badParameter(name, 'is not percent-encoded UTF-8')
  }
}

/** Reads the query of a URL. Numbers must be decimal: `1e3` and `0x10` are refused. */
export function queryReader<Schema extends z.ZodObject>(
  schema: Schema,
): (url: string) => z.output<Schema> {
  const { properties = {} } = z.toJSONSchema(schema, { io: 'input' })
  const names = Object.keys(properties)
  const isNumber = (name: string) => (properties[name] as { type?: string }).type === 'integer'
  return (url) => {
    const mark = url.indexOf('?')
    const given: Record<string, string | number> = {}
    for (const [name, text] of mark === -1 ? [] : valuesOf(url.slice(mark + 1), names)) {
      given[name] = isNumber(name) ? (readDecimal(text, 0, Number.MAX_SAFE_INTEGER) ?? text) : text
    }
    const { data, error } = schema.safeParse(given)
    if (data !== undefined) return data
    const [issue] = error!.issues
    const name = String(issue!.path[0])
    throw badParameter(name, name in given ? `is wrong: ${issue!.message}` : 'is missing')
  }
}
