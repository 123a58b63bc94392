// Zoo: what stands in for the log: checkpoints, snapshots, and the redo from them.

import { core, node, type Plant, raft } from './plant.ts'

const resumed = (plant: Plant): Plant => ({
  ...plant,
  bug: `resume: ${plant.bug}`,
  scenario: 'resumed-snapshot',
})

export const SNAPSHOTS: readonly Plant[] = [
  resumed(
    node(
      'machine/install.ts',
      'the point is saved before its events are durable',
      'await makeDurable()',
      '',
    ),
  ),
  resumed(
    node(
      'machine/replicated-state.ts',
      'the events behind the point stay',
      'await this.#journal.dropAbove(point.reached.totals.position)',
      '',
    ),
  ),
  {
    ...node(
      'machine/replicated-state.ts',
      'what a snapshot left behind stays when the log goes on',
      'await this.#journal.dropAbove(position)',
      'void position',
    ),
    scenario: 'half-a-snapshot',
  },
  raft(
    'redo.ts',
    'redo trusts the applied index of the store instead of the checkpoint',
    'return { checkpoint, entries, commit, lostEnd, rebuilding: false }',
    'return { checkpoint, entries: entries.filter(({ index }) => index > shown.index), commit: shown.index, lostEnd, rebuilding: false }',
  ),
  raft(
    'redo.ts',
    'a log that lost its end is taken as it is',
    'const lostEnd = lacksEntry(loaded, shown)',
    'const lostEnd = false',
  ),
  {
    ...raft(
      'redo.ts',
      'an older, longer tail that came back is not noticed',
      'const lostEnd = lacksEntry(loaded, shown)',
      'const lostEnd = shown.index > lastIndex',
    ),
    scenario: 'overwrite',
  },
  {
    ...raft(
      'checkpoints.ts',
      "a store redone from nothing takes a checkpoint below the log's own",
      'this.#lastBegun = options.lastBeforeStart',
      'this.#lastBegun = 0',
    ),
    scenario: 'checkpoint-in-redo',
  },
  {
    ...core(
      'raft.ts',
      'a checkpoint of what was before a snapshot is recorded behind it',
      'if (message.checkpoint.index > this.#log.base.index)',
      'if (true)',
    ),
    scenario: 'checkpoint-in-between',
  },
  {
    ...core(
      'follower.ts',
      'the next snapshot begins while the record of the last one is on its way',
      'if (this.restoring) return',
      '',
    ),
    scenario: 'renewed-offer',
  },
  node(
    'machine/formats/totals.ts',
    'a checkpoint does not hold the counters',
    'writeUint48(bytes, 7, totals.duplicates)',
    'writeUint48(bytes, 7, 0)',
  ),
  node(
    'machine/replicated-state.ts',
    'a checkpoint is told before the store is flushed',
    'image, this.#pause)\n      await this.#makeDurable()',
    'image, this.#pause)',
  ),
  {
    ...node(
      'machine/replicated-state.ts',
      'a refilled store passes for durable',
      'const durable = !this.#refilling || checkpoint.index === 0',
      'const durable = true',
    ),
    scenario: 'refill',
  },
  node(
    'machine/event-journal.ts',
    'a start that goes on from a checkpoint counts one duplicate more',
    'new EventWriter(this.packs, this.#filter, totals,',
    'new EventWriter(this.packs, this.#filter, { ...totals, duplicates: totals.duplicates + Math.min(totals.position, 1) },',
  ),
  node(
    'machine/replicated-state.ts',
    'a store that does not hold the checkpoint is used all the same',
    'return gotThere &&',
    'return true ||',
  ),
  node(
    'machine/events/install.ts',
    'a snapshot comes into force unverified',
    '!this.#broken &&',
    'true ||',
  ),
  {
    ...node(
      'machine/replicated-state.ts',
      'a start begins without the records of its checkpoint',
      'this.#goTo(start, lines)',
      'this.#goTo(start, [])',
    ),
    scenario: 'locks',
  },
  {
    ...node(
      'machine/replicated-state.ts',
      'a snapshot comes into force without its records',
      'this.#goTo(checkpoint, lines)',
      'this.#goTo(checkpoint, [])',
    ),
    scenario: 'locks',
  },
  {
    ...node(
      'machine/formats/state.ts',
      'a checkpoint does not hold the time that has passed',
      'writeUint48(bytes, 3, records.now.run)',
      'writeUint48(bytes, 3, 0)',
    ),
    scenario: 'locks',
  },
  core(
    'follower.ts',
    'an old snapshot comes into force over a newer log',
    '? replacesLostState : index > this.#log.commit',
    '? replacesLostState : index > 0',
  ),
  {
    ...core(
      'log.ts',
      'a snapshot throws away the log that follows it',
      'const kept = connects ?',
      'const kept = connects && false ?',
    ),
    scenario: 'refill-behind-the-log',
  },
]
