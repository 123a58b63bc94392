// Starts the only voter in this process, as node/main.ts does, and stops it again.

import { existsSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { watching } from './steps.ts'

// Process 1 starts no thread to watch its writes, which would take most of the time of a start.
Object.defineProperty(process, 'pid', { value: 1 })

/** In the place of the number of events. */
const WAITS = 'nothing'

const POLL_MS = 20
const QUIET = { debug() {}, info() {}, warn() {}, error() {}, audit() {}, flush() {} }
const ENV = {
  ...{ NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:9000', HOST: '127.0.0.1' },
  ...{ PEER_HOST: '127.0.0.1', DISK_RESERVE_BYTES: '0' },
}

export async function nodeOf() {
  // Imported late, because steps.ts must first replace the functions of the file system.
  const load = (file: string) => import(path.join(import.meta.dirname, '../../..', file))
  const { startNode } = await load('node/node.ts')
  const { readConfig } = await load('node/config/config.ts')
  const { exitCodeOf } = await load('node/exit-codes.ts')
  const { LastCopyError } = await load('raft/ports.ts')
  let drawn = 0

  async function serve(config, damage, onFatal, use) {
    const node = await startNode(config, {
      ...{ log: QUIET, version: '0.0.0', damage, onFatal, wallMs: Date.now },
      monotonicMs: () => performance.now(),
      random: () => 0.5,
      drawStoreId: () => String(++drawn).padStart(32, '0'),
      drawLife: () => ++drawn,
      drawSalt: () => new Uint8Array(16),
    })
    const url = `http://127.0.0.1:${node.port}`
    const stats = async () => (await fetch(`${url}/stats`)).json()
    const { detail } = await (await fetch(`${url}/readyz`)).json()
    if (detail?.includes('sekali found')) return node.stop().then(() => WAITS)
    if (!config.isRescue) while (!(await fetch(`${url}/readyz`)).ok) await sleep(POLL_MS)
    await use?.(url)
    const { last_position } = await stats()
    // The mark goes in the background, and a failure is only logged.
    const hasMark = () => existsSync(path.join(config.dataDir, 'catching-up'))
    while (!config.isRescue && hasMark() && !watching.by?.hasFailed) await sleep(POLL_MS)
    await node.stop()
    return last_position
  }

  /** `damage`: the node would restart itself with it. */
  return async (dataDir: string, env: object, { damage, use } = {}) => {
    const { config } = readConfig({ ...ENV, ...env, DATA_DIR: dataDir }, () => ({}))
    const fatal = Promise.withResolvers()
    try {
      const served = serve({ ...config, port: 0, peerPort: 0 }, damage, fatal.reject, use)
      return { events: await Promise.race([served, fatal.promise]) }
    } catch (error) {
      const restarts = error instanceof LastCopyError && damage === undefined
      return { exit: exitCodeOf(error), error, damage: restarts ? 'damage' : undefined }
    }
  }
}
