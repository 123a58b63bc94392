// Takes one field, such as `payload`, out of a JSON object, and keeps its exact text. JSON.parse
// would change long numbers.

import { JsonScanner } from './json-scanner.ts'

const BACKSLASH = 0x5c
const OPEN_BRACE = 0x7b

export interface CutBody {
  readonly rest: Uint8Array
  readonly text: Uint8Array | null
}

export function cutField(body: Uint8Array, field: string): CutBody {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length)
  // In JSON, `a` can also be written \u0061. So a body with a backslash may have the field, too.
  if (!bytes.includes(field) && !bytes.includes(BACKSLASH)) return { rest: body, text: null }
  const json = new JsonScanner(body, body.length)
  const others: string[] = []
  let text: Uint8Array | null = null
  const readMember = (): void => {
    const start = json.at
    json.string()
    const isIt = json.lastString() === field
    if (isIt && text !== null) json.fail(`"${field}" only once`)
    json.colon()
    const valueStart = json.at
    json.value(0)
    if (isIt) text = body.subarray(valueStart, json.at)
    else others.push(bytes.toString('utf8', start, json.at))
  }
  json.skipSpace()
  if (body[json.at] !== OPEN_BRACE) return { rest: body, text: null }
  json.wholeText(() => json.object(readMember))
  return { rest: Buffer.from(`{${others.join(',')}}`), text }
}
