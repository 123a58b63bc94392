// The environment variables of a node, and which values each may have.

import { z } from 'zod'
import { STATE_NAME } from '../../client/contract/files/backup-folder.ts'
import { LOCAL_PATH, looksRemote } from '../../client/contract/files/local-path.ts'
import { OLDEST_SERVED_LOG_FORMAT } from '../machine/formats/log-format.ts'
import { LOG_LEVELS } from '../util/log.ts'
import { LIMITS } from './limits.ts'
import { isNodeId, NODE_ID_RULE, parsePeers } from './peers.ts'
import { shardNumber, shardPlaces } from './shard.ts'

const LOG_FORMAT_LIMIT = 2 ** 16 - 1
const SHUTDOWN_DELAY_MS_MAX = 600_000

const OLD_FORMAT_REMEDY =
  '. A cluster in an older format needs the steps in docs/operations/upgrades.md, "A cluster from before 0.8"'

const number = (min: number, max: number, remedy = '') => {
  const message = `must be a whole number from ${min} to ${max}${remedy}`
  return z
    .string()
    .regex(/^(0|[1-9]\d{0,15})$/, message)
    .transform(Number)
    .refine((value) => value >= min && value <= max, message)
}

/** ELECTION_TIMEOUT_MS for the limit electionTimeoutMs. */
export const variableOf = (limit: string): string => limit.replace(/[A-Z]/g, '_$&').toUpperCase()

const limits: object = Object.fromEntries(
  Object.entries(LIMITS).map(([name, [value, min, max]]) => [
    variableOf(name),
    number(min, max).default(value),
  ]),
)

const host = z.string().regex(/^[A-Za-z0-9_.:%-]{1,253}$/, 'must be an IP address or a host name')

const localPath = z
  .string()
  .refine((path) => !path.includes('\0'), 'must be a path')
  .refine((path) => !looksRemote(path), `must be ${LOCAL_PATH}`)

const peers = z
  .string('is not set; it names every node, as n1=http://host:port,n2=…')
  .transform((text, context) => {
    const found = parsePeers(text)
    for (const message of found.faults) context.addIssue({ code: 'custom', message })
    return found.peers
  })

const plainUrl = z
  .string()
  .refine(isPlainUrl, 'must be an http: or https: URL without credentials, query or fragment')
  .transform((text) => text.replace(/(?<!\/)\/+$/, ''))

const allowedHosts = z
  .string()
  .transform((text) => text.split(',').map((name) => name.trim().toLowerCase()))
  .refine(
    (names) => names.every((name) => name === '*' || /^[a-z\d]([a-z\d_.-]*[a-z\d])?$/.test(name)),
    'must be * or host names without a port, as events.example.com,sekali.example.com',
  )

const corsOrigins = z
  .string()
  .transform((text) => text.split(',').map((origin) => origin.trim()))
  .refine(
    (origins) => origins.every((origin) => origin === '*' || isOrigin(origin)),
    'must be * or origins, as http://localhost:3000,https://example.org',
  )

const restoreTo = z
  .string()
  .refine(
    (text) => STATE_NAME.test(text) || number(0, Number.MAX_SAFE_INTEGER).safeParse(text).success,
    'must be a position, or the name of a backup as `sekali backup DIR --list` shows it',
  )
  .transform((text) => (STATE_NAME.test(text) ? text : Number(text)))

export const VARIABLES = z.object({
  NODE_ID: z
    .string('is not set; it says which node of PEERS this is')
    .refine(isNodeId, NODE_ID_RULE),
  PEERS: peers,
  PORT: number(0, 65_535).default(8001),
  HOST: host.default('127.0.0.1'),
  PEER_HOST: host.default('127.0.0.1'),
  PEER_PORT: number(1, 65_535).optional(),
  OPS_PORT: number(1, 65_535).optional(),
  OPS_HOST: host.default('127.0.0.1'),
  HOOKS_PORT: number(1, 65_535).optional(),
  HOOKS_HOST: host.optional(),
  DATA_DIR: localPath.optional(),
  NEW_CLUSTER: z.enum(['on', 'off'], "must be 'on' or 'off'").default('off'),
  RESTORE_FROM: localPath.optional(),
  RESTORE_TO: restoreTo.optional(),
  RESTORE_FORGOTTEN: z.enum(['on', 'off'], "must be 'on' or 'off'").default('off'),
  RESCUE: z.enum(['on', 'off'], "must be 'on' or 'off'").default('off'),
  RESCUE_FROM: localPath.optional(),
  ADVERTISE_URL: plainUrl.optional(),
  ALLOWED_HOSTS: allowedHosts.default([]),
  CORS_ORIGINS: corsOrigins.default([]),
  CONTROL_URL: plainUrl.optional(),
  CLUSTER_SECRET: z.string().optional(),
  CLUSTER_SECRET_FILE: localPath.optional(),
  CLUSTER_SECRET_ALSO_FILE: localPath.optional(),
  PEER_TLS: z.enum(['off', 'on', 'require'], "must be 'off', 'on' or 'require'").optional(),
  CLIENTS_FILE: localPath.optional(),
  OPEN_ACCESS: z.enum(['on', 'off'], "must be 'on' or 'off'").default('off'),
  HOOKS_FILE: localPath.optional(),
  TLS_CERT_FILE: localPath.optional(),
  TLS_KEY_FILE: localPath.optional(),
  TLS_CLIENT_CA_FILE: localPath.optional(),
  SHARD: shardNumber.optional(),
  SHARD_PLACES: shardPlaces.optional(),
  LOG_FORMAT_MAX: number(OLDEST_SERVED_LOG_FORMAT, LOG_FORMAT_LIMIT, OLD_FORMAT_REMEDY).default(
    LOG_FORMAT_LIMIT,
  ),
  FSYNC: z.enum(['on', 'off'], "must be 'on' or 'off'").default('on'),
  QUICK_DUPLICATES: z.enum(['on', 'off'], "must be 'on' or 'off'").default('off'),
  DISK_RESERVE_BYTES: number(0, Number.MAX_SAFE_INTEGER).optional(),
  SCRUB_DAYS: z
    .string()
    .refine(
      (text) => /^\d+(\.\d+)?$/.test(text) && Number(text) <= 365,
      'must be a number from 0 to 365',
    )
    .transform(Number)
    .default(7),
  SHUTDOWN_DELAY_MS: number(0, SHUTDOWN_DELAY_MS_MAX).optional(),
  LOG_LEVEL: z.enum(LOG_LEVELS, `must be one of ${LOG_LEVELS.join(', ')}`).default('info'),
  ...limits,
  // Its default depends on BODY_BYTES_MAX and on the route; see `limitsOf`.
  EVENT_BYTES_MAX: number(LIMITS.eventBytesMax[1], LIMITS.eventBytesMax[2]).optional(),
})

export type Values = z.infer<typeof VARIABLES>

function isOrigin(text: string): boolean {
  return /^https?:/.test(text) && URL.canParse(text) && new URL(text).origin === text
}

function isPlainUrl(text: string): boolean {
  if (!URL.canParse(text)) return false
  const url = new URL(text)
  const plain = url.username === '' && url.password === '' && url.search === '' && url.hash === ''
  return plain && (url.protocol === 'http:' || url.protocol === 'https:')
}
