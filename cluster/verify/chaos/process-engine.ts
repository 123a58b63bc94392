// The cluster as processes on this machine. They are killed with SIGKILL, paused with SIGSTOP, cut
// off by proxies on their links, and slowed down by strace. If a node ends by itself, this is
// reported, and the node is started again.
//
// There are proxies only if the scenario needs them, because they make the cluster slower.

import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { DataDir } from '../../local/data-dir.ts'
import {
  Engine,
  type FaultType,
  type LinkFault,
  MEMBER_FAULTS,
  type MemberFault,
  type Order,
} from '../../local/engine.ts'
import { exitText, wasRemoved } from '../../local/exits.ts'
import { Links } from '../../local/links.ts'
import { removeMember, startMember, untilSettled } from '../../local/membership.ts'
import { NODES_MAX, portsOf } from '../../local/ports.ts'
import { ClusterProcesses, type NodeEnv } from '../../local/processes.ts'
import { SlowDisk, slowDiskLacks } from './slow-disk.ts'

/** For a new node, which copies all events of the run. */
const CATCH_UP_MS_MAX = 120_000

export interface ProcessEngineOptions {
  readonly directory: string
  /** See ClusterProcesses. */
  readonly temporary?: string | undefined
  readonly count: number
  readonly basePort: number
  /** True if each link has a proxy. */
  readonly links: boolean
  readonly env?: NodeEnv
}

export class ProcessEngine extends Engine {
  override readonly name = 'process'
  override readonly lacking: ReadonlyMap<FaultType, string>
  readonly #cluster: ClusterProcesses
  readonly #crashes: string[] = []
  /** Null if the nodes are connected directly. */
  readonly #links: Links | null
  readonly #leaving = new Set<string>()
  readonly #slowDisks = new Map<string, SlowDisk>()

  private constructor(cluster: ClusterProcesses, links: Links | null, noSlowDisk: string | null) {
    super(new Map(cluster.ids.map((id) => [id, cluster.url(id)])))
    const lacking = new Map<FaultType, string>(
      noSlowDisk === null ? [] : [['slow-disk', noSlowDisk]],
    )
    for (const [fault, added] of [
      ['add', 2],
      ['replace', 1],
    ] as const) {
      if (cluster.ids.length + added > NODES_MAX)
        lacking.set(fault, `a cluster has at most ${NODES_MAX} members`)
    }
    // The first change would make one of them a learner.
    if (cluster.ids.length % 2 === 0) {
      for (const fault of MEMBER_FAULTS) lacking.set(fault, 'it needs an odd number of nodes')
    }
    this.lacking = lacking
    this.#cluster = cluster
    this.#links = links
    cluster.on('started', (id) => this.countLife(id))
    cluster.on('exited', (exit) => {
      if (!exit.wanted && !(wasRemoved(exit) && this.#leaving.has(exit.id)))
        this.#crashes.push(exitText(exit))
    })
  }

  static async open(options: ProcessEngineOptions): Promise<ProcessEngine> {
    const { directory, temporary, count, basePort, env = {} } = options
    const links = options.links ? await Links.open(portsOf(count, basePort)) : null
    const cluster = new ClusterProcesses({
      dataDir: DataDir.open(directory),
      count,
      basePort,
      temporary,
      env,
      supervise: true,
      envOf: (id) => links?.envOf(id) ?? {},
    })
    return new ProcessEngine(cluster, links, await slowDiskLacks())
  }

  pid(id: string): number | null {
    return this.#cluster.pid(id)
  }

  override async crashes(): Promise<readonly string[]> {
    return this.#crashes
  }

  override async startAll(): Promise<void> {
    this.#cluster.startAll()
    await this.#cluster.waitForAll()
  }

  protected override async carryOut(id: string, order: Order): Promise<void> {
    if (order === 'kill') await this.#cluster.kill(id)
    else if (order === 'stop') await this.#cluster.stop(id)
    else if (order === 'start') this.#cluster.start(id)
    else this.#cluster.signal(id, order === 'pause' ? 'SIGSTOP' : 'SIGCONT')
  }

  override async setLinks(id: string, fault: LinkFault): Promise<void> {
    this.#links?.set(id, fault)
  }

  override async slowDisk(id: string, delayMs: number): Promise<void> {
    await this.#slowDisks.get(id)?.end()
    this.#slowDisks.delete(id)
    const pid = this.#cluster.pid(id)
    if (delayMs > 0 && pid !== null) this.#slowDisks.set(id, new SlowDisk(pid, delayMs))
  }

  override async changeMembers(fault: MemberFault, id: string, holdMs: number): Promise<void> {
    const cluster = this.#cluster
    const added: string[] = []
    const add = async () => void added.push(await startMember(cluster, this.#links))
    const serve = async (): Promise<void> => {
      await untilSettled(cluster)
      await cluster.waitForAll(CATCH_UP_MS_MAX)
      for (const one of added.splice(0)) this.setUrl(one, cluster.url(one))
    }
    if (fault === 'lost-disk') {
      await this.harm(id, 'kill')
      rmSync(cluster.dataDir.nodeDir(id), { recursive: true })
      await sleep(holdMs)
      await this.mend(id)
      await cluster.waitForAll(CATCH_UP_MS_MAX)
      return serve()
    }
    if (fault === 'remove') {
      await this.#remove(id)
      await sleep(holdMs)
    }
    await add()
    if (fault === 'add') {
      await add()
      const [extra] = added
      await serve()
      await sleep(holdMs)
      await this.#remove(extra!)
    }
    if (fault !== 'remove') await this.#remove(id)
    await serve()
  }

  /** Clients stop using the node first, as they would behind a load balancer. */
  async #remove(id: string): Promise<void> {
    const cluster = this.#cluster
    this.#leaving.add(id)
    this.setUrl(id, null)
    await removeMember(cluster, id, { waitsForHealth: true })
    await untilSettled(cluster)
    await cluster.retire(id)
    this.#links?.remove(id)
    rmSync(cluster.dataDir.nodeDir(id), { recursive: true, force: true })
  }

  override async close(keepData: boolean): Promise<string | null> {
    for (const id of this.ids) await this.slowDisk(id, 0)
    await this.#cluster.stopAll()
    await this.#links?.close()
    const { path } = this.#cluster.dataDir
    if (keepData) return path
    rmSync(path, { recursive: true, force: true })
    return null
  }
}
