// Reads the query parameters of a request, such as `?limit=10`. If a parameter is unknown, is given
// twice without being a list, or has a wrong value, the request is refused. So typing errors are
// noticed at once.

import { z } from 'zod'
import { SekaliError } from '../../../client/errors.ts'
import { showInput } from '../../util/show-input.ts'

const PARAMETERS_MAX = 64
const BOOLEANS = new Map([true, false].map((value) => [String(value), value]))

export function readDecimal(text: string, min: number, max: number): number | null {
  const value = /^(0|[1-9]\d{0,15})$/.test(text) ? Number(text) : Number.NaN
  return value >= min && value <= max ? value : null
}

export function badParameter(name: string, fault: string): SekaliError {
  return new SekaliError('bad_parameter', `${name} ${fault}`, { field: name })
}

interface Parameter {
  readonly type?: string
  readonly anyOf?: readonly Parameter[]
  readonly examples?: readonly unknown[]
}

function valuesOf(query: string, known: ReadonlyMap<string, Parameter>): Map<string, string[]> {
  const values = new Map<string, string[]>()
  if (query === '') return values
  const parts = query.split('&')
  if (parts.length > PARAMETERS_MAX) throw badParameter('the query', 'has too many parameters')
  for (const part of parts.filter(Boolean)) {
    const equals = part.indexOf('=')
    const name = decode(equals === -1 ? part : part.slice(0, equals), 'a parameter name')
    if (!known.has(name)) throw badParameter(showInput(name), 'is not known here')
    const earlier = values.get(name) ?? []
    if (earlier.length > 0 && known.get(name)!.type !== 'array') {
      throw badParameter(name, 'is given more than once')
    }
    values.set(name, [...earlier, decode(equals === -1 ? '' : part.slice(equals + 1), name)])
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

/** The conversion takes half of the time in which a node builds its routes. Shards and tests build them often. */
const parametersBySchema = new WeakMap<z.ZodObject, ReadonlyMap<string, Parameter>>()

function parametersOf(schema: z.ZodObject): ReadonlyMap<string, Parameter> {
  let parameters = parametersBySchema.get(schema)
  if (parameters === undefined) {
    const { properties = {} } = z.toJSONSchema(schema, { io: 'input' })
    parameters = new Map(Object.entries(properties as Record<string, Parameter>))
    parametersBySchema.set(schema, parameters)
  }
  return parameters
}

/** Reads the query of a URL. Numbers must be decimal: `1e3` and `0x10` are refused. */
export function queryReader<Schema extends z.ZodObject>(
  schema: Schema,
): (url: string) => z.output<Schema> {
  const known = parametersOf(schema)
  return (url) => {
    const mark = url.indexOf('?')
    const given: Record<string, unknown> = {}
    for (const [name, texts] of mark === -1 ? [] : valuesOf(url.slice(mark + 1), known)) {
      const { type, anyOf } = known.get(name)!
      const isInteger = (anyOf?.[0]?.type ?? type) === 'integer'
      const number = isInteger ? readDecimal(texts[0]!, 0, Number.MAX_SAFE_INTEGER) : null
      const boolean = type === 'boolean' ? BOOLEANS.get(texts[0]!) : null
      given[name] = type === 'array' ? texts : (number ?? boolean ?? texts[0])
    }
    const { data, error } = schema.safeParse(given)
    if (data !== undefined) return data
    const [issue] = error!.issues
    const name = String(issue!.path[0])
    if (name in given) throw badParameter(name, `is wrong: ${issue!.message}`)
    const [example] = known.get(name)?.examples ?? []
    throw badParameter(name, example ? `is missing, such as ${name}=${example}` : 'is missing')
  }
}
