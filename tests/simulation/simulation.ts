// One simulated run from a seed to a verdict: a safety phase with any faults, a liveness phase with
// a healed majority, and then all there is to check.

import type { NodeReading } from '../../cluster/verify/ledger/final.ts'
import { Ledger, type Verdict } from '../../cluster/verify/ledger/ledger.ts'
import { scanDigest } from '../node/machine/events/digest-scan.ts'
import { broken } from './checks/broken.ts'
import { converged } from './checks/converged.ts'
import { equalStores } from './checks/equal-stores.ts'
import type { MarkCounts } from './checks/marks.ts'
import { QuickChecks } from './checks/quick-checks.ts'
import { TimeMovesByEntries } from './checks/time-checks.ts'
import { strike } from './faults/faults.ts'
import { healMajority } from './faults/healed-majority.ts'
import { Rollback } from './faults/rollback.ts'
import type { Plan } from './faults/swarm.ts'
import { Trace } from './run/trace.ts'
import { CacheClients } from './workloads/sim-cache.ts'
import { Calls } from './workloads/sim-calls.ts'
import { countersOf, readFrom, SimClients } from './workloads/sim-clients.ts'
import { Forgetting } from './workloads/sim-forgetting.ts'
import { Jobs } from './workloads/sim-jobs.ts'
import { LockClients } from './workloads/sim-locks.ts'
import { LogErasures } from './workloads/sim-log-erasing.ts'
import { Operator } from './workloads/sim-operator.ts'
import { startPacking } from './workloads/sim-packing.ts'
import { QueueWorkers } from './workloads/sim-queue.ts'
import { Upgrades } from './workloads/sim-upgrades.ts'
import { SimCluster } from './world/sim-cluster.ts'
import type { SimNode } from './world/sim-node.ts'
import { SECOND } from './world/world.ts'

/** Bounds of the liveness phase, in virtual time (I19). */
const CONVERGE_US = 60 * SECOND
const PUBLISH_TRIES = 40
const ELECTIONS_MAX = 15

export interface Report {
  readonly seed: number
  readonly traceHash: string
  readonly events: number
  readonly virtualSeconds: number
  readonly verdict: Verdict
  readonly answers: ReadonlyMap<string, number>
  readonly marks: MarkCounts
}

export class Simulation {
  readonly plan: Plan
  readonly cluster: SimCluster
  readonly ledger: Ledger
  readonly clients: SimClients
  readonly calls: Calls
  readonly cacheClients: CacheClients
  readonly lockClients: LockClients
  readonly queueWorkers: QueueWorkers
  readonly jobs: Jobs | null
  readonly upgrades: Upgrades
  readonly operator: Operator | null
  readonly #logErasures: LogErasures | null
  readonly #quick: QuickChecks | null

  constructor(plan: Plan, trace = new Trace()) {
    this.plan = plan
    this.ledger = new Ledger({ exclusive: !plan.forgets })
    this.cluster = new SimCluster(plan, trace)
    const { world, nodes, marks } = this.cluster
    this.clients = new SimClients(world, nodes, this.ledger, plan.workload, (mark) =>
      marks.hit(mark),
    )
    this.calls = new Calls(world, nodes)
    this.cacheClients = new CacheClients(world, nodes, this.calls)
    this.lockClients = new LockClients(world, nodes, this.clients, this.calls)
    this.queueWorkers = new QueueWorkers(world, nodes, this.clients, this.calls)
    this.cluster.observers.push(this.clients)
    this.upgrades = new Upgrades(this.cluster)
    if (plan.isUpgraded) {
      this.cluster.observers.push(this.upgrades)
      for (const node of this.cluster.nodes) node.release = 1
    }
    if (plan.cacheClients > 0) this.cluster.observers.push(this.cacheClients)
    if (plan.lockClients > 0) this.cluster.observers.push(this.lockClients)
    if (plan.queueWorkers > 0) this.cluster.observers.push(this.queueWorkers)
    if (plan.forgets) {
      this.clients.forgetting = new Forgetting(
        world,
        nodes,
        plan.forgets === 'by lasting rules',
        plan.logs !== false,
      )
      this.cluster.observers.push(this.clients.forgetting)
    }
    this.#logErasures = plan.erasesLogs
      ? new LogErasures(world, nodes, this.clients.forgetting!)
      : null
    if (this.#logErasures !== null) this.cluster.observers.push(this.#logErasures)
    if (plan.lockClients > 0) this.cluster.observers.push(new TimeMovesByEntries(world, nodes))
    this.jobs = plan.jobs ? new Jobs(this.cluster, this.clients.forgetting!) : null
    this.operator = plan.changes && new Operator(this.cluster, plan.changes)
    if (this.operator !== null) this.cluster.observers.push(this.operator)
    this.#quick = plan.quickDuplicates ? this.#watchQuickAnswers() : null
    this.cluster.burst = (node, publishes) => this.clients.burst(node, publishes)
    this.cluster.readAt = (node) => this.clients.readAt(node)
    this.cluster.eraseShifted = (...given) =>
      void this.clients.forgetting?.eraseShifted(...given).catch((error) => world.fail(error))
    world.afterStep = () => this.#judgeClients()
  }

  #watchQuickAnswers(): QuickChecks {
    const { world, machines, marks, observers } = this.cluster
    const onAnswer = () => marks.hit('a duplicate is answered without the log')
    const checks = new QuickChecks(world, machines, onAnswer)
    observers.push(checks)
    for (const node of machines) node.onOpened = (group) => checks.watch(node, group)
    return checks
  }

