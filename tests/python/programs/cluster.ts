// Runs real nodes for pytest until stdin ends. Each line is a command, and gets one line of JSON.

import path from 'node:path'
import { createInterface } from 'node:readline'
import { DataDir } from '../../../cluster/local/data-dir.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../../cluster/local/processes.ts'

const { directory, count, entry, env } = JSON.parse(process.argv[2]!)
const { basePort, release } = await leasePorts()
const dataDir = DataDir.open(path.join(directory, 'data'))
const cluster = new ClusterProcesses({
  dataDir,
  count,
  basePort,
  env: { FSYNC: 'on', ...env },
  ...(entry && { entry }),
})

/** Returns the URLs, the leader's first. */
async function heal(): Promise<string[]> {
  for (const id of cluster.ids) if (!cluster.signal(id, 'SIGCONT')) cluster.start(id)
  return [...new Set([cluster.url(await cluster.waitForAll()), ...cluster.urls])]
}

const commands: Record<string, () => Promise<unknown>> = {
  heal,
  async add() {
    const id = cluster.add()
    cluster.start(id)
    return cluster.url(id)
  },
  retire: async () => cluster.ids.includes('n1') && cluster.retire('n1'),
  kill: async () => cluster.kill(await cluster.waitForLeader()),
  freeze: async () => cluster.signal(await cluster.waitForLeader(), 'SIGSTOP'),
}

try {
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify((await commands[line]!()) ?? null))
  }
} finally {
  cluster.killAllNow()
  await cluster.stopAll()
  release()
}
