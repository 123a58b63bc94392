// Sends a call about a topic or pattern to each shard that can have it.

import { SekaliError } from '../../errors.ts'
import type { Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type { InShard } from './queue-types.ts'

export interface Home extends InShard {
  readonly connection: Connection
}

/** It repeats the call if the topic has moved to another shard. */
export type AtHomes = <Result>(
  topic: string,
  span: Span,
  call: (homes: readonly Home[]) => Promise<Result>,
) => Promise<Result>

const IN_OTHERS = 'the call has succeeded in others'

/** A group over a pattern may exist in only some shards. A shard that fails holds up no other. */
export async function inEach<Result>(
  homes: readonly Home[],
  call: (home: Home) => Promise<Result>,
  ofOthers = IN_OTHERS,
  noted = withNote,
): Promise<Result[]> {
  const settled = await Promise.allSettled(homes.map(call))
  const results = settled.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
  for (const [place, one] of settled.entries()) {
    if (one.status === 'fulfilled' || isMissingGroup(one.reason)) continue
    if (results.length === 0) throw one.reason
    throw noted(one.reason, `in shard ${homes[place]!.shard}; ${ofOthers}`)
  }
  if (results.length === 0) throw (settled[0] as PromiseRejectedResult).reason
  return results
}

export function changeInEach<Result>(
  homes: readonly Home[],
  call: (home: Home) => Promise<Result>,
): Promise<Result[]> {
  return inEach(homes, call, IN_OTHERS, inPart)
}

export function inShard<Item>(item: Item, { shard }: Home): Item & InShard {
  return { ...item, ...(shard !== undefined && { shard }) }
}

export function isMissingGroup(error: unknown): boolean {
  return error instanceof SekaliError && error.code === 'group_not_found'
}

/** For a call that has had a part of its effect. Any other retryable error would say that it had none. */
export function inPart(cause: unknown, note: string): unknown {
  if (!(cause instanceof SekaliError && cause.retryable)) return withNote(cause, note)
  return new SekaliError('outcome_unknown', `${cause.message} (${note})`, {}, { cause })
}

function withNote(cause: unknown, note: string): unknown {
  if (!(cause instanceof SekaliError)) return cause
  return new SekaliError(cause.code, `${cause.message} (${note})`, cause.facts, { cause })
}
