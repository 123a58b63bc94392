// The fields of a log line that is no JSON: logfmt, access logs, and the durations of PostgreSQL.

/** The Common Log Format of nginx and Apache, perhaps behind a virtual host; or uvicorn's. */
const BEFORE_REQUEST =
  /^(?:(?:\S{1,255} )?(\S{1,255}) \S{1,64} \S{1,255} \[[^\]]{20,32}\]|\[[^\]]{20,32}\]|[A-Z]{4,8}: {1,8}(\S{1,64}):\d{1,5} -) "/
const REQUEST = /^([A-Z]{1,16}) ([^\s?]+)/
const RESPONSE = /" ([1-5]\d\d)(?: (\d{1,15}))?(?: |$)/g
const DURATION = /LOG: {2}duration: (\d{1,12}\.\d{3}) ms/

export function fieldsInText(line: string): Record<string, string | number> | null {
  const before = line.includes('" ') ? BEFORE_REQUEST.exec(line) : null
  if (before === null) {
    const duration = DURATION.exec(line)
    return duration && { duration_ms: Number(duration[1]) }
  }
  RESPONSE.lastIndex = before[0].length
  let response = RESPONSE.exec(line)
  // Apache escapes a quote within the request.
  while (response !== null && line[response.index - 1] === '\\') response = RESPONSE.exec(line)
  if (response === null) return null
  const request = REQUEST.exec(line.slice(before[0].length, response.index))
  const fields: Record<string, string | number> = request
    ? { method: request[1]!, path: request[2]! }
    : {}
  const client = before[1] ?? before[2]
  fields.status = Number(response[1])
  if (response[2] !== undefined) fields.bytes = Number(response[2])
  if (client !== undefined) fields.client = client
  return fields
}

const PAIR = /([\w.@/-]+)=(?:("[^"\\]*(?:\\.[^"\\]*)*")|([^\s"]*))(?: +|$)/y

/** Null unless the whole line is two or more `key=value`. Fingerprints depend on it: see node/logs/identity.ts. */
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
  for (PAIR.lastIndex = 0; PAIR.lastIndex < line.length; ) {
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
