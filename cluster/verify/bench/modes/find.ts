// Measures how long it takes to find log events at the leader: queries until their last page,
// and new streams and consumer groups until their first event. Each figure is the median of RUNS,
// and each result is compared with the positions that were acknowledged.

import type { PublishAnswer } from '../../../../client/contract/api/publish.ts'
import {
  type ConsumeAnswer,
  type GroupSettings,
  TAKE_MAX,
} from '../../../../client/contract/api/queue.ts'
import type { EventsPage } from '../../../../client/contract/api/read.ts'
import type { Fields } from '../../../../client/contract/api/search.ts'
import { type FollowQuery, Sekali } from '../../../../client/index.ts'
import { failureText } from '../../../../client/sdk/platform/transport.ts'
import { CommandError } from '../../../commands/common/args.ts'
import { detailOf, NodeClient } from '../../../commands/common/node-client.ts'
import { tokenOf } from '../../../commands/common/nodes.ts'
import { spreadOf } from '../../chaos/meter.ts'
import { QUIET } from '../../ledger/quiet.ts'
import { EVENTS_A_MINUTE, LogEvents, timestampOf, traceIdOf } from '../log-events.ts'
import { untilPacked } from '../packed.ts'
import type { Line, Value } from '../results.ts'
import type { Bench } from '../types.ts'

const STORED = [200_000, 2_000_000]
const RUNS = 5
const BATCH_EVENTS = 1_000
const RARE_TOPICS = 'logs.*.error'
const PATIENCE_MS = 120_000

interface Probe {
  /** Resolves with the positions that it got. */
  readonly run: () => Promise<number[]>
  readonly expected: readonly number[]
  /** Not measured. */
  readonly cleanUp?: () => Promise<unknown>
}

export async function find(bench: Bench): Promise<Line[]> {
  const { cluster, leader, options, sent, tell } = bench
  const sizes = options.events ? [options.events] : STORED
  const events = new LogEvents(sent, sizes.at(-1)!)
  const node = new NodeClient(cluster.url(leader), { timeoutMs: PATIENCE_MS })
  const sekali = new Sekali({ nodes: node.url, token: tokenOf(), ...QUIET })
  const lines: Line[] = []
  try {
    for (const size of sizes) {
      tell(`filling the store up to ${size} events`)
      await fill(node, events, sent.distinct, size)
      await untilPacked(bench)
      const probes = { ...queries(node, events, size), ...readers(node, sekali, events, size) }
      const values: Record<string, Value> = {}
      for (const [name, probe] of Object.entries(probes)) {
        const value = await medianMs(bench, `${name}, in ${size} events`, probe)
        if (value !== null) values[name] = { value, unit: 'ms' }
      }
      lines.push({ label: `find in ${size} events`, values })
    }
  } finally {
    await Promise.all([node.close(), sekali.close()])
  }
  return lines
}

async function fill(
  node: NodeClient,
  events: LogEvents,
  from: number,
  size: number,
): Promise<void> {
  let next = from
  const send = async (): Promise<void> => {
    while (next < size) {
      const numbers = Array.from({ length: Math.min(BATCH_EVENTS, size - next) }, () => next++)
      const body = `[${numbers.map((number) => events.json(number))}]`
      const { results } = await ask<PublishAnswer>(node, 'POST', '/publish', body)
      for (const [i, { position }] of results.entries()) events.acknowledge(numbers[i]!, position)
    }
  }
  await Promise.all([send(), send()])
}

function queries(node: NodeClient, events: LogEvents, size: number): Record<string, Probe> {
  const query = (filters: string, matches: (number: number) => boolean): Probe => ({
    run: () => allPages(node, filters),
    expected: events.positionsWhere(matches),
  })
  const isRare = (number: number) => events.isRare(number)
  const [last, middle, traced] = [size - EVENTS_A_MINUTE, Math.floor(size / 2), 4_711 % size]
  const middleEnd = middle + EVENTS_A_MINUTE
  return {
    'the last minute': query(`since=${timestampOf(last)}`, (number) => number >= last),
    'a minute in the middle': query(
      `since=${timestampOf(middle)}&until=${timestampOf(middleEnd)}`,
      (number) => number >= middle && number < middleEnd,
    ),
    'a rare pattern': query(`topic=${RARE_TOPICS}`, isRare),
    'a rare source': query('source=host-rare', isRare),
    'a rare value of a field': query('where=level:error', isRare),
    'a rare level': query('q=level:error', isRare),
    'one of two rare fields': query(
      `q="level":error+OR+trace_id:${traceIdOf(traced)}`,
      (number) => isRare(number) || number === traced,
    ),
    'the newest 100 by time': newest(node, events.positionsOfNewest(100)),
    'the fields of an hour': fields(node, Math.max(0, size - 60 * EVENTS_A_MINUTE), size),
    'text anywhere': query(`contains=${traceIdOf(traced)}`, (number) => number === traced),
  }
}

