// Finds a value that JSON would write as `{}` although it has content, such as a Promise or a Map.

import { SekaliError } from '../../errors.ts'

/** `index`: the place of the event in its list. */
export function refuseDroppedData(payload: unknown, index: number): void {
  const parents = new Map<unknown, readonly [parent: unknown, key: string]>()
  const pathOf = (value: unknown): string => {
    const [parent, key] = parents.get(value)!
    return parents.has(parent) ? `${pathOf(parent)}.${key}` : 'payload'
  }
  // A replacer sees each value as JSON does: after its toJSON().
  JSON.stringify(payload, function (key, value) {
    if (typeof value !== 'object' || value === null) return null
    parents.set(value, [this, key])
    const remedy = remedyFor(value)
    if (remedy === null) return value
    const field = pathOf(value)
    const kind = value[Symbol.toStringTag] ?? value.constructor?.name
    const detail = `${field} is of the type ${kind}, whose content JSON would drop; ${remedy}`
    throw new SekaliError('invalid_event', detail, { index, field })
  })
}

function remedyFor(value: object): string | null {
  const { then, next, size, byteLength } = value as Record<string, unknown>
  if (typeof then === 'function') return 'await it first'
  if (Object.keys(value).length > 0) return null
  // An iterator cannot be looked into without using it up.
  const isFilled =
    typeof next === 'function' ||
    Symbol.asyncIterator in value ||
    Number(size ?? byteLength) > 0 ||
    (Symbol.iterator in value && !(value as Iterable<unknown>)[Symbol.iterator]().next().done)
  return isFilled ? 'convert it to an array, a plain object or a string' : null
}
