// Makes inputs from a valid sample: with one of its parts repeated, or with a few bytes changed.

/** A whole number from 0 to `count` - 1. */
export type Below = (count: number) => number

type Span = readonly [start: number, end: number]

/** Repeats one part of a sample. */
export interface Pump {
  /** For a report. */
  readonly what: string
  readonly unitLength: number
  text(times: number): string
  /** The same, and the items around the part are repeated, too. From the innermost to the outermost. */
  around(): readonly {
    length(times: number): number
    text(times: number, copies: number): string
  }[]
}

const TOKENS = [
  ...[
    '0',
    '9',
    '-',
    '.',
    'e',
    '1e20,',
    ' ',
    '\n',
    '\r\n',
    '\t',
    '\0',
    '"',
    '\\',
    '/',
    '*',
    '%',
    '+',
  ],
  ...[
    '\\u0041',
    '\\ud83d',
    '\\"',
    '%25',
    '%ff',
    'é',
    '😀',
    '[',
    '{',
    '{},',
    '[],',
    '&',
    '=',
    ';',
    ':',
    ',',
  ],
]

export const pick = <Item>(items: readonly Item[], below: Below): Item =>
  items[below(items.length)]!

/** One for each character of the sample. */
export const pumpsOfCharacters = (sample: string): Pump[] =>
  Array.from({ length: sample.length }, (_, at) => repeating(sample, at, sample[at]!))

export function pumpOf(sample: string, below: Below): Pump {
  const items = itemsIn(sample)
  const at = below(sample.length)
  const kind = below(items.length === 0 ? 3 : 8)
  if (kind === 0) return repeating(sample, at, pick(TOKENS, below))
  if (kind === 1) return repeating(sample, at, sample.slice(at, at + 1 + below(8)))
  if (kind === 2) {
    const parts = [...sample.matchAll(/[^&;\n. ]*[&;\n. ]|.+$/gs)]
    const { 0: part, index } = pick(parts, below)
    return repeating(sample, index, part, below(2) === 0)
  }
  const [start, end] = pick(items, below)
  const outer = items.filter(([from, to]) => from < start && to > end)
  if (kind > 3 || outer.length === 0) {
    return repeating(sample, start, `${sample.slice(start, end)},`, below(3) === 0)
  }
  return nesting(sample, pick(outer, below), [start, end])
}

/** `isNumbered`: each copy gets a number in its first word, which makes keys and ids differ. */
function repeating(sample: string, at: number, unit: string, isNumbered = false): Pump {
  const numberAt = isNumbered ? unit.search(/(?<=[a-z])[^a-z{]/i) : -1
  const [head, tail] = [unit.slice(0, numberAt), unit.slice(numberAt)]
  const copies = (times: number): string =>
    numberAt === -1 ? unit.repeat(times) : numbered(head, tail, times)
  const unitLength = unit.length + (numberAt === -1 ? 0 : 4)
  const around = () =>
    itemsIn(sample)
      .filter(([start, end]) => start < at && end > at)
      .map(([start, end]) => ({
        length: (times: number) => end - start + times * unitLength,
        text: (times: number, outer: number) =>
          sample.slice(0, start) +
          `${sample.slice(start, at)}${copies(times)}${sample.slice(at, end)},`.repeat(outer) +
          sample.slice(start),
      }))
  const what = `${JSON.stringify(unit)}${numberAt === -1 ? '' : ', numbered,'} after ${JSON.stringify(sample.slice(Math.max(0, at - 30), at))}`
  const text = (times: number) => sample.slice(0, at) + copies(times) + sample.slice(at)
  return { what, unitLength, text, around }
}

/** In descending order, the worst for a sort. It is built outside the heap, which is for the parser. */
function numbered(head: string, tail: string, times: number): string {
  const out = Buffer.allocUnsafe(times * (Buffer.byteLength(head + tail) + 5))
  let end = 0
  for (let n = times; n > 0; n -= 1) end += out.write(head + n.toString(36) + tail, end)
  return out.toString('utf8', 0, end)
}

function nesting(sample: string, [from, to]: Span, [start, end]: Span): Pump {
  const [open, close] = [sample.slice(from, start), sample.slice(end, to)]
  return {
    what: `${JSON.stringify(open)} … ${JSON.stringify(close)}, nested`,
    unitLength: open.length + close.length,
    text: (times) =>
      sample.slice(0, from) +
      open.repeat(times) +
      sample.slice(start, end) +
      close.repeat(times) +
      sample.slice(to),
    around: () => [],
  }
}

/** What stands between the commas within brackets, inner items first. Samples have no bracket in a string. */
function itemsIn(sample: string): Span[] {
  const items: Span[] = []
  const starts: number[] = []
  for (const { 0: sign, index } of sample.matchAll(/[[\]{},]/g)) {
    const start = '[{'.includes(sign) ? undefined : starts.pop()
    if (start !== undefined && start < index) items.push([start, index])
    if ('[{'.includes(sign) || (sign === ',' && start !== undefined)) starts.push(index + 1)
  }
  return items
}

export function mutated(bytes: Buffer, below: Below): Buffer {
  let result = bytes
  for (let left = 1 + below(3); left > 0; left -= 1) {
    const at = below(result.length + 1)
    const from = below(bytes.length + 1)
    const inserted = pick(
      [
        Buffer.alloc(0),
        Buffer.of(below(256)),
        Buffer.of((result[at] ?? 0) ^ (1 << below(8))),
        Buffer.from(pick(TOKENS, below)),
        bytes.subarray(from, from + below(40)),
      ],
      below,
    )
    const removed = pick([0, 1, 1, below(20), below(result.length + 1)], below)
    result = Buffer.concat([result.subarray(0, at), inserted, result.subarray(at + removed)])
  }
  return result
}
