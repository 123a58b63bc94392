// Turns cells into pages and filters, within a share of the size of their events. Random bytes would be stored
// a second time, so beyond that share the largest pages become blind, and the largest sets of tokens are left out.

import { isEcho } from '../search/echo.ts'
import { addPathTokens } from '../search/path-tokens.ts'
import { type ByKind, Tokenizer, type TokenKind } from '../search/tokens.ts'
import type { Cells } from './cells.ts'
import { encodeDirectory, IS_BLIND, IS_UNINDEXED, type PageEntry } from './directory.ts'
import { Writer } from './frames.ts'
import { FIRST_PAGE_PART, type Head } from './head.ts'
import { bytesOf, type LaidOut, pagesOf } from './layout.ts'
import { dictionaryFrame, entriesFrame } from './page.ts'
import { partitionsOf, TOKEN_BYTES, TokenSet } from './token-filter.ts'

const SHARE_MAX = { dictionaries: 0.15, tokens: 0.05, bytesMin: 4_096 }
/** Of one page. No language has more trigrams. */
const TOKENS_MAX = { words: 32_768, ids: 131_072, paths: 131_072 }
/** Beyond their share. Ids are what people search for over all time, and a UUID takes about 14. */
const ID_BYTES_PER_EVENT = 96

interface Events {
  readonly count: number
  readonly bytes: number
  /** By row, the bit of its level. */
  readonly levels: readonly number[]
}

interface Draft extends LaidOut {
  readonly part: number
  dictionary: Uint8Array | null
  words: Int32Array | null
  ids: Int32Array | null
  paths: Int32Array | null
}

/** Kept for all segments: for their memory, and so that V8 keeps the code that it has optimized for them. */
let sets: ByKind<TokenSet> | undefined
let keptTokenizer: Tokenizer | undefined

export function encodeColumns(
  cells: Cells,
  events: Events,
): Pick<Head, 'filters'> & { directory: Uint8Array; parts: Uint8Array[] } {
  const writer = new Writer()
  const drafts = draftsOf(cells, writer)
  const roomFor = (share: number): number => Math.max(SHARE_MAX.bytesMin, share * events.bytes)
  // Rights and retention need each row's topic.
  const dispensable = drafts.filter(({ column }) => cells.columns[column]!.kind !== 'topic')
  trim(dispensable, 'dictionary', roomFor(SHARE_MAX.dictionaries))
  trim(drafts, 'words', roomFor(SHARE_MAX.tokens) / TOKEN_BYTES)
  trim(drafts, 'ids', (roomFor(SHARE_MAX.tokens) + events.count * ID_BYTES_PER_EVENT) / TOKEN_BYTES)

  const parts: Uint8Array[] = drafts.map(({ entries, dictionary }) =>
    dictionary === null
      ? entriesFrame(writer, { ...entries, values: 1 })
      : Buffer.concat([entriesFrame(writer, entries), dictionary]),
  )
  const pages = drafts.map(
    (page, place): PageEntry => ({
      column: cells.columns[page.column]!,
      flags: flagsOf(page),
      levels: levelsIn(page.entries.rows, events),
      storedBytes: parts[place]!.length,
      valueBytes: page.dictionary ? bytesOf(cells, page.values) : 0,
      values: page.dictionary ? page.values.length : 0,
    }),
  )
  const addFilter = (kind: TokenKind): [number, number] => {
    const indexed = drafts.filter((page) => page[kind] !== null)
    const partitions = partitionsOf(new Map(indexed.map((page) => [page.part, page[kind]!])))
    return [FIRST_PAGE_PART + parts.push(...partitions) - partitions.length, partitions.length]
  }
  const filters = { words: addFilter('words'), ids: addFilter('ids'), paths: addFilter('paths') }
  return { parts, directory: encodeDirectory(pages), filters }
}

function levelsIn(rows: Uint16Array, { levels }: Events): number {
  let all = 0
  for (let entry = 0; entry < rows.length; entry++) all |= levels[rows[entry]!]!
  return all
}

function draftsOf(cells: Cells, writer: Writer): Draft[] {
  sets ??= {
    words: new TokenSet(TOKENS_MAX.words),
    ids: new TokenSet(TOKENS_MAX.ids),
    paths: new TokenSet(TOKENS_MAX.paths),
  }
  const { words, ids, paths } = sets
  const { bytes, starts, columns } = cells
  keptTokenizer ??= new Tokenizer(sets)
  const tokenizer = keptTokenizer
  const isBlind = (column: number): boolean =>
    ['id', 'opaque'].includes(columns[column]!.kind) || isEcho(columns[column]!)
  return pagesOf(cells, isBlind).map((page, place) => {
    const isOpaque = columns[page.column]!.kind === 'opaque'
    for (const value of page.values) {
      if (isOpaque) addPathTokens(bytes, starts[value]!, starts[value + 1]!, paths)
      if (!words.isOverfull || !ids.isOverfull)
        tokenizer.add(bytes, starts[value]!, starts[value + 1]!)
    }
    const tokens = { words: words.take(), ids: ids.take(), paths: paths.take() }
    // The store has an exact index of the ids of events.
    if (columns[page.column]!.kind === 'id') tokens.ids = null
    const dictionary = isBlind(page.column) ? null : dictionaryFrame(writer, cells, page.values)
    return { ...page, ...tokens, part: FIRST_PAGE_PART + place, dictionary }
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

const flagsOf = ({ dictionary, words, ids, paths }: Draft): number =>
  (dictionary ? 0 : IS_BLIND) |
  (words ? 0 : IS_UNINDEXED.words) |
  (ids ? 0 : IS_UNINDEXED.ids) |
  (paths ? 0 : IS_UNINDEXED.paths)
