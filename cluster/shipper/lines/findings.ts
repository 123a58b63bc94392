// What `--parse` has recognised in all files of a command, to tell the user at the end.

import { grouped } from '../../commands/common/format.ts'

/** The counts are of lines, except for the bytes that were read from files. */
export class Findings {
  bytes = 0
  lines = 0
  times = 0
  levels = 0
  fields = 0
  continuing = 0
  /** The node has refused them with their fields, and taken them without. */
  bare = 0
  /** They were left out, because the event that they continue is forgotten. */
  forgotten = 0

  summary(isParsed: boolean): string[] {
    const { lines, times, levels, fields, continuing, bare, forgotten } = this
    const [time, level, field, rest] = [times, levels, fields, continuing].map(grouped)
    return [
      isParsed &&
        `of ${grouped(lines)} lines, ${time} have a time, ${level} have a level, ${field} have fields, and ${rest} continue a multi-line record`,
      bare > 0 &&
        `${grouped(bare)} lines are stored without their fields, because these would make the event invalid`,
      forgotten > 0 &&
        `${grouped(forgotten)} lines belong to multi-line records that were deleted, so they count as forgotten too`,
    ].filter((note) => note !== false)
  }
}
