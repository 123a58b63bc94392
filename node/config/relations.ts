// Checks settings that depend on each other, when the node starts. Without these checks, a wrong
// combination might cause trouble only months later, when a node fails.

import { LOGS_BODY_BYTES_DEFAULT } from '../../client/contract/api/logs.ts'
import {
  ENTRY_OVERHEAD_BYTES_MAX,
  EVENT_OVERHEAD_BYTES_MAX,
  TARGET_EVENT_BYTES,
  TARGET_EVENTS_PER_SECOND,
} from './limits.ts'
import { isLoopback } from './peers.ts'
import type { Config } from './settings.ts'

/** If the secret is short, an attacker can find it by trying all possible secrets. */
export const SECRET_CHARACTERS_MIN = 32

export function brokenRelations(config: Config): string[] {
  const { limits } = config
  const broken: string[] = []
  const must = (holds: boolean, sentence: string): void => {
    if (!holds) broken.push(sentence)
  }

  must(
    config.peers.length === 1 || admitsPeers(config),
    `PEER_HOST=${config.peerHost} can be reached from other machines, so CLUSTER_SECRET_FILE or CLUSTER_SECRET must be set, to at least ${SECRET_CHARACTERS_MIN} characters; \`openssl rand -hex 32\` makes a good one`,
  )
  must(
    limits.electionTimeoutMs >= 10 * limits.heartbeatMs,
    'ELECTION_TIMEOUT_MS must be at least 10 × HEARTBEAT_MS, or a few lost heartbeats cause an election',
  )
  must(
    limits.publishDeadlineMs >= 4 * 2 * limits.electionTimeoutMs,
    'PUBLISH_DEADLINE_MS must be at least 8 × ELECTION_TIMEOUT_MS, so that a publish can wait until an election is over',
  )
  must(
    limits.readyGraceMs < limits.publishDeadlineMs,
    'READY_GRACE_MS must be below PUBLISH_DEADLINE_MS, or a node without a leader looks ready while publishes fail',
  )
  must(
    limits.subscribersMax < limits.connectionsMax,
    'SUBSCRIBERS_MAX must be below CONNECTIONS_MAX, or subscribers can take all connections and nobody can publish',
  )
  must(
    limits.eventBytesMax <= limits.bodyBytesMax,
    'EVENT_BYTES_MAX must not be above BODY_BYTES_MAX',
  )
  must(
    limits.pendingBytesMax >= limits.bodyBytesMax,
    'PENDING_BYTES_MAX must not be below BODY_BYTES_MAX, or the largest body is always refused',
  )
  must(
    limits.pendingBytesMax >= TARGET_EVENTS_PER_SECOND * TARGET_EVENT_BYTES,
    `PENDING_BYTES_MAX must be at least ${TARGET_EVENTS_PER_SECOND * TARGET_EVENT_BYTES} bytes, the events of one second at full load`,
  )
  must(
    entryBytesMax(limits) < limits.frameBytesMax,
    `FRAME_BYTES_MAX must be above the largest entry that BODY_BYTES_MAX and BATCH_EVENTS_MAX allow: ${entryBytesMax(limits)} bytes`,
  )
  must(
    limits.entryBytesTarget <= entryBytesMax(limits),
    `ENTRY_BYTES_TARGET must not be above the largest entry that BODY_BYTES_MAX and BATCH_EVENTS_MAX allow: ${entryBytesMax(limits)} bytes`,
  )
  must(
    limits.segmentBytes >= limits.frameBytesMax,
    'SEGMENT_BYTES must not be below FRAME_BYTES_MAX: an entry is never split over two files',
  )
  must(
    !config.diskReserveBytes || config.diskReserveBytes >= 4 * limits.segmentBytes,
    'DISK_RESERVE_BYTES must be 0 or at least 4 × SEGMENT_BYTES, or the log alone can fill the reserve',
  )
  must(
    config.port !== config.peerPort,
    'PORT is also the port of this node in PEERS; clients and peers need different ports',
  )
  must(
    config.restore.to === null || config.restore.from !== null,
    'RESTORE_TO needs RESTORE_FROM, the folder with the backup',
  )
  must(
    !config.restore.forgotten || config.restore.to !== null,
    'RESTORE_FORGOTTEN needs RESTORE_TO, a backup from before the mistake',
  )
  must(config.rescueFrom === null || config.isRescue, 'RESCUE_FROM needs RESCUE=on')
  must(
    config.ops === null || (config.ops.port !== config.port && config.ops.port !== config.peerPort),
    'OPS_PORT must be another port than those for clients and for peers',
  )
  return [...broken, ...brokenAccess(config), ...brokenLogsBody(config), ...brokenHooksPort(config)]
}

function brokenAccess({ host, ops, clients, isOpenAccess }: Config): string[] {
  if (clients !== null || isOpenAccess) return []
  const remedy =
    'can be reached from other machines, so set CLIENTS_FILE to a file of clients, which `sekali client add` writes. Or set OPEN_ACCESS=on, and everybody who reaches the port can'
  if (!isLoopback(host)) return [`HOST=${host} ${remedy} read, publish and erase everything`]
  if (ops === null || isLoopback(ops.host)) return []
  return [`OPS_HOST=${ops.host} ${remedy} read the metrics, with the names of topics and groups`]
}

/** The default shrinks with the memory instead. */
function brokenLogsBody({ limits: { logsBodyBytesMax, pendingBytesMax } }: Config): string[] {
  if (logsBodyBytesMax <= Math.max(LOGS_BODY_BYTES_DEFAULT, pendingBytesMax / 2)) return []
  return [
    'PENDING_BYTES_MAX must be at least 2 × LOGS_BODY_BYTES_MAX: a body is held packed and unpacked',
  ]
}

function brokenHooksPort({ hooksAddress, hooks, port, peerPort, ops }: Config): string[] {
  if (hooksAddress === null) return []
  if (hooks === null) return ['HOOKS_PORT needs HOOKS_FILE, which names the hooks']
  const isTaken = [port, peerPort, ops?.port].includes(hooksAddress.port)
  return isTaken ? ['HOOKS_PORT must differ from PORT, OPS_PORT and the port in PEERS'] : []
}

/**
 * Whoever is admitted as a peer can write the log. A single node starts without a secret, but then
 * admits peers only where they gain nothing: on loopback, and without CLIENTS_FILE.
 */
export function admitsPeers({ peers, peerHost, clusterSecret, clients }: Config): boolean {
  if ((clusterSecret ?? '').length >= SECRET_CHARACTERS_MIN) return true
  return isLoopback(peerHost) && (peers.length > 1 || clients === null)
}

export function entryBytesMax(limits: Config['limits']): number {
  return (
    limits.bodyBytesMax +
    limits.batchEventsMax * EVENT_OVERHEAD_BYTES_MAX +
    ENTRY_OVERHEAD_BYTES_MAX
  )
}
