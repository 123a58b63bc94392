// The records of retention and the erasures with which a restored cluster begins.
//
// An older backup still has what was forgotten after it, so it takes over the cuts and erasures of the
// newest one. The votes go: the nodes that cast them may not exist any more, or their names are now those
// of others.

import { EVENT } from '../../legacy/erasure-records.ts'
import { ERASURE_LOG_FORMAT } from '../../legacy/log-formats.ts'
import {
  type Erasure,
  erasureIn,
  isErasureLine,
  lineOf,
  NO_ERASURES,
  TOTALS_KEY,
  withLine,
} from '../../machine/erasures/erasure.ts'
import { hasExceptions } from '../../machine/erasures/scope.ts'
import { SPARED_JOBS_LOG_FORMAT } from '../../machine/formats/log-format.ts'
import { PART } from './partial-cuts.ts'
import { ELECTORATE, type TopicRecord } from './retention-machine.ts'

export interface RestoredRetention {
  /** Of all capabilities. */
  readonly records: readonly string[]
  readonly erasures: readonly string[]
  /** The oldest log format that understands them. */
  readonly format: number
}

export interface Restoring {
  /** All records and erasures of the backup, as they are stored. */
  readonly lines: readonly string[]
  /** Those of the newest backup, or none. */
  readonly later: readonly string[]
  readonly position: number
  /** So that a rule does not forget again what the operator came for. */
  readonly pausesRules: boolean
}

const HEAD = '["retention",'

export function restoredRetention(restoring: Restoring): RestoredRetention {
  const { lines, pausesRules } = restoring
  const erasures = erasuresOf(restoring)
  const records = lines.filter((line) => !line.startsWith(HEAD) && !isErasureLine(line))
  const add = (key: string, record: unknown) =>
    records.push(JSON.stringify(['retention', key, null, record]))
  let format = erasures.length > 0 ? ERASURE_LOG_FORMAT : 0
  if (erasures.length > 0) add(TOTALS_KEY, erasures.reduce(withLine, NO_ERASURES))
  for (const [key, record] of cutsOf(restoring)) {
    if (hasExceptions(key)) format = Math.max(format, ERASURE_LOG_FORMAT)
    if (key.startsWith(PART)) format = SPARED_JOBS_LOG_FORMAT
    if (typeof record === 'number' || record.rule === undefined) {
      add(key, record)
      continue
    }
    const { idVotes: _ids, ageVotes: _ages, waiting: _waiting, ...rule } = record.rule
    add(key, { ...record, rule: { ...rule, votes: {}, ...(pausesRules && { paused: true }) } })
    if (pausesRules) format = Math.max(format, ERASURE_LOG_FORMAT)
  }
  return { records, erasures, format }
}

function cutsOf({ lines, later, position }: Restoring): Map<string, TopicRecord | number> {
  const records = new Map(cutsIn(lines))
  for (const [key, record] of cutsIn(later)) {
    const before = records.get(key)
    // The new cluster gives the positions after the backup to other events.
    if (typeof record === 'number') {
      if (Number(key.slice(EVENT.length)) <= position) records.set(key, before ?? record)
    } else {
      const rest = typeof before === 'object' ? before : { cut: 0 }
      const cut = Math.max(rest.cut, Math.min(record.cut, position))
      const idsCut = Math.max(rest.idsCut ?? 0, Math.min(record.idsCut ?? 0, position))
      if (cut > 0) records.set(key, { ...rest, cut, ...(idsCut > 0 && { idsCut }) })
    }
  }
  return records
}

function cutsIn(lines: readonly string[]): [string, TopicRecord | number][] {
  return lines.flatMap((line) => {
    if (!line.startsWith(HEAD)) return []
    const [, key, , record] = JSON.parse(line)
    return key === TOTALS_KEY || key === ELECTORATE ? [] : [[key, record]]
  })
}

/** The erasures of a backup are the first ones of every later backup. */
function erasuresOf({ lines, later, position }: Restoring): string[] {
  const erasures = lines.filter(isErasureLine)
  for (const line of later.filter(isErasureLine).slice(erasures.length)) {
    const part = upTo(position, erasureIn(line).erasure)
    if (part !== null) erasures.push(lineOf(erasures.length + 1, part))
  }
  return erasures
}

function upTo(position: number, erasure: Erasure): Erasure | null {
  if ('topic' in erasure) {
    return erasure.from < position ? { ...erasure, to: Math.min(erasure.to, position) } : null
  }
  const events = erasure.events.filter(([at]) => at <= position)
  return events.length > 0 ? { events } : null
}
