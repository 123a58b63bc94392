// The only voter n1 and its learner n2 in one process, with the real log and the real LevelDB.
// The clock moves, and a message arrives, only when no disk is busy. So each run makes the same calls.

import { hash } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { CAPABILITIES } from '../../../node/capabilities/index.ts'
import { readConfig } from '../../../node/config/config.ts'
import { openStore } from '../../../node/data-dir/open-store.ts'
import { prepare } from '../../../node/data-dir/prepare.ts'
import { jobRunner } from '../../../node/data-dir/restore/jobs.ts'
import { openGroup } from '../../../node/group/group.ts'
import { raftSettings } from '../../../node/group/raft-settings.ts'
import { NEWEST_LOG_FORMAT } from '../../../node/machine/formats/log-format.ts'
import { tenantsOf } from '../../../node/machine/records/replicated-records.ts'
import { realFiles } from '../../../raft/log/files.ts'
import { LogOnDisk } from '../../../raft/log/log-on-disk.ts'

const PATIENCE_MS = 600_000
const { config } = readConfig({ NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:9000' }, () => ({}))
const settings = raftSettings(config)

export const clock = { nowMs: 0 }
const running = new Map()
const links = new Map()
const messages = []
let whenIdle = null

process.on('beforeExit', () => setImmediate(step))

function step() {
  if (messages.length > 0) return messages.shift()()
  if (whenIdle?.holds()) {
    whenIdle.resolve()
    whenIdle = null
    return
  }
  clock.nowMs += settings.tickMs
  if (clock.nowMs > PATIENCE_MS) throw new Error(`the history is stuck at ${whenIdle?.holds}`)
  for (const node of running.values()) node.tick()
}

export const until = (holds = () => true) =>
  new Promise((resolve) => {
    whenIdle = { holds, resolve }
  })

function transportOf(id) {
  const own = { store: '', cluster: '', events: null }
  const meetPeers = () => {
    for (const [peer, other] of links) {
      if (peer === id || other.cluster !== own.cluster) continue
      other.events.met(id, own.store)
      own.events.met(peer, other.store)
    }
  }
  return {
    async start(events) {
      own.events = events
      links.set(id, own)
      messages.push(meetPeers)
    },
    announce(store, founders) {
      own.store = store
      own.cluster = founders.join()
      if (own.events !== null) messages.push(meetPeers)
    },
    send(message) {
      const other = links.get(message.to)
      if (other?.cluster === own.cluster || message.type === 'Invite')
        messages.push(() => other?.events.message(message))
    },
    close: async () => void links.delete(id),
  }
}

/** `life`: a number that no earlier process had. */
export async function startNode(id, { directory, life, onFatal, repairs = false }) {
  const dataDir = path.join(directory, id)
  const stateDirectory = path.join(dataDir, 'state')
  const members = id === 'n1' ? ['n1'] : ['n1', 'n2']
  const logOptions = {
    directory: path.join(directory, id, 'log'),
    nodeId: id,
    members,
    drawStoreId: () => hash('md5', `${id} ${life}`),
    files: realFiles,
    fsync: true,
    segmentBytes: 4_096,
    keepBytes: 0,
  }
  mkdirSync(dataDir, { recursive: true })
  const purpose = repairs
    ? { type: 'repair', damage: 'a test' }
    : { type: 'serve', restoreFrom: null }
  const options = { dataDir, stateDirectory, logOptions, log: { warn() {}, info() {} } }
  await prepare(dataDir, purpose, { run: jobRunner(() => options) })
  const database = await openStore(dataDir, 0, {
    onWriteFailure: onFatal,
  })
  const log = new LogOnDisk(logOptions)
  const group = await openGroup({
    ...config.limits,
    ...settings,
    nodeId: id,
    peerUrls: new Map(members.map((member) => [member, `http://${member}:9000`])),
    raft: {
      ...settings.raft,
      life: life * PATIENCE_MS + clock.nowMs,
      seed: 1,
      spareStore: hash('md5', `spare ${id} ${life}`),
    },
    database,
    log,
    transport: transportOf(id),
    tenants: tenantsOf(CAPABILITIES),
    chunkBytesMax: 1_024,
    unsavedBytesMax: 4_096,
    blockPositions: 16,
    spanBlocks: 2,
    filterSavedAfter: 1,
    fsync: true,
    shard: null,
    formatKnownForMs: 0,
    newestFormatOf: () => NEWEST_LOG_FORMAT,
    linked: (peer) => links.has(peer),
    reaches: (peer) => links.has(peer),
    isReady: () => false,
    clientUrl: () => null,
    monotonicMs: () => clock.nowMs,
    wallMs: () => 1.7e12 + clock.nowMs,
    drawSalt: () => new Uint8Array(16),
    schedule: setImmediate,
    onFatal,
    onStateDamaged: (cause) => onFatal(new Error(`${id} gives up its store: ${cause}`)),
  })
  await group.replica.join()
  running.set(id, group)
  const stop = async () => {
    running.delete(id)
    await group.replica.stop()
    await log.close()
    await group.machine.close()
  }
  return { ...group, stop }
}
