// Compares the nodes with the model: after each step, and when the background work has come to rest.

import { readdirSync } from 'node:fs'
import path from 'node:path'
import type { StoredEvent } from '../../client/contract/api/event.ts'
import type { Group } from '../../client/contract/api/queue.ts'
import type { MessagesAnswer } from '../../client/contract/api/queue-states.ts'
import type { EventsPage } from '../../client/contract/api/read.ts'
import type { RetentionAnswer } from '../../client/contract/api/retention.ts'
import type { Cluster } from '../../client/contract/api/state.ts'
import { unpackedText } from '../unpacked.ts'
import { jsonOf, parsed } from './json.ts'
import { described, type Event, GROUPS, JOB_STATES, type Model, type Shard } from './model.ts'
import type { Node, World } from './world.ts'

export const DAY_SEC = 86_400
export const CLOUD_SOURCE = '/model'
const FRESH = 'consistency=linearizable'

/** Within `World.eventually`: it does not hold yet. */
export function soon(holds: unknown, detail: unknown): asserts holds {
  if (!holds) throw new Error(typeof detail === 'string' ? detail : jsonOf(detail))
}

export const idOf = ({ topic, id, isCloudEvent }: Event) =>
  isCloudEvent ? { source: CLOUD_SOURCE, id } : { topic, event_id: id }

export const seen = ({ topic, event_id, position, payload }: StoredEvent) => ({
  topic,
  id: event_id,
  position,
  payload: jsonOf(payload),
})

/** The nodes that must respond with the present state. */
export function healthy({ trouble, size }: Shard, nodes: readonly Node[]): Node[] {
  const isOut = trouble?.kind === 'down' || (trouble?.kind === 'low disk' && size > 1)
  return nodes.filter((_, place) => !isOut || place !== trouble.node)
}

export async function eventsAt(node: Node, query = FRESH, from = 0): Promise<StoredEvent[]> {
  const events: StoredEvent[] = []
  for (let after: unknown = from; after !== null;) {
    const page = await node.json<EventsPage>(
      `/events?limit=1000&after=${after}&${query}`,
      undefined,
      parsed,
    )
    events.push(...page.events)
    after = page.next
  }
  return events
}

export async function checkStep(model: Model, world: World): Promise<void> {
  for (const [number, shard] of model.shards.entries()) {
    const nodes = healthy(shard, world.nodes[number]!)
    shard.doom()
    for (const node of nodes) {
      await world.eventually('a node responds to reads', () => checkEvents(shard, node))
      if (shard.overdue() !== null)
        await world.eventually('a rule forgets what is due', async () => {
          await checkEvents(shard, node)
          soon(shard.overdue() === null, shard.overdue())
        })
    }
    const node = nodes[model.serial % nodes.length]!
    // A rule may take a doomed event at any time, so each further attempt reads again.
    const agrees = (check: string, compare: typeof checkRules) =>
      world.eventually(check, () =>
        compare(shard, node).catch(async (error) => {
          await checkEvents(shard, node)
          throw error
        }),
      )
    await agrees('the rules are as they were set', checkRules)
    await agrees('kept_bytes counts what is kept', checkKeptBytes)
    await agrees('topics count their events', checkTopics)
    await agrees('a group counts its messages', checkGroups)
    await agrees('a group shows the state of each message', checkStates)
  }
}

