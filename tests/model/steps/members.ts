// Steps that add and remove nodes, while another step runs or a node is killed.

import * as fc from 'fast-check'
import type { Cluster } from '../../../client/contract/api/state.ts'
import { checkMembers, healthy, soon } from '../checks.ts'
import { type Model, must, type Shard } from '../model.ts'
import type { Node, Run, World } from '../world.ts'
import { BACKUP_STEPS } from './backup.ts'
import { EVENT_STEPS } from './events.ts'
import { FAULT_STEPS, setTrouble } from './faults.ts'
import { RETENTION_STEPS } from './retention.ts'
import { type Kinds, kind, oneOf, pick, picked, type Step } from './step.ts'

const MEMBERS_MAX = 5
const EXIT_REMOVED = 4

/** One shard, in the model and in the world. */
interface Site {
  readonly model: Model
  readonly world: World
  readonly number: number
  readonly shard: Shard
  readonly nodes: Node[]
}

interface Drawn {
  readonly pick: number
  readonly meanwhile: Step | null
}

const { publish, batch } = EVENT_STEPS
const { forget, rule } = RETENTION_STEPS
const BESIDE = {
  publish,
  batch,
  forget,
  rule,
  backup: BACKUP_STEPS.backupTwice,
  restart: FAULT_STEPS.restart,
}
const meanwhile = fc.option(
  fc.oneof(
    ...Object.entries(BESIDE).map(([name, steps]) => steps!.map((step) => ({ name, ...step }))),
  ),
)
const shard = oneOf(0, 1)
const target = oneOf('leader', 'troubled', 'any')

async function siteOf(choice: number, model: Model, world: World): Promise<Site> {
  const number = choice % model.shards.length
  const site = { model, world, number, shard: model.shards[number]!, nodes: world.nodes[number]! }
  await world.disarm()
  return site
}

const nodeOf = ({ shard, nodes }: Site, choice: number): Node =>
  picked(healthy(shard, nodes), choice)

const viewOf = (site: Site, choice: number): Promise<Cluster> =>
  site.world.eventually('a node knows a leader', async () => {
    const view = await nodeOf(site, choice).json<Cluster>('/cluster')
    soon(view.leader, view)
    return view
  })

/** `wanted`: `ok`, or the code of the refusal. The call is idempotent, so it is repeated after a 5xx. */
async function call(
  { world }: Site,
  at: Node,
  method: string,
  id: string,
  wanted = 'ok',
): Promise<void> {
  await world.eventually('a change of members gets a response', async () => {
    const response = await at.fetch(`/members/${id}`, { method })
    const body = (await response.json()) as { code?: string }
    soon(response.status < 500, body)
    must((body.code ?? 'ok') === wanted, 'a change of members gets the right response', {
      at: at.id,
      method,
      id,
      wanted,
      body,
    })
  })
}

async function waitingNode(site: Site, choice: number): Promise<Node> {
  const { world, number, shard } = site
  const node = world.newcomer(number, shard.nextId, nodeOf(site, choice), choice)
  await world.eventually('every member knows a node that waits', async () => {
    for (const member of healthy(shard, site.nodes)) {
      const { members } = await member.json<Cluster>('/cluster')
      soon(
        members.some(({ node_id, membership }) => node_id === node.id && membership === 'waiting'),
        members,
      )
    }
  })
  return node
}

/** A kill comes after the call: a member that has just started does not know who waits or is away. */
async function beside(
  { model, world }: Site,
  change: Promise<void>,
  step: (Step & { name?: string }) | null,
): Promise<void> {
  if (step?.name === 'restart') await change
  await Promise.all([change, step?.isPossible(model) && step.run(model, world)])
}

async function add(site: Site, { pick, meanwhile }: Drawn): Promise<void> {
  const { world, number, shard, nodes } = site
  const node = await waitingNode(site, pick)
  await beside(site, call(site, nodeOf(site, pick >> 1), 'PUT', node.id), meanwhile)
  shard.members.push(node.id)
  nodes.push(node)
  await world.ready([node])
  await checkMembers(shard, nodes, world)
  // An idle client cannot learn of a node.
  await world.sekali.shards[number]!.cluster()
}

async function placeOf(site: Site, which: string, choice: number): Promise<number> {
  const { trouble, members, size } = site.shard
  if (which === 'leader') return members.indexOf((await viewOf(site, choice)).leader!.node_id)
  return which === 'troubled' && trouble !== null ? trouble.node : choice % size
}

