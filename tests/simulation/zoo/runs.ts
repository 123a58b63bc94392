// Zoo: runs of ids, the saved filter, and the scheduler.

import { node, type Plant } from './plant.ts'

const hunted =
  (scenario: Plant['scenario']) =>
  (...plant: Parameters<typeof node>): Plant => ({ ...node(...plant), scenario })
const [runs, withoutPower, flood] = [hunted('runs'), hunted('runs-without-power'), hunted('flood')]

export const RUNS: readonly Plant[] = [
  runs(
    'machine/packs/packs.ts',
    'runs: a write has a pack, and plain groups in the place of its pointers',
    'const stored = await packed(groups, this.#zstd)',
    'const stored = new Map([...(await packed(groups, this.#zstd))].filter(([, one]) => isPack(one)))',
  ),
  withoutPower(
    'machine/events/decide.ts',
    'runs: the second part of a request replaces the run of the first',
    'runs.membersOf(run)',
    'new Map()',
  ),
  withoutPower(
    'machine/ids/checked-runs.ts',
    'runs: ids that differ only in their checks are one member',
    ' + numberIn(key, dashAt + 1, key.length, 16)',
    '',
  ),
  withoutPower(
    'machine/ids/checked-runs.ts',
    'runs: an extent with checks goes on across other events',
    ' || position !== extent.position + count',
    '',
  ),
  withoutPower(
    'machine/events/decide.ts',
    'runs: a new run with checks stays out of the filter',
    ' && members.values().some((position) => position < first)',
    '',
  ),
  runs(
    'machine/events/decide.ts',
    'runs: a duplicate of a short tombstone is a conflict',
    'same < SHORT_FINGERPRINT_BYTES ||',
    'true ||',
  ),
  runs(
    'machine/formats/stripped.ts',
    'runs: the tombstone of any id is short',
    'shortens && hasIdOfLine(cursor)',
    'shortens',
  ),
  withoutPower(
    'machine/ids/runs.ts',
    'runs: an extent goes on across the events of another request',
    ' && last.position + last.count === position',
    '',
  ),
  withoutPower(
    'machine/ids/runs.ts',
    'runs: a suffix with a leading zero counts as its number',
    'if (key[digitsAt] === ZERO && digitsAt + 1 < length) return length',
    '',
  ),
  withoutPower(
    'machine/ids/stored-ids.ts',
    'runs: a redo reads the event of a member that a power cut has taken',
    'position !== undefined && position <= last',
    'position !== undefined',
  ),
  runs(
    'machine/ids/stored-ids.ts',
    'runs: one expired id takes its whole run along',
    'left.size === 0 ? null : runs.encode(run, left)',
    'null',
  ),
  runs(
    'machine/ids/stored-ids.ts',
    'runs: an expired member hides the id that has returned',
    'if (own === undefined) return value',
    'if (position > 0) return value',
  ),
  runs(
    'machine/event-journal.ts',
    'runs: a remembered run brings back the members that the purge has deleted',
    'this.sweep.noteDeleted(keys, batch)\n        this.#writer.forgetRecentIds()',
    '',
  ),
  withoutPower(
    'machine/ids/saved-filter.ts',
    'runs: a saved filter lacks the ids that came after it',
    'batch.put(Buffer.concat([journalKey(position), positionValue(crc32(value))]), value)',
    '',
  ),
  flood(
    'group/throttle.ts',
    'backlog: only the node that is behind slows its publishers down',
    'highest = Math.max(highest, pressure)',
    'void pressure',
  ),
  flood(
    'background/scheduler.ts',
    'backlog: all growth counts as inherited',
    'backlog - slot.backlog > slow',
    'backlog > slot.backlog',
  ),
]
