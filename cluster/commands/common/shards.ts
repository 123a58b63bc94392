// Decides which shards a command works on. It checks the given nodes against what they report of
// their shard, so that a command never takes a part of the data for the whole.

import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import {
  SHARDS_MAX,
  type Shard,
  Shards,
  shardSchema,
  UNSHARDED,
} from '../../../client/contract/api/shards.ts'
import { errorOf, meaningOf } from '../../../client/sdk/call/failures.ts'
import { failureText } from '../../../client/sdk/platform/transport.ts'
import type { SekaliOptions } from '../../../client/sekali.ts'
import { CommandError, UsageError, wholeNumber } from './args.ts'
import { detailOf, NodeClient } from './node-client.ts'
import { addressOf, Complaints, isItRunning, shardsOf } from './nodes.ts'
import { say } from './terminal.ts'

const ANSWER_MS_MAX = 5_000
/** After the first response of its shard, a node that hangs delays the command no longer than this. */
const STRAGGLER_MS = 500
const RETRY_MS = 500
/** Behind a single address, each connection may reach another node. */
const BALANCED_REFUSALS = 12

export interface ChosenShard {
  readonly number: number
  readonly urls: readonly string[]
  /** `shard 1 of 3`, for the output. Null without shards. */
  readonly name: string | null
}

export interface Scope {
  /** The shards that the job concerns, in their order. A cluster without shards is shard 0. */
  readonly shards: readonly ChosenShard[]
  /** How many shards exist. */
  readonly of: number
  readonly map: Shards
  /** For a client of all given nodes. */
  readonly address: Pick<SekaliOptions, 'nodes' | 'shards' | 'shard'>
}

export interface ScopeOptions {
  /** What the job is about. By default all topics. */
  readonly topic?: string | undefined
  /** How long to retry while no node responds. By default not at all. */
  readonly waitMs?: number
  /** The command works on the given shard even if others are missing, and reports that itself. */
  readonly takesPart?: boolean
}

interface Report {
  readonly url: string
  readonly shard: Shard
}

/**
 * `nodes` and `shard` are the options of the command. Throws if a shard that the job needs is
 * missing, if the lists are in the wrong order or mix shards, or if no node responds.
 */
export async function scopeOf(
  values: { readonly nodes: string | undefined; readonly shard: string | undefined },
  { topic = '**', waitMs = 0, takesPart = false }: ScopeOptions = {},
): Promise<Scope> {
  const given = shardsOf(values.nodes)
  const asked = askedShard(values.shard, given.length)
  const lists = asked !== null && given.length > 1 ? [given[asked]!] : given
  const reports = await reportsOf(lists, waitMs)
  const { shard: first } = reports[0]!
  const numbers = lists.length > 1 ? [...lists.keys()] : [asked ?? first.number]
  const of = given.length > 1 ? given.length : first.of
  for (const [place, urls] of lists.entries()) {
    const own = reports.filter(({ url }) => urls.includes(url))
    refuseMisplaced(own, numbers[place]!, of, asked)
  }

  const places = Object.assign({}, ...reports.map(({ shard }) => shard.places))
  const map = new Shards({ of, places })
  const home = map.of(topic)
  if (lists.length < of && !takesPart) refusePart(topic, home, { ...first, of }, asked)
  const shards = lists
    .map((urls, place) => ({ urls, number: numbers[place]! }))
    .filter(({ number }) => home === null || number === home)
    .map((shard) => ({ ...shard, name: of === 1 ? null : `shard ${shard.number} of ${of}` }))
  return {
    shards,
    of,
    map,
    address: { ...addressOf(lists), ...(asked !== null && { shard: asked }) },
  }
}

/** The start of a line of output that is about this shard alone. */
export function prefixOf({ name }: ChosenShard): string {
  return name === null ? '' : `${name}: `
}

function askedShard(text: string | undefined, lists: number): number | null {
  if (text === undefined) return null
  return wholeNumber('--shard', text, { min: 0, max: (lists > 1 ? lists : SHARDS_MAX) - 1 })
}

