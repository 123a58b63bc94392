// Steps that kill nodes, and that give one of them a wrong clock or a full disk.

import { rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkMembers, DAY_SEC, healthy, soon } from '../checks.ts'
import { type Model, must, type Shard, SKEW_DAYS, type Trouble } from '../model.ts'
import { DAY_MS, type Node, type World } from '../world.ts'
import { type Kinds, kind, oneOf, pick, picked } from './step.ts'

/** A start that has written no table by then is killed anyway. */
const START_MS = 500

/** Gives each node its clock and its disk, and waits until it has noticed. */
export async function setMachines(model: Model, world: World): Promise<void> {
  const machines = model.shards.flatMap(({ trouble }, number) =>
    world.nodes[number]!.map((node, place) => {
      const kind = trouble?.node === place ? trouble.kind : null
      const skew = kind === 'clock ahead' ? SKEW_DAYS : kind === 'clock behind' ? -SKEW_DAYS : 0
      return { node, skew, isDiskLow: kind === 'low disk', isDown: kind === 'down' }
    }),
  )
  await world.disarm()
  await Promise.all(
    machines.map(({ node, skew, isDiskLow }) =>
      node.set({ clockOffsetMs: world.offsetMs + skew * DAY_MS, isDiskLow }),
    ),
  )
  for (const { node, skew, isDiskLow } of machines.filter(({ isDown }) => !isDown))
    await world.eventually('a node reports its clock and its disk', async () => {
      const [offset = skew * DAY_SEC] = await node.metric('sekali_clock_offset_seconds')
      const [low] = await node.metric('sekali_disk_low')
      soon(Math.round(offset / DAY_SEC) === skew && low === Number(isDiskLow), { offset, low })
    })
}

/** Ends the trouble that a shard has, and begins another. */
export async function setTrouble(
  model: Model,
  world: World,
  choice: number,
  choose: (shard: Shard) => Trouble | null = () => null,
): Promise<void> {
  const shard = picked(model.shards, choice)
  const nodes = picked(world.nodes, choice)
  await world.disarm()
  if (shard.trouble !== null) {
    shard.trouble = null
    for (const node of nodes) if (node.run === null) node.start()
    await setMachines(model, world)
    await world.ready(nodes)
    await checkMembers(shard, nodes, world)
  }
  const trouble = choose(shard)
  shard.trouble = trouble
  if (trouble?.kind === 'down') {
    nodes[trouble.node]!.knew = [...shard.members]
    await nodes[trouble.node]!.stop()
  }
  await setMachines(model, world)
}

const running = (world: World): Node[] => world.nodes.flat().filter(({ run }) => run !== null)
const shard = oneOf(0, 1)
const hasPeers = ({ shard }: { shard: number }, model: Model): boolean =>
  picked(model.shards, shard).size > 1

/** Two voters have none. */
const atSpareNode = (kind: Trouble['kind'], { spare }: Shard, choice: number): Trouble | null =>
  spare.length === 0 ? null : { kind, node: picked(spare, choice) }

export const FAULT_STEPS: Kinds = {
  restart: kind(
    { pick, signal: oneOf<NodeJS.Signals>('SIGKILL', 'SIGKILL', 'SIGTERM') },
    async ({ pick, signal }, _, world) => {
      await world.disarm()
      const node = picked(running(world), pick)
      await node.stop(signal)
      node.start()
    },
  ),

  killDuringStart: kind({ pick, times: oneOf(1, 2, 3) }, async ({ pick, times }, _, world) => {
    await world.disarm()
    const node = picked(running(world), pick)
    await node.stop()
    for (let left = times; left > 0; left -= 1) {
      const { promise: written, resolve } = Promise.withResolvers<void>()
      const watcher = node.onTable(resolve)
      node.start()
      await Promise.race([written, sleep(START_MS)])
      watcher.close()
      await node.stop()
    }
    node.start()
  }),

  /** The node dies and starts again during a later step, when it writes its next table. */
  killAtNextTable: kind({ pick }, async ({ pick }, _, world) => {
    await world.disarm()
    const node = picked(running(world), pick)
    let restarted: Promise<void> | undefined
    const watcher = node.onTable(() => {
      watcher.close()
      restarted ??= node
        .stop()
        .then(() => node.start())
        .catch(world.fail)
    })
    world.disarm = async () => {
      watcher.close()
      await restarted
    }
  }),

  killAll: kind({ shard, pick }, async ({ shard, pick }, model, world) => {
    await world.disarm()
    const nodes = picked(world.nodes, shard).filter(({ run }) => run !== null)
    await Promise.all(nodes.map((node) => node.stop()))
    const first = picked(nodes, pick)
    first.start()
    const { ok } = await world.eventually('a node starts', () => first.fetch('/readyz'))
    const isSoleVoter = picked(model.shards, shard).voters.join() === first.id
    must(!ok || isSoleVoter, 'a node without a majority is not ready', first.url)
    for (const node of nodes) if (node !== first) node.start()
    await world.ready(healthy(picked(model.shards, shard), picked(world.nodes, shard)))
  }),

  /** A single node builds its store again: from its log, or from its own events if that is compacted. */
  repair: kind(
    { shard },
    async ({ shard }, _, world) => {
      await world.disarm()
      const node = picked(world.nodes, shard)[0]!
      await node.stop()
      writeFileSync(path.join(node.directory, 'state', 'CURRENT'), 'torn')
      node.start()
      await world.ready([node])
      rmSync(path.join(node.directory, 'state.damaged'), { recursive: true })
      // A repair from events replaces the process, which closes the channel that sets its clock and disk.
      if (node.run!.child.connected) return
      await node.stop()
      node.start()
      await world.ready([node])
    },
    (step, model) => !hasPeers(step, model),
  ),

  secondProcess: kind({ pick, times: oneOf(1, 3) }, async ({ pick, times }, _, world) => {
    await world.disarm()
    const node = picked(running(world), pick)
    await world.eventually('a node starts', () => node.json('/stats'))
    for (let left = times; left > 0; left -= 1) {
      const { child, output } = node.launch({ PORT: world.port(32) })
      await world.eventually('a second process on a folder is refused', async () =>
        soon(child.exitCode, output),
      )
    }
  }),

  nodeDown: kind(
    { shard, pick },
    ({ shard, pick }, model, world) =>
      setTrouble(model, world, shard, (troubled) => atSpareNode('down', troubled, pick)),
    hasPeers,
  ),

  wrongClock: kind(
    { shard, kind: oneOf('clock ahead', 'clock behind') },
    ({ shard, kind }, model, world) =>
      setTrouble(model, world, shard, (troubled) => {
        troubled.oddNode ??= troubled.members[troubled.spare.at(-1)!]!
        const node = troubled.members.indexOf(troubled.oddNode)
        return troubled.spare.includes(node) ? { kind, node } : null
      }),
    hasPeers,
  ),

  lowDisk: kind({ shard, pick }, ({ shard, pick }, model, world) =>
    setTrouble(model, world, shard, (troubled) =>
      troubled.size === 1 ? { kind: 'low disk', node: 0 } : atSpareNode('low disk', troubled, pick),
    ),
  ),

  heal: kind(
    { shard },
    ({ shard }, model, world) => setTrouble(model, world, shard),
    ({ shard }, model) => picked(model.shards, shard).trouble !== null,
  ),
}
