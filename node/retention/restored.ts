// The records of retention with which a restored cluster begins.
//
// An older backup still has what was forgotten after it, so it takes over the cuts of the newest one.
// The votes go: the nodes that cast them may not exist any more, or their names are now those of others.

import { EVENT, type RetentionRecord } from './retention-machine.ts'

/**
 * `lines`: all records of the backup at `position`, as they are stored. `later`: those of the newest
 * backup, or none.
 */
export function restoredRetention(
  lines: readonly string[],
  later: readonly string[],
  position: number,
): readonly string[] {
  const records = new Map(recordsIn(lines))
  for (const [key, record] of recordsIn(later)) {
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
  const others = lines.filter((line) => !line.startsWith(HEAD))
  const ours = Array.from(
    records,
    ([key, record]) =>
      `${HEAD}${JSON.stringify(key)},null,${JSON.stringify(withoutVotes(record))}]`,
  )
  return [...others, ...ours]
}

function withoutVotes(record: RetentionRecord): RetentionRecord {
  if (typeof record === 'number' || record.rule === undefined) return record
  const { idVotes: _, ...rule } = record.rule
  return { ...record, rule: { ...rule, votes: {} } }
}

function recordsIn(lines: readonly string[]): [string, RetentionRecord][] {
  return lines
    .filter((line) => line.startsWith(HEAD))
    .map((line) => {
      const [, key, , record] = JSON.parse(line)
      return [key, record]
    })
}

const HEAD = '["retention",'