  /** Rejects with the first thing that is wrong. */
  async run(): Promise<Report> {
    const { cluster, plan } = this
    cluster.startAll()
    this.clients.start()
    if (plan.abandons) this.calls.start()
    this.cacheClients.start(plan.cacheClients)
    this.lockClients.start(plan.lockClients)
    if (plan.queueWorkers > 0) this.queueWorkers.start(plan.queueWorkers)
    if (this.jobs !== null) this.jobs.start()
    else this.clients.forgetting?.start()
    this.#logErasures?.start()
    if (plan.packs && !plan.logs) startPacking(cluster, () => this.#safety)
    if (plan.isUpgraded) this.upgrades.start()
    this.operator?.start()
    this.#strikeSoon()
    await cluster.world.run(plan.safetyUs)
    this.#safety = false
    this.clients.stop()
    this.calls.stop()
    this.cacheClients.stop()
    this.lockClients.stop()
    this.queueWorkers.stop()
    this.jobs?.stop()
    this.clients.forgetting?.stop()
    if (cluster.needsRestore) return this.#report(this.ledger.verdict())
    if (plan.isUpgraded) this.upgrades.finish()
    if (this.operator === null) await this.#healed()
    else await this.#healedAmidChanges(this.operator)
    if (plan.isUpgraded) await this.upgrades.ended()
    if (plan.cacheClients > 0) await this.cacheClients.ended()
    await this.lockClients.ended()
    if (plan.queueWorkers > 0) await this.queueWorkers.ended(plan.queueWorkers)
    await this.jobs?.ended()
    await this.clients.forgetting?.ended()
    await this.#logErasures?.ended()
    this.jobs?.checkIndexes()
    const verdict = await this.verdict()
    if (plan.endsWithRollback) await new Rollback(cluster).run()
    return this.#report(verdict)
  }
  #safety = true

  #strikeSoon(): void {
    const { world } = this.cluster
    const { faults: kinds, faultEveryUs } = this.plan
    if (kinds.length === 0) return
    const { faults } = world.streams
    world.after(faults.exponential(faultEveryUs), 'fault', () => {
      if (!this.#safety) return
      world.unsettled()
      strike(faults.pick(kinds), this.cluster)
      this.#strikeSoon()
    })
  }

  /**
   * A majority is healed, the rest stays broken: the majority goes on, in bounded time (I19). Then
   * all are healed.
   */
  async #healed(): Promise<void> {
    const { cluster } = this
    const { world, nodes } = cluster
    const core = this.#drawCore()
    cluster.heal(core)
    const terms = () => Math.max(...nodes.map(({ id }) => cluster.memories.of(id).term))
    const termBefore = terms()
    await world.until(
      () => converged(core) && this.clients.openAt(core) === 0,
      CONVERGE_US,
      `${core.map(({ id }) => id)} healed, elect and converge`,
    )
    for (const node of core) await this.#publishThrough(node)
    if (terms() - termBefore > ELECTIONS_MAX)
      broken('I19', `${terms() - termBefore} terms passed after the cluster was healed`)
    if (core.length < nodes.length) cluster.heal()
    await world.until(() => converged(nodes), CONVERGE_US, 'all healed, converge')
  }

