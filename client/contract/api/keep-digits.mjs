// Keeps the digits of numbers in JSON. JavaScript would round 12345678901234567890, and turn 1.10 into 1.1.

/**
 * A reviver for JSON.parse. JSON.stringify then writes each number as it was written, except in a
 * browser without JSON.rawJSON.
 * @param {string} _key
 * @param {unknown} value
 * @param {{ source?: string }} [context]
 * @returns {unknown}
 */
export function keepDigits(_key, value, context) {
  const source = context?.source
  if (typeof value !== 'number' || source === undefined || String(value) === source) return value
  return JSON.rawJSON?.(source) ?? value
}