/** Waits until a change of members has come to rest on every node, and notes who votes. */
export async function checkMembers(
  shard: Shard,
  all: readonly Node[],
  world: World,
): Promise<void> {
  if (!shard.hasChangedMembers) return
  const { members, size, hasAbsentee, trouble } = shard
  await world.eventually(
    'the members are as wished, with two or an odd number of voters',
    async () => {
      const views = await Promise.all(
        healthy(shard, all).map((node) => node.json<Cluster>('/cluster')),
      )
      const idsOf = (view: Cluster, ...kinds: string[]) =>
        view.members
          .flatMap(({ node_id, membership }) => (kinds.includes(membership!) ? [node_id] : []))
          .sort()
      const voters = idsOf(views[0]!, 'voter')
      for (const view of views) {
        const detail = {
          at: view.node_id,
          wished: members,
          may_fail: view.may_fail,
          members: view.members.map(
            ({ node_id, membership, counts }) => `${node_id} ${membership} ${counts}`,
          ),
        }
        soon(idsOf(view, 'voter', 'learner').join() === members.toSorted().join(), detail)
        soon(
          idsOf(view, 'leaving').length === 0 && idsOf(view, 'voter').join() === voters.join(),
          detail,
        )
        // Four voters stay four while a fifth member is away.
        const due = size === 2 && shard.hadTwoVoters ? 2 : size - 1 + (size % 2)
        soon(voters.length === due || (hasAbsentee && voters.length < due), detail)
        soon(view.copies === Math.floor(voters.length / 2) + 1, detail)
        const down = trouble?.kind === 'down' && voters.includes(members[trouble.node]!) ? 1 : 0
        soon(
          trouble?.kind === 'low disk' ||
            view.may_fail === Math.floor((voters.length - 1) / 2) - down,
          detail,
        )
      }
      shard.voters = voters
      shard.hadTwoVoters ||= voters.length > 1
    },
  )
}

async function checkEvents(shard: Shard, node: Node): Promise<void> {
  shard.saw((await eventsAt(node)).map(seen))
  const owners = new Set(shard.owners())
  const gone = [...owners].filter(({ content }) => content === 'gone')
  for (let from = 0; from < gone.length; from += 2_000) {
    const part = gone.slice(from, from + 2_000)
    const { results } = await node.json<{ results: { position: number | null }[] }>(
      `/seen?${FRESH}`,
      { ids: part.map(idOf) },
    )
    for (const [place, event] of part.entries()) shard.sawId(event, results[place]!.position)
  }
}

async function checkRules({ state }: Shard, node: Node): Promise<void> {
  const { rules } = await node.json<RetentionAnswer>('/retention')
  const days = (seconds?: number) => seconds && seconds / DAY_SEC
  const real = rules.map((rule) => [
    rule.topic,
    days(rule.max_age_sec),
    rule.max_bytes,
    days(rule.max_id_age_sec),
    rule.except ?? [],
    rule.paused === true,
    rule.also_unfinished === true,
  ])
  const wanted = [...state.rules].map(([pattern, rule]) => [
    pattern,
    rule.days,
    rule.bytes,
    rule.idDays,
    rule.except,
    rule.isPaused,
    rule.alsoUnfinished === true,
  ])
  soon(JSON.stringify(real.sort()) === JSON.stringify(wanted.sort()), { real, wanted })
}

async function checkKeptBytes(shard: Shard, node: Node): Promise<void> {
  if (shard.state.rules.size === 0) return
  for (const { topic, kept_bytes } of (await node.json<RetentionAnswer>('/retention')).rules) {
    const [least, most] = shard.keptBytes(topic)
    soon(kept_bytes === undefined || (kept_bytes >= least && kept_bytes <= most), {
      topic,
      kept_bytes,
      least,
      most,
    })
  }
}

async function checkTopics(shard: Shard, node: Node): Promise<void> {
  const { topics } = await node.json<{ topics: { topic: string; events: number }[] }>(
    `/topics?${FRESH}`,
  )
  for (const name of new Set([...shard.state.events, ...topics].map(({ topic }) => topic))) {
    const all = shard.matching(name)
    const least = all.filter(({ identity }) => identity === 'kept').length
    const count = topics.find(({ topic }) => topic === name)?.events ?? 0
    soon(count >= least && count <= all.length, { name, count, least, most: all.length })
  }
}

export async function figuresAt(node: Node, pattern: string): Promise<Group> {
  const { groups } = await node.json<{ groups: Group[] }>('/queue/groups')
  const found = groups.find(({ topic }) => topic === pattern)
  soon(found, `there is no group of ${pattern}`)
  return found
}

