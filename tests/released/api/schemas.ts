// Compares a released JSON Schema with today's. openapi.ts and types.ts both describe an API in this form.

export interface Schema {
  readonly $ref?: string
  readonly type?: string | readonly string[]
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
  readonly enum?: readonly unknown[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly additionalProperties?: Schema | boolean
  readonly items?: Schema
  /** Ours: an operation of HTTP, or the overloads of a function. */
  readonly calls?: readonly Call[]
  /** Ours: it overrides the way of the place where the schema is used. */
  readonly way?: Way
  readonly [keyword: string]: unknown
}

export interface Call {
  readonly takes: Schema
  readonly gives: Schema
}

/** Programs send what goes `in`, and get what comes `out`. If it is `unknown`, only losses count. */
type Way = 'in' | 'out' | 'unknown'

const OPPOSITE = { in: 'out', out: 'in', unknown: 'unknown' } as const
const HIGHEST = ['maximum', 'exclusiveMaximum', 'maxLength', 'maxItems', 'maxProperties']
const LOWEST = ['minimum', 'exclusiveMinimum', 'minLength', 'minItems', 'minProperties']
const EXACT = ['pattern', 'format', 'multipleOf']

/** What a program can no longer rely on. New calls, optional inputs, and values in results break nothing. */
export function breakingChanges(released: Schema, today: Schema): string[] {
  const changes = new Comparison(released, today).of(released, today, 'out')
  return [...new Set(changes)]
}

class Comparison {
  readonly #released: Schema
  readonly #today: Schema
  /** By pair of references. A pair that is under comparison has no changes, which ends a recursion. */
  readonly #known = new Map<string, string[]>()

  constructor(released: Schema, today: Schema) {
    this.#released = released
    this.#today = today
  }

  of(old: Schema, now: Schema, way: Way): string[] {
    if (old.$ref === undefined || now.$ref === undefined) return this.#ofUnions(old, now, way)
    const pair = `${old.$ref} ${now.$ref} ${way}`
    if (!this.#known.has(pair)) {
      this.#known.set(pair, [])
      this.#known.set(pair, this.#ofUnions(old, now, way))
    }
    return this.#known.get(pair)!
  }

  #ofUnions(old: Schema, now: Schema, way: Way): string[] {
    const before = variantsOf(this.#released, old)
    const after = variantsOf(this.#today, now)
    const changes = before.flatMap((one) => {
      const heirs = after.filter(
        (other) => covers(other, one) || (way !== 'in' && covers(one, other)),
      )
      // A field of a result that was optional may always be there.
      if (heirs.length === 0 && one.type === 'undefined' && way !== 'in') return []
      if (heirs.length === 0) return [`can no longer be ${nameOf(one)}`]
      return fewest(heirs.map((heir) => this.#ofVariants(one, heir, one.way ?? way)))
    })
    if (way !== 'out') return changes
    const strange = after.filter((other) => !before.some((one) => coversType(one, other)))
    return [...changes, ...strange.map((other) => `can be ${nameOf(other)} now`)]
  }

  #ofVariants(old: Schema, now: Schema, way: Way): string[] {
    const changes = way === 'in' ? newDemands(old, now) : []
    for (const [name, field] of Object.entries(old.properties ?? {})) {
      const heir = now.properties?.[name]
      changes.push(...inside(name, heir ? this.of(field, heir, way) : ['has vanished']))
      if (heir && way === 'out' && old.required?.includes(name) && !now.required?.includes(name))
        changes.push(`${name} > can be missing now`)
    }
    if (old.items || now.items)
      changes.push(...inside('[]', this.of(old.items ?? {}, now.items ?? {}, way)))
    const [others, othersNow] = [old.additionalProperties, now.additionalProperties]
    if (typeof others === 'object' && typeof othersNow === 'object')
      changes.push(...inside('*', this.of(others, othersNow, way)))
    for (const call of old.calls ?? []) {
      const tries = (now.calls ?? []).map((heir) => [
        ...inside('takes', this.of(call.takes, heir.takes, OPPOSITE[way])),
        ...inside('gives', this.of(call.gives, heir.gives, way)),
      ])
      changes.push(...(tries.length > 0 ? fewest(tries) : ['can no longer be called']))
    }
    return changes
  }
}

function newDemands(old: Schema, now: Schema): string[] {
  const keywords = [
    ...HIGHEST.filter((name) => Number(now[name]) < Number(old[name] ?? Infinity)),
    ...LOWEST.filter((name) => Number(now[name]) > Number(old[name] ?? -Infinity)),
    ...EXACT.filter((name) => name in now && now[name] !== old[name]),
  ]
  if (JSON.stringify(now.default) !== JSON.stringify(old.default)) keywords.push('default')
  if (now.additionalProperties === false && old.additionalProperties !== false)
    keywords.push('additionalProperties')
  const required = (now.required ?? []).filter((name) => !old.required?.includes(name))
  return [
    ...keywords.map((name) => `${name} is ${JSON.stringify(now[name])} now`),
    ...required.map((name) => `${name} > is required now`),
  ]
}

/** Each variant has at most one type and one value. */
function variantsOf(root: Schema, schema: Schema): Schema[] {
  const { anyOf, oneOf, enum: values, ...rest } = resolved(root, schema)
  const types = Array.isArray(rest.type) ? rest.type.map((type) => ({ type })) : undefined
  const choices = anyOf ?? oneOf ?? values?.map((value) => ({ const: value })) ?? types
  return choices?.flatMap((choice) => variantsOf(root, { ...rest, ...choice })) ?? [rest]
}

export function resolved<Part extends { readonly $ref?: string }>(root: object, part: Part): Part {
  const { $ref, ...beside } = part
  if ($ref === undefined) return part
  const steps = $ref.split('/').slice(1)
  const target = steps.reduce((parent, name) => Reflect.get(parent, name), root)
  if (target === undefined) throw new Error(`${$ref} leads nowhere`)
  return resolved(root, { ...target, ...beside } as Part)
}

function coversType({ type }: Schema, other: Schema): boolean {
  return (
    type === undefined || type === other.type || (type === 'number' && other.type === 'integer')
  )
}

function covers(wide: Schema, narrow: Schema): boolean {
  return coversType(wide, narrow) && (!('const' in wide) || wide.const === narrow.const)
}

function nameOf(variant: Schema): string {
  return JSON.stringify(variant.const) ?? String(variant.type ?? 'anything')
}

function inside(place: string, changes: readonly string[]): string[] {
  return changes.map((change) => `${place} > ${change}`)
}

function fewest(lists: readonly string[][]): string[] {
  return lists.reduce((best, list) => (list.length < best.length ? list : best))
}

export type Field = readonly [name: string, schema: Schema, isRequired?: boolean | undefined]

export function objectOf(fields: readonly Field[]): Schema {
  return {
    type: 'object',
    properties: Object.fromEntries(fields.map(([name, schema]) => [name, schema])),
    required: fields.filter(([, , isRequired]) => isRequired).map(([name]) => name),
  }
}
