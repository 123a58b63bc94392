// Zoo: forgetting events, and deleting their content.
//
// Two bugs need a timing that 500 seeds do not reach, so tests in tests/node/capabilities/events/store/ force it:
// a step of the purge goes on while the store is emptied (purge.test.ts), and a step of a deletion is
// not durable before the next (deletion.slow.test.ts).

import { node, type Plant, raft } from './plant.ts'

const forgetting = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'forgetting',
})

const erasing = (plant: Plant): Plant => ({ ...plant, scenario: 'erased-logs' })

export const RETENTION: readonly Plant[] = [
  erasing(
    node(
      'machine/purge/log-search.ts',
      'the log keeps all but the first forgotten event of a step',
      'events.findLast(isForgotten)',
      'events.find(isForgotten)',
    ),
  ),
  erasing(
    node(
      'machine/purge/log-search.ts',
      'the log keeps an event whose id has expired',
      'return mayHaveExpired(event, searched) || erasedTopics',
      'return erasedTopics',
    ),
  ),
  erasing(
    node(
      'background/log-erasing.ts',
      'a rule erases the recent log, too',
      'else if (await this.#erase(pass))',
      'else if (await this.#erase({ ...pass, found: pass.index }))',
    ),
  ),
  erasing(
    raft(
      'replica.ts',
      'an erasure that the checkpoint does not cover counts as done',
      "this.glance().firstIndex > index ? 'erased' : 'needsCheckpoint'",
      "'erased'",
    ),
  ),
  forgetting(
    'capabilities/retention/votes.ts',
    'one clock decides how old events are',
    'highestFirst[Math.floor(members / 2)]',
    'highestFirst[0]',
  ),
  {
    ...node(
      'capabilities/retention/retention-machine.ts',
      'a cut falls when its rule is removed',
      'this.#erase({ topic, from: 0, to: cut })',
      'this.#erase({ topic, from: 0, to: cut - 1 })',
    ),
    scenario: 'lasting-rules',
  },
  forgetting(
    'machine/events/decide.ts',
    'a node decides by what it has deleted, and not by what the records say',
    'if (this.#forgottenIds.isEmpty) return false',
    'return false',
  ),
  forgetting(
    'machine/event-journal.ts',
    'an id that is deleted stays among the recent ones',
    'batch)\n        this.#writer.forgetRecentIds()',
    'batch)',
  ),
  forgetting(
    'capabilities/queue/local/messages.ts',
    'a message of a forgotten event blocks its key',
    'if (forgotten.length > 0) await',
    'if (forgotten.length < 0) await',
  ),
  forgetting(
    'capabilities/queue/local/messages.ts',
    'a worker gets a forgotten event from the memory of the node',
    'if (version !== this.#cutsVersion) this.#forgetAll()',
    '',
  ),
  forgetting(
    'machine/events/content.ts',
    'a snapshot that is broken off leaves the marks of ids that came again',
    'await store.clear({ gte: returnedKey',
    'void ({ gte: returnedKey',
  ),
  forgetting(
    'util/topic-pattern.ts',
    '* is taken for **',
    'this.#levelsMax = tail === null ? fixed.length : Number.POSITIVE_INFINITY',
    'this.#levelsMax = Number.POSITIVE_INFINITY',
  ),
  {
    ...node(
      'machine/install.ts',
      'it deletes what somebody who reads an older snapshot still needs',
      'offer.index < journal.purge.touchedIndex',
      'false',
    ),
    scenario: 'overtaken-snapshot',
  },
  forgetting(
    'machine/purge/purge.ts',
    'it strips what the last checkpoint does not know to be forgotten',
    "if (state.recorded < this.#plannedIndex) return 'checkpoint'",
    '',
  ),
  forgetting(
    'machine/purge/purge.ts',
    'it notes the place before the stripped values are durable',
    `await this.#makeDurable()
    const batch`,
    'const batch',
  ),
  forgetting(
    'machine/purge/purge.ts',
    'it strips all events that were stored together with a forgotten one',
    "if (position < from || position > to) return 'stays'",
    "return 'stripped'",
  ),
  forgetting(
    'machine/formats/totals.ts',
    'what a stripped value adds to the digest is computed anew',
    'if (value[0] === FORM_OF_STRIPPED) return',
    'if (value[0] === 0) return',
  ),
  forgetting(
    'machine/queries/queries.ts',
    'a page shows events that are forgotten',
    "isForgotten(cursor, position) ? 'go on' :",
    "cursor.isStripped ? 'go on' :",
  ),
  forgetting(
    'group/quorum-clock.ts',
    'a node with a slow clock stamps events by it',
    'offsetMs < -TOLERANCE_MS',
    'false',
  ),
  forgetting(
    'machine/erasures/scope.ts',
    'a rule ignores its exceptions',
    '!this.except.some((one) => one.matches(topic))',
    'true',
  ),
  forgetting(
    'machine/erasures/erasure-log.ts',
    'a start does not load the erasures that are not purged yet',
    'cuts.unpurged = unpurged',
    'cuts.unpurged = new ErasureSet()',
  ),
  forgetting(
    'machine/install.ts',
    'a snapshot does not store its erasures',
    'await this.#erasureLog.install(lines)',
    '',
  ),
  forgetting(
    'machine/purge/purge.ts',
    'an erasure leaves the memory before it is purged',
    'cuts.unpurged.after(this.#progress.erased)',
    'cuts.unpurged.after(this.#erasures.count)',
  ),
  forgetting(
    'machine/formats/event-groups.ts',
    'the purge of a topic begins with a value that ends before its span',
    'if (firsts[i]! + cursor.count > span.from) yield',
    'yield',
  ),
  {
    ...node(
      'capabilities/retention/loan.ts',
      'a full disk takes watermarks beyond its own events',
      'Math.min(item.to, lastPosition)',
      'item.to',
    ),
    scenario: 'forgetting-on-full-disks',
  },
]
