// What a client may erase, and which rules it may change, if its right `forget` has patterns. As with
// the other rights, one of those must include all of a topic or pattern.

import type { ForgetRequest } from '../../../client/contract/api/retention.ts'
import type { Caller } from '../../front/access/caller.ts'
import type { Backend } from '../../front/api.ts'
import type { ChangeRule } from './ops.ts'
import type { RetentionMachine } from './retention-machine.ts'

type Id = NonNullable<ForgetRequest['ids']>[number]

/** The id of a CloudEvent names no topic, so the check has to wait for the lookup. */
export type IdToErase = Id & { readonly mayErase?: (topic: string) => boolean }

/** Undefined if the right covers all topics. */
export function patternsToForget(caller: Caller): readonly string[] | undefined {
  return caller.may('forget', '**') ? undefined : caller.patternsOf('forget')
}

/** Refuses the whole request if an id names a topic outside the right, whether or not it has an event. */
export function needToErase(caller: Caller, ids: readonly Id[]): IdToErase[] {
  const isNarrow = patternsToForget(caller) !== undefined
  const mayErase = (topic: string): boolean => caller.may('forget', topic)
  return ids.map((id, index) => {
    if ('topic' in id) caller.need('forget', id.topic, 'topic', index)
    return 'source' in id && isNarrow ? { ...id, mayErase } : id
  })
}

/** A CloudEvent outside the right counts as never accepted: a refusal would tell that it exists. */
export async function positionsToErase(
  events: Pick<Backend['events'], 'positionsOf' | 'topicsAt'>,
  ids: readonly IdToErase[],
): Promise<readonly (number | null)[]> {
  const found = await events.positionsOf(ids)
  const unchecked = found.flatMap((position, place) => (ids[place]!.mayErase && position) ?? [])
  if (unchecked.length === 0) return found
  const topics = await events.topicsAt(unchecked)
  return found.map((position, place) => {
    const { mayErase } = ids[place]!
    if (position === null || mayErase === undefined) return position
    const topic = topics.get(position)
    return topic !== undefined && mayErase(topic) ? position : null
  })
}

export function needToChange(caller: Caller, change: ChangeRule, machine: RetentionMachine): void {
  const { topic, remove } = change
  // Older releases have stored rules for topics of other shards, which need() would refuse.
  const removesStored = remove === true && machine.ruleFor(topic) !== null
  if (!(removesStored && caller.may('forget', topic))) caller.need('forget', topic, 'topic')
}
