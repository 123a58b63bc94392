// Checks the options of a call in the line where they are given. So a mistake has the name that the
// program has written, and nothing is sent.
//
// Null and undefined stand for the default, and a text may be a number, because environment
// variables are texts.

export interface Rule {
  /** Ends the sentence "concurrency must be …". */
  readonly must: string
  readonly takesNumbers?: boolean
  holds(value: unknown): boolean
}

/** Each option that a call has, by its name. */
export type Rules<Options> = Readonly<Record<keyof Options, Rule>>

/** Returns the options that are set. Throws TypeError or RangeError if one of them is wrong. */
export function checked<Options extends object>(
  call: string,
  options: Options,
  rules: Rules<Options>,
): Options {
  const set: Record<string, unknown> = {}
  for (const [name, given] of Object.entries(options)) {
    if (given === undefined || given === null) continue
    const rule = Object.hasOwn(rules, name) ? rules[name as keyof Options] : null
    if (rule === null) {
      const known = Object.keys(rules).join(', ')
      throw new TypeError(`${call} has no option ${name}, only ${known}`)
    }
    const isNumber = rule.takesNumbers === true && typeof given === 'string' && given.trim() !== ''
    const value = isNumber ? Number(given) : given
    if (!rule.holds(value)) {
      throw new RangeError(`${name} must be ${rule.must}, not ${shown(given)}`)
    }
    set[name] = value
  }
  return set as Options
}

function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(shown).join(', ')}]`
  return typeof value === 'object' ? 'an object' : String(value)
}

const isNumber = (value: unknown): value is number => typeof value === 'number'

export function whole(min: number, max = Number.MAX_SAFE_INTEGER): Rule {
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`
  return {
    must: `a whole number ${range}`,
    takesNumbers: true,
    holds: (value) =>
      Number.isInteger(value) && (value as number) >= min && (value as number) <= max,
  }
}

/** Infinity stands for "without a limit". */
export const wholeOrInfinity = (min: number): Rule => {
  const rule = whole(min)
  return { ...rule, holds: (value) => value === Number.POSITIVE_INFINITY || rule.holds(value) }
}

/** A time that is over, too: a program may give what is left of a deadline of its own. */
export const deadline: Rule = {
  must: 'a number of milliseconds',
  takesNumbers: true,
  holds: (value) => isNumber(value) && !Number.isNaN(value),
}

export const duration: Rule = {
  must: 'a number of milliseconds above 0',
  takesNumbers: true,
  holds: (value) => isNumber(value) && value > 0,
}

export const wait: Rule = {
  must: 'a number of milliseconds, or 0',
  takesNumbers: true,
  holds: (value) => isNumber(value) && value >= 0,
}

export const oneOf = (values: readonly unknown[]): Rule => ({
  must: `one of ${values.map(shown).join(', ')}`,
  holds: (value) => values.includes(value),
})

export const listOf = (rule: Rule, max: number): Rule => ({
  must: `a list of 1 to ${max} items, each ${rule.must}`,
  holds: (value) =>
    Array.isArray(value) && value.length > 0 && value.length <= max && value.every(rule.holds),
})

export const either = (one: Rule, other: Rule): Rule => ({
  must: `${one.must}, or ${other.must}`,
  holds: (value) => one.holds(value) || other.holds(value),
})

const ofType = (type: string, must: string): Rule => ({
  must,
  holds: (value) => typeof value === type,
})
export const text = ofType('string', 'a text')
export const flag = ofType('boolean', 'true or false')
export const callback = ofType('function', 'a function')

export const abortSignal: Rule = {
  must: 'an AbortSignal',
  holds: (value) => typeof (value as Partial<AbortSignal>).addEventListener === 'function',
}

export const lock: Rule = {
  must: 'a lock of this client',
  holds: (value) => {
    const { token, clientId } = value as { token?: unknown; clientId?: unknown }
    return isNumber(token) || typeof clientId === 'string'
  },
}

export const anything: Rule = { must: 'set', holds: () => true }