async function remove(site: Site, place: number, { pick, meanwhile }: Drawn): Promise<void> {
  const { model, world, number, shard, nodes } = site
  // Fewer than three nodes cannot bear the trouble of a voter.
  if (shard.trouble !== null && shard.trouble.node !== place && shard.size <= 3)
    await setTrouble(model, world, number)
  await viewOf(site, pick)
  const node = nodes.splice(place, 1)[0]!
  const { run } = node
  node.run = null
  // The successor of the only voter is promoted before that one goes.
  shard.hadTwoVoters ||= shard.voters.includes(node.id)
  shard.remove(place)
  world.disruptions += 1
  const removal = call(site, nodeOf(site, pick >> 1), 'DELETE', node.id)
  await beside(site, removal, meanwhile).finally(() => (world.disruptions += 1))
  await checkMembers(shard, nodes, world)
  if (run !== null) await exits(world, run, 'a removed node exits with 4')
  const canHear = healthy(shard, nodes).some(({ id }) => node.knew.includes(id))
  if (run === null ? canHear : pick % 3 === 0)
    await exits(world, node.launch(), 'a removed node does not start again')
  if (shard.size > 1 && !shard.hasAbsentee) await compareWithout(site, node)
}

async function compareWithout({ world, number, shard }: Site, removed: Node): Promise<void> {
  await world.eventually('compare does not miss a removed node', async () => {
    const options = { shards: [number], stale: [removed] }
    const ran = await world.command('compare', ['--shard', String(number), '--wait', '2'], options)
    soon(ran.code === 0 && ran.output.includes(`of ${shard.size} nodes`), ran)
  })
}

async function exits(world: World, { child, output }: Run, check: string): Promise<void> {
  const lastWords = () => output.stdout.slice(-600) + output.stderr.slice(-600)
  await world.eventually(check, async () => soon(child.exitCode !== null, lastWords()))
  must(child.exitCode === EXIT_REMOVED, check, `exit code ${child.exitCode}: ${lastWords()}`)
}

/** None of them changes anything, which the checks after the step see. */
const BAD_CALLS: Record<string, (site: Site, at: Node, choice: number) => Promise<void>> = {
  addMistyped: (site, at) => call(site, at, 'PUT', 'm1', 'not_connected'),
  removeMistyped: (site, at) => call(site, at, 'DELETE', 'm1', 'not_found'),
  addAgain: (site, at, choice) => call(site, at, 'PUT', picked(site.shard.members, choice)),
  async useRemovedId(site, at, choice) {
    const id = picked(site.shard.removed, choice)
    if (id === undefined) return
    await call(site, at, 'PUT', id, 'id_was_removed')
    await call(site, at, 'DELETE', id)
  },
  async removeTooMany(site, at) {
    const { size, voters, trouble } = site.shard
    if (size > 1 && !(size === 3 && voters.length === 3 && trouble?.kind === 'down')) return
    await site.world.eventually('a node notices that a voter is down', async () =>
      soon((await at.json<Cluster>('/cluster')).may_fail === 0, 'may_fail is not 0'),
    )
    await call(site, at, 'DELETE', at.id, 'would_lose_majority')
  },
  async neverAdd(site, at, choice) {
    const node = await waitingNode(site, choice)
    const { applied_index } = await node.json<Cluster>('/cluster')
    must(applied_index === 0, 'a node that waits gets nothing', { applied_index })
    await node.stop()
    await site.world.eventually('a node that has gone does not wait', async () => {
      for (const member of healthy(site.shard, site.nodes)) {
        const { members } = await member.json<Cluster>('/cluster')
        soon(
          members.every(({ node_id }) => node_id !== node.id),
          members,
        )
      }
    })
    await call(site, at, 'PUT', node.id, 'not_connected')
  },
}

function canGrow({ shard }: { shard: number }, model: Model): boolean {
  const { size, isFull } = picked(model.shards, shard)
  return size < MEMBERS_MAX && !isFull
}

export const MEMBER_STEPS: Kinds = {
  addNode: kind(
    { shard, pick, meanwhile },
    async (drawn, model, world) => add(await siteOf(drawn.shard, model, world), drawn),
    canGrow,
  ),

  removeNode: kind(
    { shard, target, pick, meanwhile },
    async (drawn, model, world) => {
      const site = await siteOf(drawn.shard, model, world)
      await remove(site, await placeOf(site, drawn.target, drawn.pick), drawn)
    },
    ({ shard }, model) => picked(model.shards, shard).size > 1,
  ),

  replaceNode: kind(
    { shard, target, pick, meanwhile },
    async (drawn, model, world) => {
      const site = await siteOf(drawn.shard, model, world)
      const place = await placeOf(site, drawn.target, drawn.pick)
      await add(site, { ...drawn, meanwhile: null })
      await remove(site, place, drawn)
    },
    canGrow,
  ),

  badMemberCall: kind(
    { shard, pick, name: oneOf(...Object.keys(BAD_CALLS)) },
    async ({ shard, pick, name }, model, world) => {
      const site = await siteOf(shard, model, world)
      await BAD_CALLS[name]!(site, nodeOf(site, pick), pick >> 1)
      await checkMembers(site.shard, site.nodes, world)
    },
    ({ shard }, model) => !picked(model.shards, shard).isFull,
  ),
}
