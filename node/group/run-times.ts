// Settles the `run_at` of events before they are proposed, because apply reads no clock (raft/README.md, rule 2).
// It refuses a new event that could not run at its time. A duplicate passes: its first copy has decided.

import { SekaliError } from '../../client/errors.ts'
import { RetentionMachine } from '../capabilities/retention/index.ts'
import type { Backend } from '../front/api.ts'
import { waitForEarlierWrites } from '../front/http/wait.ts'
import { invalidEvent } from '../front/ingest/faults.ts'
import {
  type EncodedEvents,
  EVENT_HEAD_BYTES,
  EventCursor,
  IS_DEFERRED,
  IS_DELAY,
  KEY_SPACE_AT,
} from '../machine/formats/command.ts'
import { writeUint48 } from '../util/numbers.ts'
import type { QuorumClock } from './quorum-clock.ts'

/** Nodes know each other's clocks only so well. */
const SET_BACK_MS_MIN = 2_000

interface Deferred {
  readonly index: number
  readonly start: number
  readonly field: 'run_at' | 'delay_sec'
}

export function hasDelay({ bytes, count }: EncodedEvents): boolean {
  for (const cursor = new EventCursor(bytes, 0, count); cursor.next();)
    if (bytes[cursor.start + KEY_SPACE_AT]! & IS_DELAY) return true
  return false
}

export function clocksDisagree(): SekaliError {
  const detail =
    'delay_sec cannot be turned into a time, because of clock skew or because too few nodes have reported their clocks; nothing is stored. Retry, or use run_at'
  return new SekaliError('no_leader', detail)
}

/** Changes the bytes of the batch. */
export async function stampRunTimes(
  { bytes, count }: EncodedEvents,
  backend: Backend,
  { correctedMs: nowMs, majorityMs }: QuorumClock,
  deadlineMs: number,
): Promise<void> {
  const cursor = new EventCursor(bytes, 0, count)
  const deferred: Deferred[] = []
  while (cursor.next()) {
    const { start, seen, runAtMs: givenMs } = cursor
    if (givenMs === null) continue
    const isDelay = (bytes[start + KEY_SPACE_AT]! & IS_DELAY) !== 0
    bytes[start + KEY_SPACE_AT]! &= ~IS_DELAY
    if (isDelay) writeUint48(bytes, start + EVENT_HEAD_BYTES, nowMs + givenMs)
    if (givenMs <= (isDelay ? 0 : majorityMs)) continue
    bytes[start + KEY_SPACE_AT]! |= IS_DEFERRED
    deferred.push({ index: seen - 1, start, field: isDelay ? 'delay_sec' : 'run_at' })
  }

  const findFaults = () => {
    const faultOf = judgeAt(nowMs, backend)
    return deferred.flatMap(({ index, start, field }) => {
      cursor.goTo(index, start)
      const topic = cursor.text(cursor.topicAt, cursor.eventIdAt)
      const fault = faultOf(topic, cursor.runAtMs!)
      if (fault === null) return []
      return {
        topic,
        event_id: cursor.text(cursor.eventIdAt, cursor.sourceAt),
        index,
        field,
        fault,
      }
    })
  }
  if (findFaults().length === 0) return
  // The first copy, or a change of the rule, may not have reached this node yet.
  await waitForEarlierWrites(backend, deadlineMs)
  const faults = findFaults()
  const refused = faults[(await backend.events.positionsOf(faults)).indexOf(null)]
  if (refused !== undefined) throw invalidEvent(refused.index, refused.field, refused.fault)
}

function judgeAt(
  nowMs: number,
  backend: Backend,
): (topic: string, runAtMs: number) => string | null {
  const { dueToMs } = backend.events
  const wereSetBack = dueToMs > Math.max(nowMs, backend.majorityMs()) + SET_BACK_MS_MIN
  const rules = backend
    .machine(RetentionMachine)
    .rules.filter(({ maxAgeSec, paused }) => maxAgeSec !== undefined && !paused)
  rules.sort((one, other) => one.maxAgeSec! - other.maxAgeSec!)
  const strictest = new Map<string, (typeof rules)[number] | undefined>()
  return (topic, runAtMs) => {
    if (wereSetBack && runAtMs <= dueToMs)
      return `would run at once: the clocks were set back after all jobs up to ${new Date(dueToMs).toISOString()} had fallen due`
    // Even a rule that spares this job would have to keep all later events of its topics until then.
    if (!strictest.has(topic))
      strictest.set(
        topic,
        rules.find(({ scope }) => scope.matches(topic)),
      )
    const rule = strictest.get(topic)
    if (rule === undefined || runAtMs < nowMs + 1_000 * rule.maxAgeSec!) return null
    return `is too late: the retention rule for ${rule.topic} keeps events for only ${rule.maxAgeSec} seconds`
  }
}
