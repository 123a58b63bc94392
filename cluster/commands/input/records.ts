// Cuts a JSON file into its records. Usually each line is one. Other programs write an array, or each
// object over several lines. The first record decides.

import { JsonValues } from './json-values.ts'
import { LineSplitter, type RawLine, textOf } from './lines.ts'

type Splitter = LineSplitter | JsonValues

/**
 * Yields the records of a chunk together, since a promise for each would cost more than a short record.
 * Of a long record, only the first `bytesMax` bytes are kept.
 */
export async function* jsonRecords(
  chunks: AsyncIterable<Buffer>,
  bytesMax: number,
): AsyncGenerator<RawLine[]> {
  const probe = new FormProbe(bytesMax)
  const waiting: Buffer[] = []
  let splitter: Splitter | null = null
  for await (const chunk of chunks) {
    splitter ??= probe.push(chunk)
    // The memory of a chunk may be used again.
    waiting.push(splitter === null ? Buffer.from(chunk) : chunk)
    if (splitter !== null) for (const part of waiting.splice(0)) yield splitter.push(part)
  }
  splitter ??= probe.end()
  for (const part of waiting) yield splitter.push(part)
  const last = splitter.end()
  if (last !== null) yield [last]
}

/** Reads the start of a file in both ways, and gives a new splitter of the kind that fits. */
class FormProbe {
  readonly #bytesMax: number
  readonly #lines: LineSplitter
  readonly #values: JsonValues
  /** The first that is not blank. */
  #line: string | undefined
  #value: RawLine | undefined
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.#lines = new LineSplitter(bytesMax)
    this.#values = new JsonValues(bytesMax)
  }

  /** Null if more of the file is needed. */
  push(chunk: Buffer): Splitter | null {
    this.#value ??= this.#values.push(chunk)[0]
    if (this.#line === undefined) {
      this.#line = this.#lines.push(chunk).map(jsonOf).find(Boolean)
      if (this.#line !== undefined && !mayBeginValues(this.#line))
        return new LineSplitter(this.#bytesMax)
    }
    this.#bytes += chunk.length
    const isKnown = this.#line !== undefined && this.#value !== undefined
    return isKnown || this.#bytes > 2 * this.#bytesMax ? this.end() : null
  }

  end(): Splitter {
    const [unended, value] = [this.#lines.end(), this.#value ?? this.#values.end()]
    const line = this.#line ?? (unended === null ? '' : jsonOf(unended))
    const hasValues = mayBeginValues(line) && value !== null && isJson(jsonOf(value))
    return new (hasValues ? JsonValues : LineSplitter)(this.#bytesMax)
  }
}

/** An array can stand in one line, too. */
const mayBeginValues = (line: string): boolean =>
  line.startsWith('[') || (line.startsWith('{') && !isJson(line))

/** The text of a record without white space around it. Bytes that are not UTF-8 become `�`. */
export function jsonOf(record: RawLine): string {
  return (textOf(record) ?? record.bytes.toString()).trim()
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
