// Zoo: jobs that run later, and what an operator does to them.

import { node, type Plant } from './plant.ts'

const job = (...plant: Parameters<typeof node>): Plant => ({ ...node(...plant), scenario: 'jobs' })

const CURSORS = [
  job(
    'machine/events/decide.ts',
    'an event is deferred below the watermark, where both cursors skip it',
    'if (dueToMs === 0) return command',
    'return command',
  ),
  job(
    'capabilities/queue/local/due-events.ts',
    'a finder claims the watermark from after its read',
    'reached: next ?? upTo',
    'reached: next ?? placeAfter(this.#source.dueToMs)',
  ),
  job(
    'capabilities/queue/local/due-events.ts',
    'a finder reads beyond the watermark',
    'const upTo = placeAfter(this.#source.dueToMs)',
    'const upTo = placeAfter(this.#source.dueToMs + 500)',
  ),
  job(
    'capabilities/queue/replicated/stock.ts',
    'a job that falls due overtakes by its position',
    '{ turn: groups.turnAfter(group, point.frontier) }',
    '{ turn: groups.turnAfter(group, position) }',
  ),
]

const BELOW_THE_FRONTIER = [
  job(
    'capabilities/queue/local/queue-service.ts',
    'an ack takes a scheduled job below the frontier for done',
    'if (scheduled.length === 0) return',
    'return',
  ),
  job(
    'capabilities/queue/replicated/steering.ts',
    'a replay takes a scheduled job below the frontier for done',
    '|| group.has(match[0]) || isAhead(match, group)',
    '|| group.has(match[0]) || match[0] > group.frontier',
  ),
  job(
    'capabilities/queue/local/figures.ts',
    'a due job below the frontier does not count as waiting',
    'unread + ahead.due',
    'unread',
  ),
  job(
    'capabilities/queue/local/backlog.ts',
    'a scheduled job below the frontier counts as forgotten',
    'all.passed - kept - passedDeferred',
    'all.passed - kept',
  ),
  job(
    'capabilities/queue/local/unchecked.ts',
    'the sweep overlooks a message that comes below the frontier',
    ' || (tag?.turn?.[1] ?? 0) > turn',
    '',
  ),
]

const CLOCKS = [
  job(
    'capabilities/queue/local/watermark.ts',
    'jobs fall due by the clock of the leader',
    'backend.majorityMs()',
    'backend.quorumClock.nowMs',
  ),
  job(
    'group/run-times.ts',
    'the clock of the proposer decides that a time is past',
    '{ correctedMs: nowMs, majorityMs }',
    '{ correctedMs: nowMs, nowMs: majorityMs }',
  ),
  job(
    'group/backend.ts',
    'a delay counts from the later of two clocks, while the third is unknown',
    'this.quorumClock.hasMedian ||',
    'true ||',
  ),
]

const INDEX = [
  {
    ...job(
      'machine/events/decide.ts',
      'a snapshot does not rebuild the schedule',
      'take(): void {',
      'take(): void { this.isSnapshot = true',
    ),
    also: {
      file: 'node/machine/events/decide.ts',
      find: 'if (!cursor.isDeferred) return',
      put: 'if (!cursor.isDeferred || this.isSnapshot) return',
    },
  },
  job(
    'machine/purge/purge.ts',
    'the purge leaves an erased job in the schedule',
    'for (const key of unscheduled) batch.del(key)',
    '',
  ),
  job(
    'machine/events/decide.ts',
    'the schedule lacks a key',
    'this.#put(...pair)',
    'if (position % 20 > 0) this.#put(...pair)',
  ),
]

const STEERING = [
  job(
    'capabilities/queue/replicated/stock.ts',
    'events get the keys of an order that the group no longer has',
    'if (order !== keyingOf(group.record)) return',
    '',
  ),
  job(
    'capabilities/queue/local/steering.ts',
    'a redriven message loses its ordering key',
    "keyingOf(group.record) === 'none' ? [] : positions",
    '[]',
  ),
  job(
    'capabilities/queue/replicated/stock.ts',
    'a job that was discarded or run early comes again at its time',
    'if (group.marks.positions.has(position)) continue',
    '',
  ),
  job(
    'capabilities/queue/replicated/groups.ts',
    'a restart loses the marks of discarded jobs',
    'all.mark ?? []',
    '[]',
  ),
  job(
    'capabilities/queue/replicated/steering.ts',
    'a discard takes a message from its worker',
    'if (held.length > 0)',
    'if (false)',
  ),
  job(
    'capabilities/queue/replicated/steering.ts',
    'a discard takes a message in a state that it does not expect',
    'if (states === undefined) return matches',
    'return matches.filter(([at]) => !states || group.messages.get(at)?.state !== "held")',
  ),
  job(
    'capabilities/queue/replicated/groups.ts',
    'a restart makes discarded jobs look as if they had run',
    'all.discards ?? []',
    '[]',
  ),
  job(
    'capabilities/queue/replicated/steering.ts',
    'a discarded job that has run in a replay still looks discarded',
    'groups.setDiscarded(group, fresh.map(positionOf), false)',
    '',
  ),
  job(
    'capabilities/queue/replicated/queue-machine.ts',
    'to put a message off counts as a failure',
    "mode === 'later' ? putOff : failedOnce",
    'failedOnce',
  ),
  job(
    'capabilities/queue/replicated/rate.ts',
    'only the proposer of a take looks for a pause',
    'if (group.paused) return 0',
    '',
  ),
  job(
    'capabilities/queue/replicated/queue-machine.ts',
    'a rate counts takes instead of messages',
    'windowAfter(group.record, op, messages.length)',
    'windowAfter(group.record, op, 1)',
  ),
  job(
    'capabilities/queue/replicated/rate.ts',
    'a take that commits late has already left the window of the rate',
    'Math.max(used, recent)',
    'used',
  ),
  job(
    'capabilities/queue/replicated/steering.ts',
    'the retry of a replay delivers once more',
    'groups.replays.add(group.number, replay.name, fresh.map(positionOf))',
    '',
  ),
  job(
    'capabilities/queue/replicated/queue-machine.ts',
    'a replayed message loses its name when it dies',
    'replay: tagOf(row)?.replay,',
    '',
  ),
]

export const JOBS: readonly Plant[] = [
  ...CURSORS,
  ...BELOW_THE_FRONTIER,
  ...CLOCKS,
  ...INDEX,
  ...STEERING,
]
