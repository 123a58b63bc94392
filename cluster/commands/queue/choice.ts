// Finds the messages that an action of `sekali queue` is about. It has them all before the first one is changed,
// so a message that fails again meanwhile is not taken twice.

import { GROUP_DEFAULT, TAKE_MAX } from '../../../client/contract/api/queue.ts'
import { listingOf, shownStateOf } from '../../../client/contract/api/queue-discards.mjs'
import { PASSES_OF_SOURCE } from '../../../client/contract/api/queue-sources.mjs'
import type { ConsumerGroup } from '../../../client/sdk/queue/consumer-group.ts'
import type { MessageInfo } from '../../../client/sdk/queue/queue-types.ts'
import { CommandError } from '../common/args.ts'
import { grouped } from '../common/format.ts'
import type { ShardCall } from '../common/one-call.ts'
import { type QueueRequest, type ShownState, STATES } from './request.ts'
import { listed, nameOf, statesOf } from './show.ts'

const EXAMPLES = 5
/** Well within the positions that the nodes remember, so that the command is safe to repeat. */
const REPLAYED_AT_ONCE_MAX = 100_000

export interface Choice {
  readonly group: ConsumerGroup
  readonly positions: number[]
  readonly examples: MessageInfo[]
}

export async function choose(call: ShardCall, request: QueueRequest): Promise<Choice> {
  if (request.one !== undefined) return chooseOne(call, request)
  const { action, state } = request
  const group = call.sekali.queue.group(request.topic!, request.group)
  const unstated = action === 'discard' ? PASSES_OF_SOURCE : (['dead'] as const)
  const choice: Choice = { group, positions: [], examples: [] }
  for await (const message of action === 'replay'
    ? finished(call, request, group)
    : listed(group, state ? [state] : unstated, request))
    if (choice.positions.push(message.position) <= EXAMPLES) choice.examples.push(message)
  return choice
}

async function chooseOne(call: ShardCall, request: QueueRequest): Promise<Choice> {
  const { topic, action, group = GROUP_DEFAULT } = request
  const all = await statesOf(call, request)
  const message =
    all.length === 1 ? all[0] : all.find((one) => one.group === group && one.group_topic === topic)
  if (message === undefined)
    throw new CommandError(`give one of these as --group, in quotes: ${all.map(nameOf).join(', ')}`)
  const isRepeated = action === 'replay' && message.replay === request.name
  if (!STATES[action]!.includes(message.state) && !isRepeated)
    throw new CommandError(
      `it is ${shownStateOf(message)} in ${nameOf(message)}, and ${action} works only in these states: ${STATES[action]!.join(', ')}`,
    )
  return {
    group: call.sekali.queue.group(message.group_topic, message.group),
    positions: [message.position],
    examples: [message],
  }
}

/** The matches of the search that the group has finished. */
async function* finished(
  { sekali, print }: ShardCall,
  request: QueueRequest,
  group: ConsumerGroup,
): AsyncGenerator<MessageInfo> {
  const { filters, state = 'done' } = request
  await group.info()
  /** With the time at which each became available. */
  const left = new Map<number, number>()
  let early = 0
  let receivedMs = 0
  for await (const { position, run_at, received_at } of sekali.events({
    ...filters,
    consistency: 'linearizable',
  })) {
    // If it was cancelled, a replay would run it at once.
    const runAtMs = run_at === undefined ? 0 : Date.parse(run_at)
    // It never falls, although the clocks of the nodes differ.
    receivedMs = Math.max(receivedMs, Date.parse(received_at))
    if (runAtMs > Date.now()) early += 1
    else left.set(position, Math.max(runAtMs, receivedMs))
    if (left.size > REPLAYED_AT_ONCE_MAX) throw tooMany()
  }
  const scheduled = state === 'done' ? await scheduledInto(sekali, request, group, left) : []
  if (request['include-scheduled']) {
    if (scheduled.length + left.size > REPLAYED_AT_ONCE_MAX) throw tooMany()
  } else if (scheduled.length > 0) {
    print(
      `left out, because they were published before --since, although they were scheduled for a time after it (--include-scheduled replays them): ${grouped(scheduled.length)}`,
    )
  }
  const availableMs = new Map(left)
  const found = await Array.fromAsync(takenFrom(left, group, state))
  const timeOf = ({ position, due_at }: MessageInfo): number =>
    availableMs.get(position) ?? Date.parse(due_at!)
  yield* request['include-scheduled']
    ? [...scheduled, ...found].sort((one, other) => timeOf(one) - timeOf(other))
    : found
  const { length: discarded } = await Array.fromAsync(takenFrom(left, group, 'discarded'))
  const { length: unknown } = await Array.fromAsync(takenFrom(left, group, 'unknown'))
  if (early > 0) print(`left out, because their run_at has not come: ${grouped(early)}`)
  if (discarded > 0)
    print(
      `left out, because they were discarded (--state discarded replays them): ${grouped(discarded)}`,
    )
  if (unknown > 0)
    print(
      `left out, because the group does not know whether they have run (--state unknown replays them): ${grouped(unknown)}`,
    )
  if (left.size > 0) print(`left out, because they are not ${state}: ${grouped(left.size)}`)
}

/** The finished jobs that fell due in the span, but whose timestamps are outside it. */
async function scheduledInto(
  sekali: ShardCall['sekali'],
  { filters: { since, until, ...others }, query }: QueueRequest,
  group: ConsumerGroup,
  chosen: ReadonlyMap<number, unknown>,
): Promise<MessageInfo[]> {
  if (since === undefined) return []
  const due = new Map<number, MessageInfo>()
  for await (const message of group.messages('done', { dueSince: since, pageSize: TAKE_MAX })) {
    if (until !== undefined && Date.parse(message.due_at!) >= Date.parse(until)) break
    if (!chosen.has(message.position) && !message.discarded) due.set(message.position, message)
    if (due.size > REPLAYED_AT_ONCE_MAX) return [...due.values()]
  }
  if (query === undefined || due.size === 0) return [...due.values()]
  const positions = [...due.keys()].sort((one, other) => one - other)
  const matching = new Set<number>()
  for await (const { position } of sekali.events({
    ...others,
    after: positions[0]! - 1,
    consistency: 'linearizable',
  })) {
    if (position > positions.at(-1)!) break
    if (due.has(position)) matching.add(position)
  }
  return [...due.values()].filter(({ position }) => matching.has(position))
}

function tooMany(): CommandError {
  return new CommandError(
    `more than ${grouped(REPLAYED_AT_ONCE_MAX)} events match; replay them in parts, with --since and --until`,
  )
}

/** `positions` ascend, and lose those that are in this state. */
async function* takenFrom(
  positions: Map<number, unknown>,
  group: ConsumerGroup,
  shown: ShownState,
): AsyncGenerator<MessageInfo> {
  const { state, ...flags } = listingOf(shown)
  let listedTo = 0
  for (const position of positions.keys()) {
    if (position <= listedTo) continue
    const { messages, next } = await group.page(state, {
      ...flags,
      after: `${position - 1}`,
      pageSize: TAKE_MAX,
    })
    yield* messages.filter((message) => positions.delete(message.position))
    listedTo = Number(next ?? Number.POSITIVE_INFINITY)
  }
}
