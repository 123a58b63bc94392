// Splits a history into operations on single events, for the checkers that look at each event by
// itself.
//
// A page becomes one `present` for each of its events, because a stored event stays stored. An
// `absent` from a local read is left out, because it says nothing about time. Refused publishes are
// left out, too, because they had no effect. Each earlier try of a call becomes a publish with an
// unknown outcome.

import type {
  Outcome,
  PublishRequest,
  ShownEvent,
} from '../../../../cluster/verify/ledger/history.ts'
import type { History, Operation } from './judge.ts'

export interface Single {
  readonly topic: string
  readonly eventId: string
  readonly call: number
  readonly return: number
  readonly step: SingleStep
}

export type SingleStep =
  | { readonly type: 'accepted'; readonly position: number; readonly hash: string }
  | {
      readonly type: 'duplicate'
      readonly position: number
      readonly hash: string
      readonly conflict: boolean
    }
  | { readonly type: 'unknown'; readonly hash: string }
  | { readonly type: 'present'; readonly position: number; readonly hash: string | null }
  | { readonly type: 'absent' }

export function singles(history: History): Single[] {
  return history.flatMap((operation) => {
    const { request, answer } = operation
    if (request.type === 'publish') return ofPublish(operation, request)
    if (answer.type === 'page') {
      return answer.events.map((event) => single(operation, event, present(event)))
    }
    if (request.type !== 'get') return []
    if (answer.type === 'present') return [single(operation, request, present(answer))]
    if (answer.type === 'absent' && request.consistency === 'linearizable') {
      return [single(operation, request, { type: 'absent' })]
    }
    return []
  })
}

export function groupByEvent(operations: readonly Single[]): Map<string, Single[]> {
  return Map.groupBy(operations, ({ topic, eventId }) => JSON.stringify([topic, eventId]))
}

/**
 * Decides about publishes with an unknown outcome, when it is known what is stored. Some of them
 * have changed nothing and are removed: their event or content is not stored, or another publish of
 * the event was accepted. If only one publish can have stored an event, it becomes `accepted`. It
 * then ends at the latest when the event or a higher position was first shown.
 */
export function settleUnknowns(
  operations: readonly Single[],
  stored: Iterable<ShownEvent>,
): Single[] {
  const shownFirst = firstShown(operations)
  const byEvent = groupByEvent(operations)
  const found = new Map<string, ShownEvent>()
  for (const event of stored) found.set(JSON.stringify([event.topic, event.eventId]), event)
  return [...byEvent].flatMap(([key, group]) => {
    const known = group.filter(({ step }) => step.type !== 'unknown')
    const event = found.get(key)
    if (event === undefined || known.some(({ step }) => step.type === 'accepted')) return known
    const latest = shownFirst(event.position)
    const fitting = group.filter(
      ({ step, call }) =>
        step.type === 'unknown' &&
        (event.hash === null || step.hash === event.hash) &&
        call <= latest,
    )
    const [only] = fitting
    if (fitting.length !== 1 || only?.step.type !== 'unknown') return [...known, ...fitting]
    const { position } = event
    const step = { type: 'accepted', position, hash: only.step.hash } as const
    return [...known, { ...only, return: latest, step }]
  })
}

/**
 * The time when an answer first showed this position or a higher one. Infinity if there is none.
 */
function firstShown(operations: readonly Single[]): (position: number) => number {
  const shown: { readonly position: number; readonly at: number }[] = []
  for (const { step, return: at } of operations) {
    if ('position' in step) shown.push({ position: step.position, at })
  }
  return (position) =>
    shown.reduce(
      (first, one) => (one.position >= position ? Math.min(first, one.at) : first),
      Number.POSITIVE_INFINITY,
    )
}

function ofPublish(operation: Operation, { events }: PublishRequest): Single[] {
  return events.flatMap((event, place) => {
    const unknown = single(operation, event, { type: 'unknown', hash: event.hash }, Infinity)
    const before = (operation.tries ?? 1) > 1 ? [unknown] : []
    const outcome = outcomeAt(operation, place)
    if (outcome.type === 'refused') return before
    if (outcome.type === 'unknown') return [unknown]
    return [...before, single(operation, event, { ...outcome, hash: event.hash })]
  })
}

function outcomeAt({ answer, return: at }: Operation, place: number): Outcome {
  if (at === Infinity) return { type: 'unknown' }
  if (answer.type === 'published') return answer.outcomes[place] ?? { type: 'unknown' }
  return answer.type === 'refused' ? { type: 'refused' } : { type: 'unknown' }
}

function present(shown: { readonly position: number; readonly hash: string | null }): SingleStep {
  return { type: 'present', position: shown.position, hash: shown.hash }
}

function single(
  operation: Operation,
  { topic, eventId }: { readonly topic: string; readonly eventId: string },
  step: SingleStep,
  at = operation.return,
): Single {
  return { topic, eventId, call: operation.call, return: at, step }
}
