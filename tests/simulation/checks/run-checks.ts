// A store's ids as a node without runs would have them. No member of a run outlives its event.

import { isRun } from '../../../node/leveldb/key-kinds.ts'
import { FORMAT_WITH_RUNS, FORMAT_WITH_SCHEDULE } from '../../../node/leveldb/marks.ts'
import { openCommand } from '../../../node/machine/formats/command.ts'
import { dedupValueOf, entryPosition, positionsIn } from '../../../node/machine/formats/keys.ts'
import { checkedMembersIn, isCheckedRun } from '../../../node/machine/ids/checked-runs.ts'
import { membersIn } from '../../../node/machine/ids/runs.ts'
import { broken } from './broken.ts'

const idOf = (run, member) => run + `${member}`.padStart(run.endsWith('-') ? 1 : 3, '0')

function checkedIdOf(run, member) {
  const number = 64 * (run.charCodeAt(run.length - 1) - 128) + Math.floor(member / 2 ** 32)
  return `${run.slice(0, -1)}${number}-${(member >>> 0).toString(16).padStart(8, '0')}`
}

export function withoutRuns(id: string, content: Map<string, Uint8Array>): Map<string, Uint8Array> {
  const values = new Map<number, Uint8Array>()
  const runs = [...content].filter(([key]) => isRun(Buffer.from(key, 'latin1')))
  if (runs.length === 0) return content
  if ((content.get('mformat')?.[0] ?? 0) < FORMAT_WITH_RUNS)
    broken('I12', `an older release would open the runs of ${id}`)
  for (const [key, value] of content) {
    if (key[0] !== 'e') continue
    const before = entryPosition(Buffer.from(key, 'latin1')) - 1
    for (const cursor = openCommand(value); cursor.next();)
      values.set(before + cursor.seen, dedupValueOf(before + cursor.seen, cursor))
  }
  for (const [run, extents] of runs) {
    content.delete(run)
    const isChecked = isCheckedRun(Buffer.from(run, 'latin1'))
    if (isChecked && content.get('mformat')[0] < FORMAT_WITH_SCHEDULE)
      broken('I12', `an older release would open the checked runs of ${id}`)
    for (const [member, position] of (isChecked ? checkedMembersIn : membersIn)(extents)) {
      const key = `d\0${(isChecked ? checkedIdOf : idOf)(run.slice(2), member)}`
      const own = content.get(key) ?? new Uint8Array(0)
      const value = values.get(position)
      if (value === undefined) broken('retention', `${id} keeps the id of ${position} in a run`)
      if (![...positionsIn(own)].includes(position)) content.set(key, Buffer.concat([own, value]))
    }
  }
  return content
}
