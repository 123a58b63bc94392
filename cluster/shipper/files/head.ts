// The first lines of a log file. They identify it when it has been copied or compressed.

import { crc32 } from 'node:zlib'
import type { RawLine } from '../../commands/input/lines.ts'
import { LineCursor, type LogFile } from './log-file.ts'

export const HEAD_LINES_MAX = 100

export interface Head {
  readonly first: RawLine
  /** Of each line. */
  readonly checksums: readonly number[]
  /** False while the first line has no newline. */
  readonly isWhole: boolean
  /** The index of the first line with a time of day, or -1. */
  readonly timeAt: number
  /** So many lines have two different times or a burst, which no other run would write; one may be in a banner. */
  readonly uniqueLines: number
  readonly isBinary: boolean
}

const TIME = /\d:\d\d:\d\d(?:[.,]\d{1,9})?|\b1[6-9]\d{8,17}/
/** Without one, a time may be that since the start of a job. */
const DATE = /20\d\d|\d\d[-/]\d\d|[A-Z][a-z]{2} [ \d]\d |^[IWEF]\d{4} |\b1[6-9]\d{8}/
/** No banner has its time in so many lines. */
const BURST_LINES = 20
/** Records of fixed size, as in wtmp, have zeros between their texts. */
const ZERO_RUNS_MAX = 3

/** Null for a file without text. */
export async function headOf(file: LogFile): Promise<Head | null> {
  const cursor = new LineCursor(file)
  const checksums: number[] = []
  let [first, timeAt]: [RawLine | undefined, number] = [undefined, -1]
  let [firstTime, uniqueLines]: [string | undefined, number] = [undefined, Number.POSITIVE_INFINITY]
  let equalTimes = 0
  while (checksums.length < HEAD_LINES_MAX) {
    const lines = await cursor.nextLines()
    if (lines.length === 0) break
    first ??= lines[0]
    for (const { bytes } of lines.slice(0, HEAD_LINES_MAX - checksums.length)) {
      const text = checksums.length < uniqueLines ? bytes.toString('latin1') : ''
      const time = DATE.test(text) ? TIME.exec(text)?.[0] : undefined
      if (time !== undefined && timeAt === -1) [firstTime, timeAt] = [time, checksums.length]
      if (time !== undefined && (time !== firstTime || ++equalTimes === BURST_LINES))
        uniqueLines = checksums.length + 1
      checksums.push(crc32(bytes))
    }
  }
  const [isWhole, last] = [first !== undefined, cursor.end()]
  first ??= last ?? undefined
  if (first === undefined) return null
  const isBinary = first.bytes.toString('latin1', 0, 4_096).split(/\0+/).length > ZERO_RUNS_MAX + 1
  return {
    first,
    checksums: isWhole ? checksums : [crc32(first.bytes)],
    isWhole,
    timeAt,
    uniqueLines,
    isBinary,
  }
}
