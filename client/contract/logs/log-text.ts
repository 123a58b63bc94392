// The fields of a log line that is no JSON: logfmt, or a row of log-formats.ts.

import { NUMERIC_FIELDS, TEXT_FORMATS, type TextFormat } from './log-formats.ts'
import { type Level, levelNamed } from './log-level.mjs'

export interface KnownLine {
  readonly row: TextFormat
  readonly level: Level | undefined
  readonly fields: Readonly<Record<string, string | number>> | null
}

export function knownLine(line: string): KnownLine | null {
  for (const row of TEXT_FORMATS) {
    const match = line.includes(row.mark) ? row.pattern.exec(line) : null
    if (match === null) continue
    const level = levelNamed(match.groups?.level)
    return { row, level, fields: match.groups && !level ? fieldsOf(match.groups) : null }
  }
  return null
}

function fieldsOf(groups: Record<string, string | undefined>): KnownLine['fields'] {
  const fields: Record<string, string | number> = {}
  for (const name in groups) {
    const text = groups[name]
    if (text !== undefined) fields[name] = NUMERIC_FIELDS.has(name) ? Number(text) : text
  }
  return fields
}

const PAIR = /([\w.@/-]+)=(?:("[^"\\]*(?:\\.[^"\\]*)*")|([^\s"]*))(?: +|$)/y

/** Null unless the whole line is two or more `key=value`. Fingerprints depend on it: see node/capabilities/logs/identity.ts. */
export function logfmtFields(line: string): readonly Pair[] | null {
  if (!line.includes('=')) return null
  if (line !== last.line) last = { line, pairs: pairsOf(line) }
  return last.pairs
}

type Pair = readonly [key: string, value: string]

/** A node reads each line twice in a row: for its identity, and for what it says. */
let last: { readonly line: string; readonly pairs: Pair[] | null } = { line: '', pairs: null }

function pairsOf(line: string): Pair[] | null {
  const fields: [string, string][] = []
  for (PAIR.lastIndex = 0; PAIR.lastIndex < line.length;) {
    const match = PAIR.exec(line)
    if (match === null) return null
    fields.push([match[1]!, match[3] ?? unquoted(match[2]!)])
  }
  return fields.length > 1 ? fields : null
}

const unquoted = (quoted: string): string =>
  quoted.includes('\\') ? unescaped(quoted.slice(1, -1)) : quoted.slice(1, -1).toWellFormed()

/** Resolves the escapes of JSON. Any other backslash stays, and half a surrogate pair becomes U+FFFD. */
export const unescaped = (text: string): string =>
  text
    .replaceAll(/\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/g, (written) => JSON.parse(`"${written}"`))
    .toWellFormed()
