// JSON in which an integer beyond Number.MAX_SAFE_INTEGER is a bigint.
//
// A reviver or a replacer takes many times as long as plain JSON, so only values that need one get it.

/** 1e21 and 1.0 are not: whoever has written them meant a floating-point number. */
const INTEGER = /^-?\d+$/

export function parseJson(json: string): unknown {
  return JSON.parse(json, reviveBigInteger)
}

export function reviveBigInteger(
  _key: string,
  value: unknown,
  context?: { readonly source?: string },
): unknown {
  const source = context?.source ?? ''
  return isUnsafe(value) && INTEGER.test(source) ? BigInt(source) : value
}

/**
 * False if plain JSON.parse, which has made `parsed`, cannot have rounded an integer. A search of the
 * text would have to read every string, and tell the digits in it from numbers.
 */
export function mayBeRounded(parsed: unknown): boolean {
  if (typeof parsed !== 'object') return isUnsafe(parsed)
  if (Array.isArray(parsed)) {
    // An iterator, or a call for each number, would take longer than parsing a list of numbers.
    for (let at = 0; at < parsed.length; at += 1) {
      const item: unknown = parsed[at]
      if (typeof item === 'object' ? mayBeRounded(item) : isUnsafe(item)) return true
    }
    return false
  }
  for (const key in parsed) if (mayBeRounded(parsed[key as keyof typeof parsed])) return true
  return false
}

export function stringifyJson(value: unknown): string {
  // With this patch of the program's, JSON.stringify would not throw, but write a string or round.
  if ('toJSON' in BigInt.prototype) return JSON.stringify(value, replaceBigInteger)
  try {
    return JSON.stringify(value)
  } catch {
    // If the cause was not a bigint, but for example a cycle, the error comes again.
    return JSON.stringify(value, replaceBigInteger)
  }
}

/** `converted` is the result of `toJSON`, if the field has one. */
function replaceBigInteger(
  this: Record<string, unknown>,
  key: string,
  converted: unknown,
): unknown {
  const field = this[key]
  const part = typeof field === 'bigint' ? field : converted
  return typeof part === 'bigint' ? JSON.rawJSON(String(part)) : part
}

function isUnsafe(value: unknown): boolean {
  return typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER
}
