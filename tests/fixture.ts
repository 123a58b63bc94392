// Gives a test real nodes with fsync on, their ports, links and clients, and tears all of it down.
//
//   test('…', async ({ cluster, sekali }) => { … })           three nodes that follow a leader
//   test('…', async ({ newCluster, directory }) => { … })     any others
//   const cluster = await clusterOfFile()                     one cluster for all tests of a file

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, test as base, beforeAll } from 'vitest'
import { Sekali, type SekaliOptions } from '../client/sekali.ts'
import { NodeClient } from '../cluster/commands/common/node-client.ts'
import { DataDir } from '../cluster/local/data-dir.ts'
import { Links } from '../cluster/local/links.ts'
import { leasePorts, type PortLease, portsOf } from '../cluster/local/ports.ts'
import { type ClusterOptions, ClusterProcesses } from '../cluster/local/processes.ts'

interface Options
  extends Partial<Pick<ClusterOptions, 'count' | 'ids' | 'env' | 'envOf' | 'entry' | 'supervise'>> {
  /** Holds the directories of the nodes. By default a new one. */
  readonly data?: string
  /** By default a new lease. */
  readonly ports?: PortLease
  /** Leads the peer links through proxies in the test's process, so that `links` can cut them. */
  readonly hasLinks?: boolean
  /** False if the test starts the nodes itself. */
  readonly isStarted?: boolean
}

export type NewCluster = (options?: Options) => Promise<Cluster>

/** The log soon loses its first entry, so that the store is the only copy. */
export const SHORT_LOG = {
  ...{ LOG_KEEP_BYTES: '0', SEGMENT_BYTES: '1048576', CHECKPOINT_BYTES: '1048576' },
  ...{ FRAME_BYTES_MAX: '1048576', BODY_BYTES_MAX: '400000', EVENT_BYTES_MAX: '400000' },
  BATCH_EVENTS_MAX: '100',
}

export const test = base.extend<{
  teardown: Teardown
  directory: string
  ports: PortLease
  newCluster: NewCluster
  cluster: Cluster
  sekali: Sekali
}>({
  async teardown({ task: _ }, use) {
    const teardown = new Teardown()
    await use(teardown)
    await teardown.run()
  },
  directory: ({ teardown }, use) => use(newDirectory(teardown)),
  ports: async ({ teardown }, use) => use(await newPorts(teardown)),
  newCluster: ({ teardown }, use) =>
    use(async (options = {}) => {
      const cluster = await create(teardown, options)
      if (options.isStarted !== false) await cluster.up()
      return cluster
    }),
  cluster: async ({ newCluster }, use) => use(await newCluster()),
  sekali: ({ cluster }, use) => use(cluster.client()),
})

/** The nodes start in a `beforeAll`, after the hooks that the file has registered so far. */
export async function clusterOfFile(options: Options = {}): Promise<Cluster> {
  const cluster = await create(teardownOfFile(), options)
  if (options.isStarted !== false) beforeAll(async () => void (await cluster.up()))
  return cluster
}

export const directoryOfFile = (): string => newDirectory(teardownOfFile())

export type { Cluster }

class Cluster extends ClusterProcesses {
  readonly ports: PortLease
  readonly links: Links | undefined
  /** One for each founder, n1 first. They neither retry nor turn to another node. */
  readonly clients = this.urls.map(
    (url) => new NodeClient(url, { connections: 32, timeoutMs: 60_000 }),
  )
  readonly #teardown: Teardown

  constructor(
    options: ClusterOptions,
    ports: PortLease,
    links: Links | undefined,
    teardown: Teardown,
  ) {
    super(options)
    this.ports = ports
    this.links = links
    this.#teardown = teardown
    for (const client of this.clients) teardown.add(() => client.close())
    teardown.add(() => this.isOver || this.stopAll(0))
  }

  /** Starts the nodes that do not run. Resolves with the leader when all follow it. */
  up(): Promise<string> {
    for (const id of this.ids) if (this.pid(id) === null) this.start(id)
    return this.waitForAll()
  }

  client(options: Partial<SekaliOptions> = {}): Sekali {
    const sekali = new Sekali({ nodes: this.urls, ...options })
    this.#teardown.add(() => sekali.close())
    return sekali
  }
}

async function create(teardown: Teardown, options: Options): Promise<Cluster> {
  const { count = 3, data = newDirectory(teardown), ports = await newPorts(teardown) } = options
  const { basePort } = ports
  const links = options.hasLinks ? await Links.open(portsOf(count, basePort)) : undefined
  teardown.add(() => links?.close())
  const env = { FSYNC: 'on', ...options.env }
  const envOf = (id: string) => ({ ...links?.envOf(id), ...options.envOf?.(id) })
  const dataDir = DataDir.open(data)
  return new Cluster({ ...options, count, basePort, dataDir, env, envOf }, ports, links, teardown)
}

function newDirectory(teardown: Teardown): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-fixture-'))
  teardown.add(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }))
  return directory
}

async function newPorts(teardown: Teardown): Promise<PortLease> {
  const ports = await leasePorts()
  teardown.add(ports.release)
  return ports
}

function teardownOfFile(): Teardown {
  const teardown = new Teardown()
  afterAll(() => teardown.run())
  return teardown
}

/** Runs its steps in reverse order, also after one of them has failed. */
class Teardown {
  readonly #steps: (() => unknown)[] = []

  add(step: () => unknown): void {
    this.#steps.push(step)
  }

  async run(): Promise<void> {
    try {
      await this.#steps.pop()?.()
    } finally {
      if (this.#steps.length > 0) await this.run()
    }
  }
}