  /** The same while members change. In the end, only the wished members are in service. */
  async #healedAmidChanges(operator: Operator): Promise<void> {
    const { cluster } = this
    operator.stop()
    const core = await healMajority(cluster, CONVERGE_US)
    for (const node of core) if (!operator.mayLeave(node)) await this.#publishThrough(node)
    cluster.heal()
    await operator.ended(CONVERGE_US)
    for (const node of cluster.nodes) await this.#publishThrough(node)
    await this.settled()
  }

  #drawCore(): readonly SimNode[] {
    const { nodes, amnesiacs, memories, world } = this.cluster
    const { faults } = world.streams
    // Who forgot needs all others; and a lost store is refilled by whoever holds the rest of the
    // log. Until it is, that node takes entries and counts, but sends no snapshot: the others of
    // a majority may all be behind the start of its log.
    if (amnesiacs.length > 0 || nodes.some((node) => node.status()?.standing !== 'member'))
      return nodes
    // A damaged snapshot costs a store as well as any fault does: the node itself empties it.
    if (nodes.some((node) => node.lacksStore || node.running?.replica.rebuilding)) return nodes
    if (faults.chance(0.5)) return nodes
    const core = faults.shuffle(nodes).slice(0, Math.floor(nodes.length / 2) + 1)
    // Damage that is not found yet costs a store, too, and with it the compacted entries.
    const heldByAll = Math.min(...core.map(({ id }) => memories.of(id).last))
    const mayLoseEntries = ({ logDisk, storeDisk }: SimNode) =>
      storeDisk.isDamaged && logDisk.held.first > heldByAll + 1
    return core.some(mayLoseEntries) ? nodes : core
  }

  async #publishThrough(node: SimNode): Promise<void> {
    const { world } = this.cluster
    let done = false
    const publish = async () => {
      for (let tries = 0; tries < PUBLISH_TRIES && !done; tries++) {
        const { number } = await this.clients.publishOnce(node)
        done = number > 0
      }
    }
    publish().catch((error) => world.fail(error))
    await world.until(() => done, 10 * SECOND, `a publish through ${node.id}, healed, is answered`)
  }

  /** Nobody waits any more, and all have applied all there is. */
  settled(): Promise<void> {
    const { world, nodes } = this.cluster
    const { network } = this.cluster
    const isSettled = () => this.clients.open === 0 && network.strays === 0 && converged(nodes)
    return world.until(isSettled, CONVERGE_US, 'all healed, converge')
  }

  converged(nodes: readonly SimNode[], withinUs: number): Promise<void> {
    return this.cluster.world.until(() => converged(nodes), withinUs, 'one leader, all applied')
  }

  /** Reads every node back and judges all that clients saw. */
  async verdict(): Promise<Verdict> {
    const { cluster } = this
    const { world, nodes } = cluster
    const quiet = () => cluster.network.strays === 0 && converged(nodes)
    await world.until(quiet, CONVERGE_US, 'all converge after the last publish')
    const readings: NodeReading[] = []
    const readAll = async () => {
      for (const node of nodes) readings.push(await this.#readBack(node))
    }
    readAll().catch((error) => world.fail(error))
    // A clock entry may come between two nodes. The counters of all are read at one instant.
    const isRead = () => readings.length === nodes.length && quiet()
    await world.until(isRead, CONVERGE_US, 'everything is read back')
    for (const [place, { running }] of nodes.entries()) {
      const { machine, backend } = running!
      readings[place]!.counters = countersOf(machine.stats(), backend.quickDuplicates?.unlogged)
    }
    this.#quick?.ended(nodes)
    await equalStores(nodes)
    const verdict = this.ledger.verdict()
    if (!verdict.clean) broken('ledger', verdict.violations[0]!.sentence)
    return verdict
  }

  /** All that a node holds, page by page, and its digest summed again from what is stored (I16). */
  async #readBack(node: SimNode): Promise<NodeReading> {
    const { machine } = node.running!
    const reading = this.ledger.readBack(node.id)
    for (let after: number | null = 0; after !== null;) {
      const request = { type: 'list', topic: null, after, consistency: 'local' } as const
      const page = await readFrom(machine, request, this.clients.forgetting)
      if (page.type !== 'page') throw new Error('a list is answered by a page')
      reading.add(page.events)
      after = page.through
    }
    const scan = await scanDigest(machine, node.store!)
    if (scan.found !== scan.digest || scan.faults.length > 0)
      broken('I16', `${node.id} holds ${scan.found}, shows ${scan.digest}: ${scan.faults[0]}`)
    return reading
  }

  #judged = 0
  #judgeClients(): void {
    const { violations } = this.ledger
    if (violations.length === this.#judged) return
    this.#judged = violations.length
    broken('ledger', violations[0]!.sentence)
  }

  #report(verdict: Verdict): Report {
    const { world } = this.cluster
    return {
      seed: this.plan.seed,
      traceHash: world.trace.hash,
      events: world.steps,
      virtualSeconds: world.nowUs / SECOND,
      verdict,
      answers: this.clients.answers,
      marks: this.cluster.marks.counts,
    }
  }
}
