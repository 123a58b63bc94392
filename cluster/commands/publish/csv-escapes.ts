// The backslashes in the text exports of PostgreSQL and MySQL. The parser knows escapes only between quotes.

export const NULL = '\\N'

/** All that these exports write. `INTO OUTFILE` puts the backslash before a real tab or line break. */
const ESCAPED = new Map([
  ...Object.entries({ b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', 0: '\0' }),
  ...[...'\\\t\n\r,;|'].map((same) => [same, same] as const),
])

/** Null if no database has written this value. */
export function unescaped(value: string): string | null {
  if (value === NULL || !value.includes('\\')) return value
  let isValid = true
  const text = value.replace(/\\(.?)/gs, (_, next: string) => {
    isValid &&= ESCAPED.has(next)
    return ESCAPED.get(next) ?? ''
  })
  return isValid ? text : null
}

/** Whether the separator or line break behind this text is a part of the value. */
export function goesOn(text: string): boolean {
  let backslashes = 0
  while (text[text.length - 1 - backslashes] === '\\') backslashes += 1
  return backslashes % 2 === 1
}

/** Puts together what the parser has cut at an escaped separator or line break. */
export function rejoined(lines: readonly (readonly string[])[], separator: string): string[] {
  const values: string[] = []
  let isOpen = false
  for (const pieces of lines) {
    for (const [at, piece] of pieces.entries()) {
      values.push(isOpen ? `${values.pop()}${at === 0 ? '\n' : separator}${piece}` : piece)
      isOpen = goesOn(piece)
    }
  }
  return values
}
