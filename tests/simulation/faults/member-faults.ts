// Faults that wait for a change of voters. Only runs in which members change draw them.

import type { Entry, NodeId } from '../../../raft/core/types.ts'
import { type Config, changesVoters } from '../checks/configs.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { Stream } from '../world/stream.ts'
import { MS, SECOND } from '../world/world.ts'
import type { Fault } from './faults.ts'

const MOMENTS = ['written', 'sent', 'arrived', 'committed'] as const
type Moment = (typeof MOMENTS)[number]

export const MEMBER_FAULTS = {
  'the leader dies in a change': (cluster, random) =>
    atNextChange(cluster, random.pick(MOMENTS), (leader) => {
      leader.crash(random.chance(0.5) ? 'kill' : 'power')
      cluster.startSoon(leader, random.logarithmic(1 * MS, 3 * SECOND))
    }),

  'the leader is cut off in a change': (cluster, random) =>
    atNextChange(cluster, random.pick(MOMENTS), (leader, { added, removed }) => {
      const side = [leader.id, ...(random.chance(0.5) ? [...added, ...removed] : [])]
      cluster.later(random.logarithmic(200 * MS, 4 * SECOND), 'heal', partition(cluster, side))
    }),

  'a new voter misses its promotion': (cluster, random) =>
    atNextChange(cluster, 'sent', (leader, { added: [id] }) => {
      if (id === undefined) return
      const heal = partition(cluster, [id])
      cluster.later(random.logarithmic(5 * MS, 200 * MS), 'the leader dies', () => {
        leader.crash('kill')
        cluster.startSoon(leader, random.logarithmic(1 * MS, 3 * SECOND))
        heal()
      })
    }),

  'a node loses its directory in a change': (cluster, random) =>
    atNextChange(cluster, random.pick(MOMENTS), (_, { added, voters }) => {
      const node = cluster.node(random.pick([...added, ...added, ...voters]))
      if (!cluster.mayForget(node)) return
      node.crash('power')
      cluster.forget(node, 'lost', () => node.wipe())
      cluster.startSoon(node, random.logarithmic(1 * MS, 1 * SECOND))
    }),

  'a node is away for several changes': (cluster, random) => {
    const node = cluster.anyNode()
    const { configs } = cluster
    const until = configs.all.length + random.between(2, 5)
    const endUs = cluster.world.nowUs + 10 * SECOND
    const heal = partition(cluster, [node.id])
    const comeBack = () => {
      if (configs.all.length < until && cluster.world.nowUs < endUs)
        return cluster.later(100 * MS, 'still away', comeBack)
      heal()
      // The others may now need it for an election, among nodes of which it has never heard.
      const leader = cluster.leader()
      if (leader === null || random.chance(0.5)) return
      leader.crash('kill')
      cluster.startSoon(leader, random.logarithmic(200 * MS, 3 * SECOND))
    }
    comeBack()
  },

  'learners get no entries': (cluster, random) => {
    const watch = cluster.watch({
      sent: (_, message) => {
        const carriesLog = message.type === 'Append' || message.type === 'SnapshotOffer'
        if (carriesLog && !cluster.configs.isVoter(message.to)) cluster.network.hold(message)
      },
    })
    cluster.later(random.logarithmic(200 * MS, 8 * SECOND), 'they get the log', () => watch.end())
  },

  'a voter is vouched for before it has the log': (cluster, random) => {
    // What it has of the log ends under an old config, in which it may be a majority by itself.
    const node = random.pick([cluster.voters[0]!, random.pick(cluster.voters)])
    if (!cluster.mayForget(node)) return
    node.crash('power')
    cluster.forget(node, 'lost', () => node.wipe())
    cluster.startSoon(node, 0)
    const reach = random.pick([0, random.below(cluster.configs.committed.index + 1)])
    const watch = cluster.watch({
      sent: (_, message) => {
        if (message.to !== node.id) return
        const isBeyond =
          message.type === 'Append' && message.entries.some(({ index }) => index > reach)
        if (isBeyond || message.type === 'SnapshotOffer') cluster.network.hold(message)
      },
    })
    cluster.later(1 * SECOND, 'it restarts, and the leader dies', () => {
      for (const struck of [node, cluster.leader() ?? node]) {
        struck.crash('kill')
        cluster.startSoon(struck, struck === node ? 0 : SECOND)
      }
      cluster.later(2 * SECOND, 'it gets the log', () => watch.end())
    })
  },

  'two leaders change the voters': rivalChanges,
} satisfies Record<string, Fault>

/**
 * Ongaro's history (raft-dev, 2015). A leader's change reaches no old voter. Its successor reaches
 * one voter too few to commit under the old config, which may be enough under a change of its own.
 * Then the first leader returns, and is elected by its own new config.
 */
function rivalChanges(cluster: SimCluster, random: Stream): void {
  const { raft, tickUs } = cluster.plan.settings
  const electionUs = raft.electionTicks * tickUs
  atNextChange(cluster, 'sent', (first, { term, added, previous }) => {
    const healFirst = partition(cluster, [first.id, ...(random.chance(0.5) ? added : [])])
    const old = previous!.voters
    let reached: readonly NodeId[] | null = null
    const watch = cluster.watch({
      sent: ({ id }, message) => {
        if (message.type !== 'Append' || message.term <= term) return
        const others = random.shuffle(old.filter((voter) => voter !== id && voter !== first.id))
        reached ??= [id, ...others.slice(0, Math.floor(old.length / 2) - 1)]
        if (old.includes(message.to) && !reached.includes(message.to)) cluster.network.hold(message)
      },
    })
    cluster.later(4 * electionUs, 'the first leader returns', () => {
      watch.end()
      healFirst()
      cluster.later(4 * electionUs, 'heal', partition(cluster, reached ?? []))
    })
  })
}

/** Once, right after the step in which the next change of voters gets so far. */
function atNextChange(
  cluster: SimCluster,
  moment: Moment,
  strike: (leader: SimNode, change: Config) => void,
): void {
  const { configs } = cluster
  const known = configs.all.length
  const isNew = (config: Config | null): config is Config =>
    config !== null && changesVoters(config) && configs.all.indexOf(config) >= known
  const spring = (now: Moment, id: NodeId, config: Config | null) => {
    if (now !== moment || !isNew(config)) return
    watch.end()
    cluster.later(0, `a change is ${moment}`, () => {
      if (!cluster.isSettingBack) strike(cluster.node(id), config)
    })
  }
  const configIn = (entries: readonly Entry[]) => {
    const entry = entries.findLast(({ type }) => type === 'config')
    return entry === undefined ? null : configs.at(entry)
  }
  const watch = cluster.watch({
    writing: ({ id }, { entries }) => spring('written', id, configIn(entries)),
    sent: ({ id }, message) => {
      if (message.type === 'Append') spring('sent', id, configIn(message.entries))
    },
    arrived: (message) => {
      if (message.type === 'Append') spring('arrived', message.from, configIn(message.entries))
    },
    noted: ({ id }, { type, term, detail }) => {
      if (type === 'commit') spring('committed', id, configs.at({ index: +detail.index!, term }))
    },
  })
}

/** Cuts these nodes off from all others, also from those that start later. Returns what heals it. */
function partition({ machines, network }: SimCluster, side: readonly NodeId[]): () => void {
  const others = machines.map(({ id }) => id).filter((id) => !side.includes(id))
  const links = side.flatMap((a) => others.flatMap((b) => [[a, b] as const, [b, a] as const]))
  for (const [from, to] of links) network.cut(from, to)
  return () => {
    for (const [from, to] of links) network.heal(from, to)
  }
}
