// The actions of `sekali queue` that change a group. One that can touch many messages needs --yes.

import { AFTER_REMOVAL, droppedBy } from '../../../client/contract/api/group-removal.mjs'
import {
  type DiscardableState,
  GROUP_DEFAULT,
  TAKE_MAX,
} from '../../../client/contract/api/queue.ts'
import { PENDING_STATES } from '../../../client/contract/api/queue-sources.mjs'
import { sendWithoutRefused } from '../../../client/contract/api/refused-positions.mjs'
import type { RedriveOptions, Steered } from '../../../client/sdk/queue/queue-types.ts'
import { refusedBy } from '../../../client/sdk/queue/steering.ts'
import { CommandError } from '../common/args.ts'
import { grouped } from '../common/format.ts'
import type { ShardCall } from '../common/one-call.ts'
import { type Choice, choose } from './choice.ts'
import type { QueueRequest } from './request.ts'
import { messageLine } from './show.ts'

type Send = (positions: readonly number[], choice: Choice) => Promise<Steered>

export async function setUp({ sekali, print }: ShardCall, request: QueueRequest): Promise<void> {
  const { topic, group: name = GROUP_DEFAULT, order } = request
  const changeOrder = request['change-order']
  const fairness = request.fair || request['no-fair'] ? { fair: request.fair } : null
  const group = sekali.queue.group(topic!, name)
  // A misspelt name must not create a group, in place of changing one.
  if (changeOrder || request['no-fair']) await group.info()
  const allowOverlap = request['allow-overlap']
  await group.setUp({ ...(order && { order }), ...fairness, changeOrder, allowOverlap })
  const facts = [
    `${name} of ${topic} is set up`,
    order && `with the order ${order}`,
    fairness && (fairness.fair ? 'and fair' : 'and not fair'),
  ]
  print(facts.filter(Boolean).join(', '))
  if (changeOrder && order !== 'none')
    print(
      'messages that the group has already read keep the old order, and new ones can overtake them',
    )
}

export async function pause(
  { sekali, print }: ShardCall,
  { topic, group = GROUP_DEFAULT }: QueueRequest,
): Promise<void> {
  await sekali.queue.group(topic!, group).pause()
  print(`${group} of ${topic} is paused; its workers finish what they have`)
}

export async function resume(
  { sekali, print }: ShardCall,
  { topic, group = GROUP_DEFAULT }: QueueRequest,
): Promise<void> {
  await sekali.queue.group(topic!, group).resume()
  print(`${group} of ${topic} is resumed`)
}

export async function remove(
  { sekali, print }: ShardCall,
  { topic, group: name = GROUP_DEFAULT, yes }: QueueRequest,
): Promise<void> {
  const group = sekali.queue.group(topic!, name)
  if (yes) {
    print(`${name} of ${topic} is removed, with ${droppedBy(await group.remove({ force: true }))}`)
    return
  }
  print(`removing ${name} of ${topic} drops ${droppedBy(await group.info())}`)
  print(AFTER_REMOVAL)
  print('nothing was changed; add --yes to remove the group')
}

export async function retry(call: ShardCall, request: QueueRequest): Promise<void> {
  const isAll = await change(call, request, 'retried', (positions, { group, examples }) =>
    group.redrive({ positions, state: examples[0]!.state as NonNullable<RedriveOptions['state']> }),
  )
  if (!isAll) throw new CommandError('the others have changed their state')
}

export async function discard(call: ShardCall, request: QueueRequest): Promise<void> {
  const isOfSource = request.one === undefined && request.state === undefined
  const isAll = await change(call, request, 'discarded', (positions, { group, examples }) =>
    group.discard({
      positions,
      state: isOfSource ? PENDING_STATES : (examples[0]!.state as DiscardableState),
    }),
  )
  if (!isAll)
    throw new CommandError(
      'the others have changed their state; pause the group first, so that no worker takes them',
    )
}

export async function replay(call: ShardCall, request: QueueRequest): Promise<void> {
  const options = { name: request.name!, newResults: request['new-results'] }
  const isAll = await change(call, request, 'replayed', (positions, { group }) =>
    group.replay({ ...options, positions }),
  )
  if (!isAll) call.print('the others were already replayed under this name, or are no longer done')
}

/** False if some of the chosen messages have stayed as they were. */
async function change(
  call: ShardCall,
  request: QueueRequest,
  participle: string,
  send: Send,
): Promise<boolean> {
  const choice = await choose(call, request)
  const { positions, examples } = choice
  const all = positions.length === 1 ? '1 message' : `${grouped(positions.length)} messages`
  if (request.one === undefined && !request.yes) {
    for (const message of examples) call.print(messageLine(message))
    call.print(`nothing was changed; add --yes to ${request.action} ${all}`)
    return true
  }
  let count = 0
  let maybeMore = false
  const sendPart = async (part: readonly number[]): Promise<void> => {
    const steered = await send(part, choice)
    count += steered.count
    maybeMore ||= steered.maybeMore === true
    if (steered.stoppedEarly)
      throw new CommandError(
        'the group is full; repeat the command when its workers have caught up',
      )
  }
  const keepsOrder = request.action === 'replay'
  try {
    for (const part of partsOf(positions, keepsOrder))
      await sendWithoutRefused(part, { send: sendPart, refusedBy, keepsOrder })
  } finally {
    call.print(`${participle} ${maybeMore ? 'at least ' : ''}${grouped(count)} of ${all}`)
  }
  if (maybeMore && count < positions.length)
    throw new CommandError('a response was lost; repeat the command to see what is left')
  return count === positions.length
}

/** A node sorts the positions of one request, so a part that `keepsOrder` must ascend. */
function partsOf(positions: readonly number[], keepsOrder: boolean): number[][] {
  const parts: number[][] = []
  for (const position of positions) {
    const last = parts.at(-1)
    if (last && last.length < TAKE_MAX && !(keepsOrder && position < last.at(-1)!))
      last.push(position)
    else parts.push([position])
  }
  return parts
}
