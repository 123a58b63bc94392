// What the variables of a node say, in the form in which its parts use it.

import { LOG_RECORD_BYTES_DEFAULT } from '../../client/contract/api/logs.ts'
import type { Shard } from '../../client/contract/api/shards.ts'
import type { readFiles } from './files.ts'
import { LIMITS, type Limits } from './limits.ts'
import { isLoopback, type PeerAddress } from './peers.ts'
import { type Values, variableOf } from './variables.ts'

/**
 * Some senders of webhooks never retry, so the load balancer must turn away first. HAProxy needs up to
 * 6 s for that by default, and Docker kills a container 10 s after SIGTERM.
 */
const SHUTDOWN_DELAY_WITH_HOOKS_MS = 8_000

export type Config = ReturnType<typeof toConfig>

export function toConfig(
  values: Values,
  self: PeerAddress,
  found: ReturnType<typeof readFiles> & { readonly shard: Shard | null },
) {
  const { OPS_PORT, HOOKS_PORT, HOOKS_HOST = values.HOST, ADVERTISE_URL } = values
  const takesHooksFromAfar = found.hooks !== null && ![values.HOST, HOOKS_HOST].every(isLoopback)
  return {
    nodeId: values.NODE_ID,
    peers: values.PEERS,
    self,
    host: values.HOST,
    port: values.PORT,
    peerHost: values.PEER_HOST,
    peerPort: values.PEER_PORT ?? self.port,
    ops: OPS_PORT === undefined ? null : { host: values.OPS_HOST, port: OPS_PORT },
    hooksAddress: HOOKS_PORT === undefined ? null : { host: HOOKS_HOST, port: HOOKS_PORT },
    dataDir: values.DATA_DIR ?? `./data/${values.NODE_ID}`,
    foundsByItself: values.NEW_CLUSTER === 'on' || found.clusterSecret === null,
    restore: {
      from: values.RESTORE_FROM ?? null,
      to: values.RESTORE_TO ?? null,
      forgotten: values.RESTORE_FORGOTTEN === 'on',
      shard: found.shard,
      logFormatMax: values.LOG_FORMAT_MAX,
    },
    isRescue: values.RESCUE === 'on',
    rescueFrom: values.RESCUE_FROM ?? null,
    advertiseUrl: ADVERTISE_URL ?? null,
    allowedHosts: [
      ...values.ALLOWED_HOSTS,
      ...(ADVERTISE_URL === undefined ? [] : [new URL(ADVERTISE_URL).hostname]),
    ],
    isOpenAccess: values.OPEN_ACCESS === 'on',
    corsOrigins: values.CORS_ORIGINS,
    controlUrl: values.CONTROL_URL ?? null,
    ...found,
    logFormatMax: values.LOG_FORMAT_MAX,
    fsync: values.FSYNC === 'on',
    quickDuplicates: values.QUICK_DUPLICATES === 'on',
    logLevel: values.LOG_LEVEL,
    diskReserveBytes: values.DISK_RESERVE_BYTES ?? null,
    scrubDays: values.SCRUB_DAYS,
    /** After SIGTERM, the node is not ready, but serves on for so long. */
    shutdownDelayMs:
      values.SHUTDOWN_DELAY_MS ?? (takesHooksFromAfar ? SHUTDOWN_DELAY_WITH_HOOKS_MS : 0),
    limits: limitsOf(values),
  }
}

function limitsOf(values: Values): Limits & { readonly logRecordBytesMax: number } {
  const limits = Object.fromEntries(
    Object.keys(LIMITS).map((name) => [name, values[variableOf(name) as keyof Values]]),
  ) as unknown as Limits
  const eventBytes = (usual: number) =>
    values.EVENT_BYTES_MAX ?? Math.min(usual, limits.bodyBytesMax)
  return {
    ...limits,
    eventBytesMax: eventBytes(LIMITS.eventBytesMax[0]),
    logRecordBytesMax: eventBytes(LOG_RECORD_BYTES_DEFAULT),
  }
}
