// Decodes the body of POST /v1/lines: lines of JSON, logfmt or plain text, or JSON objects in any layout.

import { hash } from 'node:crypto'
import { type LogLine, timeOfLine } from '../../../../client/contract/logs/log-line.ts'
import { TIME_FIELDS } from '../../../../client/contract/logs/log-time.ts'
import {
  type Decode,
  type Decoding,
  emptyScope,
  type LogRecord,
  NO_RESOURCE,
  type ResourceLogs,
  type StreamedLogs,
} from '../decoded.ts'
import { type Line, lineOf, recordOf } from '../identity.ts'
import { readingOfLine, readText } from '../reading.ts'
import { type Attributes, FIELD_LEVEL, quoted, Unfit, type ValueLimits } from '../values.ts'
import {
  JsonReader,
  Malformed,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
  readJson,
  textOf,
  UTF8,
} from './json-reader.ts'
import { readObject } from './plain-json.ts'

const PIECE_BYTES = 32 * 1024
const PART_RECORDS = 256
const LINE_FEED = 0x0a
const TIME_KEYS = TIME_FIELDS.map(quoted)
/** JSON that is not one object in each line. A log may begin so, too, with a dump of its settings. */
const ARRAY_OR_INDENTED = /^\s*(?:\[\s*\{|\{[ \r]*\n)\s*"/

/** Objects, and arrays of objects or lines, one after the other. */
export const decodeJsonLines: Decode = (body, decoding) =>
  readJson(body, 'log records', (json) => {
    const { limits } = decoding
    const records = new Records(decoding)
    const item = (): Line => {
      if (json.peek() === QUOTE) return lineOf(json.string(), limits)
      const start = json.at
      json.hasRepeatedKey = false
      const fields = readObject(json, limits, FIELD_LEVEL)
      return { text: json.since(start), fields, hasRepeatedKey: json.hasRepeatedKey }
    }
    while (!json.isAtEnd) {
      const isArray = json.peek() === OPEN_BRACKET
      for (let more = !isArray || json.firstItem(); more; more = isArray && json.nextItem()) {
        records.add(json.orUnfit(item))
      }
    }
    return [records.take()]
  })

/** A broken line of JSON is kept as text, so that it does not cost the others. */
export function decodeLines(body: Uint8Array, decoding: Decoding): ResourceLogs[] | StreamedLogs {
  const mayBeJson = ARRAY_OR_INDENTED.test(textOf(body.subarray(0, 256)))
  if (mayBeJson && isJson(textOf(body))) return decodeJsonLines(body, decoding)
  let likelyRecords = 1
  for (let at = body.indexOf(LINE_FEED); at !== -1; at = body.indexOf(LINE_FEED, at + 2))
    likelyRecords += 1
  return { parts: partsOf(body, decoding), likelyRecords }
}

function* partsOf(body: Uint8Array, decoding: Decoding): Generator<ResourceLogs> {
  const { limits } = decoding
  const records = new Records(decoding)
  for (const piece of piecesOf(body)) {
    for (const line of linesOf(piece)) {
      if (line.trim() !== '')
        records.add(limits.fits(line) ? lineOf(line, limits) : limits.tooLarge)
      if (records.length === PART_RECORDS) yield records.take()
    }
  }
  yield records.take()
}

/** Whole lines. As one string, a body would take twice its size until its last event is written. */
function* piecesOf(body: Uint8Array): Generator<string> {
  for (let start = 0, end = 0; start < body.length; start = end) {
    // A later piece begins with its line feed, so that nothing in it is taken for a byte order mark.
    end = body.indexOf(LINE_FEED, start + PIECE_BYTES)
    if (end === -1) end = body.length
    yield UTF8.decode(body.subarray(start, end))
  }
}

function* linesOf(piece: string): Generator<string> {
  if (piece.includes('\r')) for (const [line] of piece.matchAll(/[^\r\n]+/g)) yield line
  else yield* piece.split('\n')
}

/** Whether the text has nothing but arrays and objects, as far as their tokens tell. */
function isJson(text: string): boolean {
  const json = new JsonReader(text)
  try {
    while (json.peek() === OPEN_BRACKET || json.peek() === OPEN_BRACE) json.skip()
  } catch (error) {
    if (error instanceof Malformed) return false
    throw error
  }
  return json.isAtEnd
}

class Records {
  #records: (LogRecord | Unfit)[] = []
  readonly #decoding: Decoding
  readonly #messageKey: string | undefined
  #previousNs = 0n
  #previousIdNs = 0n
  /** Where only the better reading finds a time, a hash of the line that has it stands for it in ids. */
  #datedLine = 0n

  constructor(decoding: Decoding) {
    const { message } = decoding.names
    this.#decoding = decoding
    this.#messageKey = message === undefined ? undefined : quoted(message)
  }

  get length(): number {
    return this.#records.length
  }

  take(): ResourceLogs {
    const records = this.#records
    this.#records = []
    return { resource: NO_RESOURCE, scopes: [{ scope: emptyScope(), records }] }
  }

  add(line: Line | Unfit): void {
    const record = line instanceof Unfit ? line : this.#recordOf(line)
    this.#decoding.count(record)
    this.#records.push(record)
  }

  #recordOf(line: Line): LogRecord {
    const { limits, names, times, hasTimeInIds } = this.#decoding
    const read = readText(line.text, limits, line)
    const named = names.time === undefined ? null : namedIn(line, read, names.time, limits)
    const ownNs = named === null ? timeOfLine(read, times) : times.inField(named)
    const timeNs = ownNs || this.#previousNs
    const idNs = timeNs === 0n || hasTimeInIds ? this.#idTimeOf(line) || this.#previousIdNs : timeNs
    const id = line.fields && names.id && textAt(line.fields, names.id, limits)
    const message = line.fields && names.message && textAt(line.fields, names.message, limits)
    const isNamed = message || line.fields?.has(this.#messageKey ?? '')
    const context = { messageKey: isNamed ? this.#messageKey : undefined }
    const record = recordOf(line, context)
    if (message && record.body === 'null') record.body = quoted(message)
    if (id) record.setUid(id)
    if (idNs === 0n && ownNs !== 0n) this.#datedLine = BigInt(`0x${hash('sha256', line.text)}`)
    record.timeNs = idNs || this.#datedLine
    record.reading = readingOfLine(record, line, read, context, limits)
    record.reading.timeNs = timeNs || idNs
    this.#previousNs = timeNs
    this.#previousIdNs = idNs
    return record
  }

  #idTimeOf({ text, fields }: Line): bigint {
    const { limits, names, idTimes: times } = this.#decoding
    if (fields === null) return times.inText(text)
    if (names.time !== undefined) return times.inField(textAt(fields, names.time, limits))
    for (const key of TIME_KEYS) {
      const timeNs = fields.has(key) ? times.inField(fields.text(key)) : 0n
      if (timeNs !== 0n) return timeNs
    }
    return 0n
  }
}

/** The value of a field. Null if the line has no fields, or a wrapper has its time. */
function namedIn(line: Line, read: LogLine, path: string, limits: ValueLimits): string | null {
  const isHidden = read.format !== 'text' && !read.wrapper?.stamp
  const fields = line.fields ?? (isHidden ? lineOf(read.text, limits).fields : null)
  return fields && textAt(fields, path, limits)
}

/** The string or number at a path such as `event.id`, or ''. A dot steps into an object, or is part of a key. */
function textAt(fields: Attributes, path: string, limits: ValueLimits): string {
  const dot = path.indexOf('.')
  const inner = dot === -1 ? undefined : fields.get(quoted(path.slice(0, dot)))
  const own = fields.text(quoted(path))
  if (own !== '' || !inner?.startsWith('{')) return own
  return textAt(readObject(new JsonReader(inner), limits, FIELD_LEVEL), path.slice(dot + 1), limits)
}