function refuseMisplaced(
  reports: readonly Report[],
  number: number,
  of: number,
  asked: number | null,
): void {
  const describe = ({ url, shard }: Report) => `${url} is shard ${shard.number} of ${shard.of}`
  const [first] = reports
  const stranger = reports.find(({ shard }) => shard.number !== first!.shard.number)
  if (stranger !== undefined) {
    throw new UsageError(
      `${describe(first!)}, but ${describe(stranger)}. Put a semicolon between the nodes of two shards`,
    )
  }
  // While a cluster becomes shard 0 by a rolling restart, its nodes disagree about the count.
  const wrong = reports.find(({ shard }) => shard.number !== number || shard.of > of)
  const miscounted = reports.every(({ shard }) => shard.of !== of) ? first : undefined
  const report = wrong ?? miscounted
  if (report === undefined) return
  if (report.shard.number !== number && asked !== null) {
    throw new UsageError(`--shard is ${asked}, but ${describe(report)}`)
  }
  throw new UsageError(
    `${describe(report)}, not ${number} of ${of}. Give the nodes of every shard, in their order`,
  )
}

function refusePart(topic: string, home: number | null, own: Shard, asked: number | null): void {
  const given = `these nodes are shard ${own.number} of ${own.of}`
  const all = 'Give the nodes of all shards, with a semicolon between two shards'
  if (home === null && asked === null) {
    throw new UsageError(
      `${given}, but this concerns all shards. ${all}, or ask for this one alone with --shard ${own.number}`,
    )
  }
  if (home !== null && home !== own.number) {
    const advice = asked === null ? all : 'Leave out --shard, and give the nodes of all shards'
    throw new UsageError(`${given}, but ${topic} belongs to shard ${home}. ${advice}`)
  }
}

/** Of all nodes that respond; never empty. The first has the highest count of shards. */
async function reportsOf(lists: readonly (readonly string[])[], waitMs: number): Promise<Report[]> {
  const complaints = new Complaints(lists.flat(), say)
  const untilMs = performance.now() + waitMs
  for (let refusals = 0; ;) {
    const results = (await Promise.all(lists.map(askAll))).flat()
    const reports = results.filter((result) => 'shard' in result)
    if (reports.length > 0) return reports.sort((one, other) => other.shard.of - one.shard.of)
    const failures = results.filter((result) => 'reason' in result)
    const refused = failures.filter(({ isRefusal }) => isRefusal)
    // One node may have an old clients file, so most must agree.
    if (2 * refused.length > failures.length) {
      if (failures.length === 1 && ++refusals < BALANCED_REFUSALS) continue
      throw new CommandError(`${refused[0]!.url}: ${refused[0]!.reason}`)
    }
    if (performance.now() >= untilMs) {
      const reasons = failures.map(({ url, reason }) => `${url}: ${reason}`)
      throw new CommandError(
        `no node answers (${reasons.join('; ')}). ${isItRunning(lists.flat())}`,
      )
    }
    for (const failure of failures) complaints.retrying(failure)
    await sleep(RETRY_MS)
  }
}

interface Failure {
  readonly url: string
  readonly reason: string
  readonly cause?: unknown
  /** A node has refused the client. */
  readonly isRefusal: boolean
}

async function askAll(urls: readonly string[]): Promise<(Report | Failure)[]> {
  const nodes = urls.map((url) => new NodeClient(url, { connections: 1, timeoutMs: ANSWER_MS_MAX }))
  const closeAll = () => Promise.all(nodes.map((node) => node.close()))
  let timer: NodeJS.Timeout | undefined
  const results = await Promise.all(
    nodes.map(async (node) => {
      const result = await ask(node)
      if ('shard' in result) timer ??= setTimeout(closeAll, STRAGGLER_MS)
      return result
    }),
  )
  clearTimeout(timer)
  await closeAll()
  return results
}

/** The part of GET /cluster that every release has, or lacks. */
const reportSchema = z.object({ node_id: z.string(), shard: shardSchema.default(UNSHARDED) })

async function ask(node: NodeClient): Promise<Report | Failure> {
  const { url } = node
  try {
    const { status, body } = await node.request('GET', '/cluster')
    const report = reportSchema.safeParse(body)
    if (status === 200 && report.success) return { url, shard: report.data.shard }
    const isRefusal = meaningOf(errorOf(status, body)) === 'refused'
    return { url, reason: `it answered ${status}${detailOf(body)}`, isRefusal }
  } catch (error) {
    return { url, reason: failureText(error), cause: error, isRefusal: false }
  }
}
