// A hash of the content of an event, which is its source and its payload. Two events have equal
// hashes if their contents are equal. The order of the keys in the payload makes no difference.
//
// If a client sends an event again and this hash differs, the node must answer with a conflict.
// This is not the code of the nodes, because the ledger must find mistakes in that code.

import { hash } from 'node:crypto'

/** 32 hexadecimal digits. If the payload comes from JSON, read it with parseExactly(). */
export function contentHash(event: {
  readonly source?: string | undefined
  readonly payload?: object | undefined
}): string {
  const content = [event.source ?? '', event.payload ?? {}]
  return hash('sha256', JSON.stringify(content, sorted)).slice(0, 32)
}

function sorted(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  if (JSON.isRawJSON(value)) return value
  const entries = Object.entries(value)
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)))
}
