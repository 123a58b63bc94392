// The actions of `sekali queue` that only read.

import { TAKE_MAX } from '../../../client/contract/api/queue.ts'
import {
  listingOf,
  shownStateOf,
  withShownCounts,
} from '../../../client/contract/api/queue-discards.mjs'
import { backlogOf } from '../../../client/contract/api/queue-sources.mjs'
import type { SourcesAnswer } from '../../../client/contract/api/queue-states.ts'
import type { ConsumerGroup } from '../../../client/sdk/queue/consumer-group.ts'
import type { GroupInfo, MessageInfo } from '../../../client/sdk/queue/queue-types.ts'
import { CommandError } from '../common/args.ts'
import { grouped, table } from '../common/format.ts'
import type { ShardCall } from '../common/one-call.ts'
import { linesOf, printEvents, say } from '../common/terminal.ts'
import type { QueueRequest, ShownState } from './request.ts'

const COUNTS = ['scheduled', 'waiting', 'held', 'retrying', 'dead', 'done', 'discarded'] as const
const UNFINISHED = ['held', 'retrying', 'waiting', 'scheduled', 'dead'] as const
const SOURCES_SHOWN = 10
const UNITS = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
] as const

export async function list(call: ShardCall, request: QueueRequest): Promise<void> {
  const { topic, group, state, source, limit } = request
  const { queue } = call.sekali
  if (state === undefined && source === undefined) {
    const all = await queue.groups(topic === undefined ? {} : { topic })
    const groups = all.filter((info) => (group ?? info.group) === info.group)
    return output(
      call,
      request,
      groups,
      groups.length === 0 ? ['there is no such group'] : tableOf(groups),
    )
  }
  let count = 0
  const states = state ? [state] : UNFINISHED
  for await (const message of listed(queue.group(topic!, group), states, request)) {
    if (++count > limit) return say('there are more; --limit all lists them')
    await output(call, request, [message], [messageLine(message)])
  }
  if (count === 0) await output(call, request, [], [`no such message is ${state ?? 'unfinished'}`])
}

/** Each message once, although it can change its state between two lists. */
export async function* listed(
  group: ConsumerGroup,
  states: readonly ShownState[],
  { reason, source }: QueueRequest,
): AsyncGenerator<MessageInfo> {
  const filters = {
    ...(reason !== undefined && { reason }),
    ...(source !== undefined && { source }),
  }
  const seen = new Set<number>()
  for (const { state, ...flags } of states.map((shown) => listingOf(shown))) {
    const options = { ...filters, ...flags, pageSize: TAKE_MAX }
    for await (const message of group.messages(state, options)) {
      if (!seen.has(message.position)) yield message
      if (states.length > 1) seen.add(message.position)
    }
  }
}

export async function show(call: ShardCall, request: QueueRequest): Promise<void> {
  if (request.one !== undefined) {
    const states = await statesOf(call, request)
    return output(
      call,
      request,
      states,
      states.map((one) => `${nameOf(one)}: ${stateText(one)}`),
    )
  }
  const group = call.sekali.queue.group(request.topic!, request.group)
  const [info] = (await group.info()) as [GroupInfo]
  const settings = `order ${info.order}; at most ${info.max_deliveries} deliveries; retries after ${info.retry_seconds.join(', ')} s`
  await output(call, request, [], [...tableOf([info]), settings])
  const { reasons, others } = info.dead > 0 ? await group.reasons() : { reasons: [], others: 0 }
  const lines = reasons.map(({ count, pattern }) => `${grouped(count)} dead: ${pattern}`)
  if (others > 0) lines.push(`${grouped(others)} dead for rarer reasons`)
  const backlog = await sourcesOf(group, info)
  if (backlog?.sources.some(({ source }) => source !== '')) lines.push(...sourceLines(backlog))
  await output(call, request, [{ ...info, reasons, others, backlog }], lines)
}

/** Undefined if the nodes are too old to count sources, or the token may see only the group's counts. */
async function sourcesOf(
  group: ConsumerGroup,
  info: GroupInfo,
): Promise<SourcesAnswer | undefined> {
  if (backlogOf(info) === 0) return { sources: [], others: 0, uncounted: 0 }
  return group.sources({ limit: SOURCES_SHOWN }).catch((error) => {
    if (error.code !== 'not_found' && error.code !== 'forbidden') throw error
    return undefined
  })
}

function sourceLines({ sources, others, uncounted }: SourcesAnswer): string[] {
  // Quoted, so that a line break or a space at the end stays visible.
  const rows = sources.map(({ source, waiting, held, retrying }) => [
    JSON.stringify(source),
    ...[waiting, held, retrying].map((count) => grouped(count)),
  ])
  const lines = linesOf(table([['source', 'waiting', 'held', 'retrying'], ...rows]))
  if (others > 0) lines.push(`${grouped(others)} more have other sources`)
  if (uncounted > 0) lines.push(`${grouped(uncounted)} more are not counted by source`)
  return lines
}

/** Of the one event that the request names. Never empty. */
export async function statesOf(
  { sekali }: ShardCall,
  { topic, one, group }: QueueRequest,
): Promise<MessageInfo[]> {
  const all = await sekali.queue.states(topic!, one!)
  const states = all.filter((state) => [undefined, state.group, nameOf(state)].includes(group))
  if (states.length > 0) return states
  const which = all.length === 0 ? 'no consumer group' : `only ${all.map(nameOf).join(', ')}`
  throw new CommandError(`the event is stored, but belongs to ${which}`)
}

export const nameOf = ({ group, group_topic }: MessageInfo): string => `${group} of ${group_topic}`

export const messageLine = (message: MessageInfo): string =>
  `${message.position}  ${message.topic}  ${message.id}  ${stateText(message)}`

function stateText(message: MessageInfo): string {
  const { state, maybe_discarded, due_at, failures, replay, reason } = message
  const parts = [
    shownStateOf(message),
    maybe_discarded && 'perhaps discarded',
    due_at && `${state === 'held' ? 'until' : 'due at'} ${due_at}`,
    replay && `in the replay ${replay}`,
    failures && (failures === 1 ? '1 failure' : `${failures} failures`),
  ]
  return `${parts.filter(Boolean).join(', ')}${reason ? `: ${reason}` : ''}`
}

function tableOf(groups: readonly GroupInfo[]): string[] {
  const rows = groups
    .map(withShownCounts)
    .map((info) => [
      `${info.group} of ${info.topic}`,
      ...COUNTS.map((name) => grouped(info[name] ?? 0)),
      ageText(info.oldest_unfinished_seconds ?? info.oldest_seconds),
      [
        info.stalled && 'nothing is running',
        info.paused && 'paused',
        info.fair && 'fair',
        info.counted_at && `counted at ${info.counted_at}`,
        info.rate && `${info.rate.count} in ${info.rate.seconds} s`,
      ]
        .filter(Boolean)
        .join(', '),
    ])
  return linesOf(table([['group', ...COUNTS, 'oldest', 'limit'], ...rows]))
}

function ageText(seconds: number | null): string {
  if (seconds === null) return ''
  const [unit, length] = UNITS.find(([, length]) => seconds >= 2 * length) ?? ['s', 1]
  return `${Math.floor(seconds / length)} ${unit}`
}

async function output(
  { print, shard }: ShardCall,
  { json }: QueueRequest,
  items: readonly object[],
  lines: readonly string[],
): Promise<void> {
  if (!json) for (const line of lines) print(line)
  else for (const item of items) await printEvents([JSON.stringify({ ...item, shard })], 'json')
}