function newest(node: NodeClient, expected: readonly number[]): Probe {
  const run = async () => {
    const page = await ask<EventsPage>(node, 'GET', '/events?sort=time&order=desc&limit=100')
    return page.events.map(({ position }) => position)
  }
  return { run, expected }
}

/** The count is an estimate, so the probe asks only whether it is about right. */
function fields(node: NodeClient, from: number, size: number): Probe {
  const run = async () => {
    const { matches, next } = await ask<Fields>(node, 'GET', `/fields?since=${timestampOf(from)}`)
    return [next === null ? Math.round(matches / (size - from)) : 0]
  }
  return { run, expected: [1] }
}

async function allPages(node: NodeClient, filters: string): Promise<number[]> {
  const positions: number[] = []
  for (let after = ''; ;) {
    const page = await ask<EventsPage>(node, 'GET', `/events?${filters}&limit=1000${after}`)
    positions.push(...page.events.map(({ position }) => position))
    if (page.next === null) return positions
    after = `&after=${page.next}`
  }
}

function readers(
  node: NodeClient,
  sekali: Sekali,
  events: LogEvents,
  size: number,
): Record<string, Probe> {
  const since = timestampOf(size - EVENTS_A_MINUTE)
  const rare = events.positionsWhere((number) => events.isRare(number))
  const recent = events.positionsWhere((number) => number >= size - EVENTS_A_MINUTE)
  const [firstRare, firstRecent] = [rare.slice(0, 1), recent.slice(0, 1)]
  const rareStream = { topic: RARE_TOPICS, after: 0 }
  // The first rare event is near the start at any size; only the last shows the cost of the scan.
  return {
    'new stream, rare pattern, first event': stream(sekali, rareStream, firstRare),
    'new stream, rare pattern, last event': stream(sekali, rareStream, rare),
    'new stream, from a time, first event': stream(sekali, { since }, firstRecent),
    'new group, rare pattern, first message': group(node, RARE_TOPICS, 'first', firstRare),
    'new group, rare pattern, last message': group(node, RARE_TOPICS, 'first', rare),
    'new group, from a time, first message': group(node, 'logs.**', { since }, firstRecent),
  }
}

function stream(sekali: Sekali, query: FollowQuery, expected: readonly number[]): Probe {
  const run = async () => {
    const positions: number[] = []
    const signal = AbortSignal.timeout(PATIENCE_MS)
    for await (const { position } of sekali.follow({ ...query, signal }))
      if (positions.push(position) === expected.length) break
    return positions
  }
  return { run, expected }
}

function group(
  node: NodeClient,
  topic: string,
  start: GroupSettings['start'],
  expected: readonly number[],
): Probe {
  const names = { topic, group: 'find' }
  const run = async () => {
    await ask(node, 'PUT', '/queue/groups', JSON.stringify({ ...names, start }))
    const positions: number[] = []
    const untilMs = performance.now() + PATIENCE_MS
    while (positions.length < expected.length && performance.now() < untilMs) {
      const max = Math.min(TAKE_MAX, expected.length - positions.length)
      const wanted = { ...names, max, wait_sec: 10, visibility_timeout_sec: PATIENCE_MS / 1_000 }
      const { messages } = await ask<ConsumeAnswer>(
        node,
        'POST',
        '/queue/consume',
        JSON.stringify(wanted),
      )
      positions.push(...messages.map(({ position }) => position))
    }
    return positions
  }
  // A group that stays would go on searching during the next measurement.
  const cleanUp = async () => {
    const path = `/queue/groups?${new URLSearchParams(names)}`
    const { status, body } = await node.request('DELETE', path)
    if (status !== 200) throw new CommandError(`the group cannot be removed${detailOf(body)}`)
  }
  return { run, expected, cleanUp }
}

/** Null after a fault, or if another release lacks the feature. */
async function medianMs(bench: Bench, name: string, probe: Probe): Promise<number | null> {
  const { options, faults, tell } = bench
  const { run, expected, cleanUp } = probe
  tell(name)
  const timesMs: number[] = []
  try {
    while (timesMs.length < RUNS) {
      const startMs = performance.now()
      const found = await run()
      timesMs.push(performance.now() - startMs)
      await cleanUp?.()
      if (String(found) === String(expected)) continue
      const summary = (all: readonly number[]) => `${all.length} events (${all.slice(0, 5)} …)`
      throw new Error(`got ${summary(found)} instead of ${summary(expected)}`)
    }
    return spreadOf(timesMs)!.median
  } catch (error) {
    const isLacking = [400, 404].includes((error as { status: number }).status) && options.opponent
    if (!isLacking) faults.push(`${name}: ${failureText(error)}`)
    return null
  }
}

async function ask<Body>(
  node: NodeClient,
  ...request: Parameters<NodeClient['request']>
): Promise<Body> {
  const { status, body } = await node.request(...request)
  if (status === 200) return body as Body
  throw Object.assign(new CommandError(`${request[1]}: ${status}${detailOf(body)}`), { status })
}
