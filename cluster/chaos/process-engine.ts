// The cluster as processes on this machine. They are killed with SIGKILL, paused with SIGSTOP, cut
// off by proxies on their links, and slowed down by strace. If a node ends by itself, this is
// reported, and the node is started again.
//
// There are proxies only if the scenario needs them, because they make the cluster slower.

import { rmSync } from 'node:fs'
import { DataDir } from '../local/data-dir.ts'
import { Engine, type FaultType, type LinkFault, type Order } from '../local/engine.ts'
import { exitText } from '../local/exits.ts'
import { Links } from '../local/links.ts'
import { portsOf } from '../local/ports.ts'
import { ClusterProcesses } from '../local/processes.ts'
import { SlowDisk, slowDiskLacks } from './slow-disk.ts'

export interface ProcessEngineOptions {
  readonly directory: string
  /** See ClusterProcesses. */
  readonly temporary?: string | undefined
  readonly count: number
  readonly basePort: number
  /** True if each link has a proxy. */
  readonly links: boolean
}

export class ProcessEngine extends Engine {
  override readonly name = 'process'
  override readonly lacking: ReadonlyMap<FaultType, string>
  readonly #cluster: ClusterProcesses
  readonly #crashes: string[] = []
  /** Null if the nodes are connected directly. */
  readonly #links: Links | null
  readonly #slowDisks = new Map<string, SlowDisk>()

  private constructor(cluster: ClusterProcesses, links: Links | null, noSlowDisk: string | null) {
    super(new Map(cluster.ids.map((id) => [id, cluster.url(id)])))
    this.lacking = new Map(noSlowDisk === null ? [] : [['slow-disk', noSlowDisk]])
    this.#cluster = cluster
    this.#links = links
    cluster.on('started', (id) => this.countLife(id))
    cluster.on('exited', (exit) => {
      if (!exit.wanted) this.#crashes.push(exitText(exit))
    })
  }

  static async open(options: ProcessEngineOptions): Promise<ProcessEngine> {
    const { directory, temporary, count, basePort } = options
    const links = options.links ? await Links.open(portsOf(count, basePort)) : null
    const cluster = new ClusterProcesses({
      dataDir: DataDir.open(directory),
      count,
      basePort,
      temporary,
      supervise: true,
      envOf: (id) => links?.envOf(id) ?? {},
    })
    return new ProcessEngine(cluster, links, await slowDiskLacks())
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
