// `sekali/testing`: a real cluster for the tests of your own program. You can break it in the ways
// that your program should survive.
//
//   await using cluster = await startCluster()
//   const sekali = new Sekali({ nodes: cluster.nodes })
//
// The nodes are processes on leased ports. Their data is in a temporary directory, which is deleted
// at the end.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { DataDir } from './local/data-dir.ts'
import { Links } from './local/links.ts'
import { removeMember, startMember, untilSettled } from './local/membership.ts'
import { leasePorts, portsOf } from './local/ports.ts'
import { ClusterProcesses, type NodeEnv } from './local/processes.ts'
import { IS_WINDOWS, isNewEnough, notOnWindows, TOO_OLD } from './node-version.mjs'

export interface ClusterOptions {
  /** One node starts faster. With three nodes, one may fail. By default 1. */
  readonly nodes?: 1 | 3
  /**
   * More environment variables for every node, such as CORS_ORIGINS. With CLIENTS_FILE, your own
   * environment needs SEKALI_TOKEN, of a client that may observe.
   */
  readonly env?: Readonly<Record<string, string>>
}

/** `node` is n1, n2, n3 or `leader`. By default `leader`. */
export interface TestCluster extends AsyncDisposable, Disposable {
  /** The URLs of the nodes, for `new Sekali({ nodes })` or any HTTP client. n1 comes first. */
  readonly nodes: readonly string[]
  /** The id of the leader. */
  leader(): Promise<string>
  /** Ends a node at once, like a power cut. Returns its id. */
  kill(node?: string): Promise<string>
  /** Starts a killed node. If the node runs, it is stopped first. */
  restart(node?: string): Promise<string>
  /** Cuts a node off from the others. Clients can still reach it. */
  partition(node?: string): Promise<string>
  /** Starts another node and makes it a member. Returns its id, such as n4. */
  add(): Promise<string>
  /** Removes a member for good. Resolves when its process has ended. */
  remove(node?: string): Promise<string>
  /** Starts killed nodes and repairs all links. Resolves when all nodes follow one leader. */
  heal(): Promise<void>
  /** Ends the nodes and deletes their data. `using` and `await using` do this for you. */
  close(): Promise<void>
}

/** A single node needs no heartbeats from others, so it may lead at once. */
const ALONE: NodeEnv = { HEARTBEAT_MS: '10', ELECTION_TIMEOUT_MS: '100' }

/** Resolves when the cluster accepts events. */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  if (IS_WINDOWS) throw new Error(notOnWindows('startCluster()'))
  if (!isNewEnough(process.version)) throw new Error(TOO_OLD)
  const { nodes: count = 1, env = {} } = options
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-test-'))
  const { basePort, release } = await leasePorts()
  const links = await Links.open(portsOf(count, basePort))
  const cluster = new ClusterProcesses({
    ...{ dataDir: DataDir.open(directory), count, basePort, temporary: directory },
    // The system still has everything that a killed process has written. So a test need not wait
    // for the disk.
    env: { FSYNC: 'off', ...(count === 1 && ALONE), ...env },
    envOf: (id) => links.envOf(id),
  })
  cluster.on('removed', (id) => links.remove(id))

  /** Makes a method of an action. The method takes the name of a node, and returns its id. */
  const onNode =
    (act: (id: string) => unknown) =>
    async (node = 'leader'): Promise<string> => {
      const id = node === 'leader' ? await cluster.waitForLeader() : node
      if (!cluster.ids.includes(id)) {
        throw new RangeError(`there is no node ${id}, only ${cluster.ids.join(', ')}`)
      }
      await act(id)
      return id
    }
  let closed: Promise<void> | null = null
  const close = (): Promise<void> => {
    closed ??= end()
    return closed
  }
  const end = async (): Promise<void> => {
    cluster.killAllNow()
    await cluster.stopAll()
    await links.close()
    release()
    rmSync(directory, { recursive: true, force: true })
  }
  const testCluster: TestCluster = {
    get nodes() {
      return cluster.urls
    },
    leader: () => cluster.waitForLeader(),
    kill: onNode((id) => cluster.kill(id)),
    restart: onNode((id) => cluster.restart(id)),
    partition: onNode((id) => links.set(id, { cut: 'drop' })),
    add: () => addNode(cluster, links),
    remove: onNode((id) => removeNode(cluster, id)),
    heal: async () => {
      for (const id of cluster.ids) {
        links.set(id, {})
        if (cluster.pid(id) === null) cluster.start(id)
      }
      await cluster.waitForAll()
    },
    close,
    [Symbol.asyncDispose]: close,
    [Symbol.dispose]: () => void close(),
  }
  try {
    cluster.startAll()
    await cluster.waitForAll()
    return testCluster
  } catch (error) {
    await close()
    throw error
  }
}

async function addNode(cluster: ClusterProcesses, links: Links): Promise<string> {
  const id = await startMember(cluster, links)
  await untilSettled(cluster)
  return id
}

async function removeNode(cluster: ClusterProcesses, id: string): Promise<void> {
  await removeMember(cluster, id)
  await untilSettled(cluster)
  await cluster.retire(id)
}
