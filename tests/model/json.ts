// JSON as the client reads and writes it: an integer that a number cannot hold is a bigint.

export const jsonOf = (value: unknown): string =>
  JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? JSON.rawJSON(`${part}`) : part))

/** A reviver is slow, and the model reads all events after each step. */
export const parsed = (json: string) => JSON.parse(json, /\d{16}/.test(json) ? revive : undefined)

function revive(_: string, value: unknown, { source = '' } = {}): unknown {
  return /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value
}
