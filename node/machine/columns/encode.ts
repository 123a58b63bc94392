// Turns cells into pages and filters, within a share of the size of their events. Random bytes would be stored
// a second time, so beyond that share the largest pages become blind, and the largest sets of tokens are left out.

import { type ByKind, TOKEN_KINDS, Tokenizer } from '../search/tokens.ts'
import type { Cells } from './cells.ts'
import { Writer } from './frames.ts'
import { type Head, IS_BLIND, IS_UNINDEXED, TIMES_PART } from './head.ts'
import { type LaidOut, pagesOf } from './layout.ts'
import { dictionaryFrame, entriesFrame } from './page.ts'
import { partitionsOf, TOKEN_BYTES, TokenSet } from './token-filter.ts'

const SHARE_MAX = { dictionaries: 0.15, tokens: 0.05, bytesMin: 4_096 }
/** Of one page. No language has more trigrams. */
const TOKENS_MAX = { words: 32_768, ids: 131_072 }
const FIRST_PART = TIMES_PART + 1

interface Draft extends LaidOut {
  readonly part: number
  dictionary: Uint8Array | null
  words: Int32Array | null
  ids: Int32Array | null
}

let sets: ByKind<TokenSet> | undefined

export function encodeColumns(
  cells: Cells,
  eventBytes: number,
): Pick<Head, 'columns' | 'filters'> & { parts: Uint8Array[] } {
  const writer = new Writer()
  const drafts = draftsOf(cells, writer)
  const roomFor = (share: number): number => Math.max(SHARE_MAX.bytesMin, share * eventBytes)
  // Rights and retention need each row's topic.
  const dispensable = drafts.filter(({ column }) => cells.columns[column]!.kind !== 'topic')
  trim(dispensable, 'dictionary', roomFor(SHARE_MAX.dictionaries))
  for (const kind of TOKEN_KINDS) trim(drafts, kind, roomFor(SHARE_MAX.tokens) / TOKEN_BYTES)

  const parts: Uint8Array[] = drafts.map(({ entries, dictionary }) =>
    dictionary === null
      ? entriesFrame(writer, { ...entries, values: 1 })
      : Buffer.concat([entriesFrame(writer, entries), dictionary]),
  )
  const columns = [...byColumn(drafts)].map(([column, own]) => ({
    ...cells.columns[column]!,
    pages: own.map(
      (page) => [page.part, parts[page.part - FIRST_PART]!.length, flagsOf(page)] as const,
    ),
  }))
  const addFilter = (kind: 'words' | 'ids'): [number, number] => {
    const indexed = drafts.filter((page) => page[kind] !== null)
    const partitions = partitionsOf(new Map(indexed.map((page) => [page.part, page[kind]!])))
    return [FIRST_PART + parts.push(...partitions) - partitions.length, partitions.length]
  }
  return { parts, columns, filters: { words: addFilter('words'), ids: addFilter('ids') } }
}

function draftsOf(cells: Cells, writer: Writer): Draft[] {
  sets ??= { words: new TokenSet(TOKENS_MAX.words), ids: new TokenSet(TOKENS_MAX.ids) }
  const [{ words, ids }, { bytes, starts, columns }] = [sets, cells]
  const tokenizer = new Tokenizer(sets)
  const isBlind = (column: number): boolean => ['id', 'opaque'].includes(columns[column]!.kind)
  return pagesOf(cells, isBlind).map((page, place) => {
    for (const value of page.values) {
      if (!words.isOverfull || !ids.isOverfull)
        tokenizer.add(bytes, starts[value]!, starts[value + 1]!)
    }
    const tokens = { words: words.take(), ids: ids.take() }
    // The store has an exact index of the ids of events.
    if (columns[page.column]!.kind === 'id') tokens.ids = null
    const dictionary = isBlind(page.column) ? null : dictionaryFrame(writer, cells, page.values)
    return { ...page, ...tokens, part: FIRST_PART + place, dictionary }
  })
}

/** Drops that member from whole columns, the largest first, until the sum of its lengths fits. */
function trim(
  drafts: readonly Draft[],
  member: 'dictionary' | 'words' | 'ids',
  room: number,
): void {
  const lengthOf = (pages: readonly Draft[]): number =>
    pages.reduce((sum, page) => sum + (page[member]?.length ?? 0), 0)
  let left = room
  for (const pages of [...byColumn(drafts).values()].sort((a, b) => lengthOf(a) - lengthOf(b))) {
    left -= lengthOf(pages)
    if (left < 0) for (const page of pages) page[member] = null
  }
}

const byColumn = (drafts: readonly Draft[]): Map<number, Draft[]> =>
  Map.groupBy(drafts, ({ column }) => column)

const flagsOf = ({ dictionary, words, ids }: Draft): number =>
  (dictionary ? 0 : IS_BLIND) | (words ? 0 : IS_UNINDEXED.words) | (ids ? 0 : IS_UNINDEXED.ids)