async function checkGroups(shard: Shard, node: Node): Promise<void> {
  for (const pattern of shard.state.groups.keys()) {
    const real = await figuresAt(node, pattern)
    const wanted = shard.figures(pattern)
    for (const [name, [least, most]] of Object.entries(wanted)) {
      const count = real[name as keyof typeof wanted] ?? 0
      soon(count >= least && count <= most, { real, wanted })
    }
    soon(real.waiting !== 0 || real.oldest_seconds === null, real)
    const { paused, perSecond } = shard.group(pattern)
    soon((real.paused ?? false) === paused && (real.rate?.count ?? null) === perSecond, real)
  }
}

async function checkStates(shard: Shard, node: Node): Promise<void> {
  for (const [pattern, { replays }] of shard.state.groups) {
    if ((await figuresAt(node, pattern)).scheduled === undefined) return // An older release.
    const ask = (query: Record<string, string>) =>
      node.json<MessagesAnswer>(
        `/queue/messages?${new URLSearchParams({ group: GROUPS[pattern]!, ...query })}`,
      )
    for (const state of JOB_STATES) {
      const events = shard.inState(pattern, state)
      const limit = String(Math.min(1_000, 3 + Math.floor(events.length / 3)))
      const real: string[] = []
      for (let after: string | null = ''; after !== null;) {
        const page = await ask({ topic: pattern, state, limit, ...(after && { after }) })
        real.push(...page.messages.map(({ position, replay = '' }) => position + replay))
        after = page.next
      }
      const wanted = events.map(
        ({ position }) => position + (state === 'done' ? '' : (replays.get(position)?.name ?? '')),
      )
      soon(
        real.toSorted().join() === wanted.toSorted().join(),
        `${pattern} ${state}: ${real}, not ${wanted}`,
      )
      const last = events.findLast(({ isCloudEvent }) => !isCloudEvent)
      if (last === undefined) continue
      const { messages } = await ask({ topic: last.topic, id: last.id })
      soon(messages.length === 1 && messages[0]!.state === state, { state, messages })
    }
  }
}

/** The first of these events whose content, or whose reason of failure, one of the files has. */
export function traceIn(
  files: readonly string[],
  events: readonly Event[],
  marks = /<<(\d+)>>/g,
): string | null {
  const bySerial = new Map(events.map((event) => [event.serial, event]))
  for (const file of files)
    for (const [, serial] of unpackedText(file).matchAll(marks)) {
      const event = bySerial.get(Number(serial))
      if (event) return `${path.basename(file)} has ${described(event)}`
    }
  return null
}

export async function checkRest(model: Model, world: World): Promise<void> {
  for (const [number, shard] of model.shards.entries()) {
    const all = world.nodes[number]!
    const nodes = healthy(shard, all)
    await checkMembers(shard, all, world)
    const gone = shard.state.events.filter(({ content }) => content === 'gone')
    for (const node of all.filter(({ machine }) => machine.isDiskLow))
      await world.eventually('a full disk shows no forgotten event', async () => {
        if ((await node.fetch('/events?limit=1')).status === 503) return
        const shown = new Set(
          (await eventsAt(node, 'consistency=local')).map(({ position }) => position),
        )
        const event = gone.find(({ position }) => shown.has(position))
        soon(!event, event && described(event))
      })
    for (const node of nodes) {
      for (const part of ['state', 'log'])
        await world.eventually(`forgotten content leaves DATA_DIR/${part}`, async () => {
          const directory = path.join(node.directory, part)
          const trace = traceIn(
            readdirSync(directory).map((name) => path.join(directory, name)),
            gone,
          )
          soon(trace === null, trace)
        })
      await world.eventually('background work comes to rest', async () => {
        for (const name of ['retention_unpurged_erasures', 'background_errors_total'])
          soon(
            (await node.metric(`sekali_${name}`)).every((value) => value === 0),
            name,
          )
      })
    }
    await world.eventually('the nodes have the same digests', async () => {
      const stats = await Promise.all(
        nodes.map((node) => node.json<Record<string, unknown>>('/stats')),
      )
      const digests = stats.map(({ digest, state_digest }) => `${digest} ${state_digest}`)
      soon(new Set(digests).size === 1, digests)
    })
  }
}
