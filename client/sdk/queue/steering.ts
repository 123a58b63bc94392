// Sends a discard, a redrive or a replay for the messages that a program has named.

import { TAKE_MAX } from '../../contract/api/queue.ts'
import { messagesAnswerSchema } from '../../contract/api/queue-states.ts'
import { isPattern } from '../../contract/api/topic.ts'
import { SekaliError } from '../../errors.ts'
import type { Schema } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import { Tries } from '../call/tries.ts'
import type { GroupNames } from '../work/set-up.ts'
import { changeInEach, type Home, inPart } from './homes.ts'
import type { DiscardOptions, Steered, WhichMessages } from './queue-types.ts'

export interface Steering {
  readonly action: 'discard' | 'redrive' | 'replay'
  readonly fields?: object
  /** Reads what has changed from a response. */
  readonly counted: Schema<{ readonly count: number; readonly stoppedEarly?: true | undefined }>
}

/** An `id` or a `source` that is undefined by mistake must not come to mean all messages. */
export function checkWhich({ action }: Steering, group: GroupNames, which: WhichMessages): void {
  const { id, topic, positions, shard, source }: DiscardOptions = Object.fromEntries(
    Object.entries(which).filter(([, value]) => value !== null),
  )
  const isDiscard = action === 'discard'
  const named = [id, positions, isDiscard ? source : undefined].filter(
    (value) => value !== undefined,
  )
  const meansAll =
    action === 'redrive' && !['id', 'positions', 'source'].some((name) => name in which)
  if (named.length !== 1 && !meansAll)
    throw new TypeError(
      `${action}() needs either id or positions${isDiscard ? ', or a source' : ''}`,
    )
  if (topic !== undefined && id === undefined)
    throw new TypeError('topic can only be used together with id')
  if (shard !== undefined && positions === undefined)
    throw new TypeError('shard can only be used together with positions')
  if (id !== undefined && isPattern(topic ?? group.topic))
    throw new TypeError('in a group over a pattern, id needs the topic of its event')
}

export async function steer(
  homes: readonly Home[],
  group: GroupNames,
  steering: Steering,
  which: WhichMessages,
  span: Span,
): Promise<Steered> {
  const { action, fields, counted } = steering
  let count = 0
  let maybeMore = false
  let stoppedEarly = false
  await changeInEach(chosen(homes, which), async (home) => {
    for (const [place, part] of (await partsOf(home, group, steering, which, span)).entries()) {
      const tries = new Tries()
      const request = { body: { ...group, ...fields, ...part }, span, tries }
      try {
        const changed = await home.connection.ask(`POST /queue/${action}`, counted, request)
        count += changed.count
        maybeMore ||= tries.open
        stoppedEarly ||= changed.stoppedEarly === true
        // Later messages must not overtake those that had no room.
        if (changed.stoppedEarly) break
      } catch (error) {
        if (place > 0)
          throw inPart(error, `it has succeeded for the first ${place * TAKE_MAX} positions`)
        // That is how /queue/redrive reports a missing group.
        const isMissing = error instanceof SekaliError && error.code === 'not_held'
        throw isMissing ? new SekaliError('group_not_found', error.message, error.facts) : error
      }
    }
  })
  return { count, ...(maybeMore ? { maybeMore } : {}), ...(stoppedEarly ? { stoppedEarly } : {}) }
}

/** The positions whose state has made a node refuse a request. */
export function refusedBy(error: unknown): readonly number[] | undefined {
  const isRefusal = error instanceof SekaliError && error.code === 'invalid_request'
  return isRefusal ? error.facts.positions : undefined
}

function chosen(homes: readonly Home[], { positions, shard }: WhichMessages): readonly Home[] {
  const own = homes.filter((home) => shard === undefined || home.shard === shard)
  if (own.length === 0) throw new RangeError(`this client has no such group in shard ${shard}`)
  if (own.length > 1 && positions !== undefined)
    throw new TypeError('the group spans several shards, so positions need their shard')
  return own
}

/** What names the messages, for each request. */
async function partsOf(
  { connection }: Home,
  group: GroupNames,
  { action }: Steering,
  { id, topic = group.topic, positions }: WhichMessages,
  span: Span,
): Promise<object[]> {
  if (positions !== undefined) {
    return Array.from({ length: Math.ceil(positions.length / TAKE_MAX) }, (_, place) => ({
      positions: positions.slice(place * TAKE_MAX, (place + 1) * TAKE_MAX),
    }))
  }
  if (id === undefined || (topic === group.topic && action !== 'replay')) return [{ id }]
  const query = { topic, id, group: group.group }
  const { messages } = await connection.ask('GET /queue/messages', messagesAnswerSchema, {
    query,
    span,
  })
  return [{ positions: [messages[0]!.position] }]
}
