// The part of a node that clients see: its HTTP servers, the limits for requests, and the files with
// clients, hooks and certificates, which may change while the node runs.

import { readFile } from 'node:fs/promises'
import { readClients } from '../../client/contract/files/clients-file.ts'
import { type Hook, readHooks } from '../../client/contract/files/hooks-file.ts'
import { CAPABILITIES } from '../capabilities/index.ts'
import { expiryOf } from '../config/certificates.ts'
import { FileWatch } from '../config/file-watch.ts'
import type { Config } from '../config/settings.ts'
import { TlsFiles } from '../config/tls-files.ts'
import { Access } from '../front/access/access.ts'
import { hookDigestsOf } from '../front/access/hook-digests.ts'
import { VoterFiles } from '../front/access/voter-files.ts'
import { Admission } from '../front/admission/admission.ts'
import { Memory } from '../front/admission/memory.ts'
import { Reading } from '../front/admission/reading.ts'
import { Turns } from '../front/admission/turns.ts'
import type { Node } from '../front/api.ts'
import { openHttpApi } from '../front/http/app.ts'
import { OPS_CONNECTIONS_MAX } from '../front/http/connection-limit.ts'
import { MemberNews } from '../front/http/member-news.ts'
import { createApiServer, SERVER_TIMES } from '../front/http/server.ts'
import { RequestMeter } from '../front/metrics/request-meter.ts'
import type { Backend } from '../group/backend.ts'
import { descriptorsNeeded, lowLimitRemedy, PROCESS_DESCRIPTORS } from '../util/descriptors.ts'

type Around = Pick<Node, 'wallMs' | 'monotonicMs' | 'random'> & {
  readonly log: ConstructorParameters<typeof FileWatch>[0] & Node['log']
  readonly version: string
}

type OwnInstruments =
  | 'version'
  | 'settingsFileIsCurrent'
  | 'settingsFileDiffers'
  | 'certificateExpiryMs'
  | 'clientCaExpiryMs'

interface Behind extends Pick<Node, 'view' | 'meters'> {
  readonly backend: Backend
  readonly purge: Node['purge']
  readonly instruments: Omit<Node['instruments'], OwnInstruments>
}

export interface Front {
  readonly memory: Pick<Memory, 'bytes'>
  /** It has heard enough of the voters to refuse what they refuse. */
  isInformed(): boolean
  /** Returns the port for clients. */
  listen(): Promise<number>
  /** From now on each response ends its connection, so that clients with keep-alive move on. */
  drain(): void
  /** Ends what waits, such as subscriptions, and lets clients read the answers for so long. */
  close(graceMs: number): Promise<void>
  stopWatchingFiles(): void
}

export function openFront(config: Config, around: Around, behind: Behind): Front {
  const { limits, shard } = config
  const { backend, instruments } = behind
  const files = new FileWatch(around.log)
  const { access, hooks, voterFiles } = openAccess(config, around, behind, files)
  const tls = config.certificates && new TlsFiles(config.certificates, around)
  const turns = new Turns(around.monotonicMs)
  const memory = new Memory(limits.pendingBytesMax)
  const api: Node = {
    ...around,
    ...behind,
    memberNews: new MemberNews(backend, around.monotonicMs),
    limits,
    descriptors: descriptorsFor(config, around.log),
    access,
    hooks,
    admission: new Admission(limits.pendingRequestsMax, memory),
    memory,
    reading: new Reading(turns),
    turns,
    requests: new RequestMeter(),
    instruments: {
      ...instruments,
      version: around.version,
      settingsFileIsCurrent: () => files.current,
      settingsFileDiffers: () => voterFiles.differing(),
      certificateExpiryMs: () => tls && expiryOf(tls.own),
      clientCaExpiryMs: () => tls?.authorities?.expiryMs ?? null,
    },
    allowedHosts: config.allowedHosts,
    corsOrigins: config.corsOrigins,
    controlUrl: config.controlUrl,
    publishDeadlineMs: limits.publishDeadlineMs,
    shard,
  }
  const httpApi = openHttpApi(api, CAPABILITIES)
  const times = { ...SERVER_TIMES, keepAliveTimeoutMs: limits.idleConnectionMs }
  const server = createApiServer(api, httpApi.app, limits.connectionsMax, times, tls)
  const hooksServer = createApiServer(
    { ...api, isPublic: true },
    httpApi.hooks,
    limits.connectionsMax,
    times,
    tls,
  )
  tls?.watch(files, () => {
    for (const each of [server, hooksServer]) each.renew(tls)
  })
  const opsApi = { ...api, descriptors: undefined }
  const opsServer = createApiServer(opsApi, httpApi.ops, OPS_CONNECTIONS_MAX)
  return {
    isInformed: () => voterFiles.isInformed(),
    listen: async () => {
      const { ops, hooksAddress } = config
      if (ops !== null) await opsServer.listen(ops.host, ops.port)
      if (hooksAddress !== null) await hooksServer.listen(hooksAddress.host, hooksAddress.port)
      return server.listen(config.host, config.port)
    },
    memory,
    drain: () => {
      for (const each of [server, hooksServer]) each.drain()
    },
    close: async (graceMs) => {
      httpApi.close()
      backend.giveUp()
      await Promise.all([server, opsServer, hooksServer].map((each) => each.close(graceMs)))
    },
    stopWatchingFiles: () => files.close(),
  }
}

/** A low limit is no reason to refuse the start: most nodes never have that many connections. */
function descriptorsFor({ limits, hooksAddress }: Config, log: Node['log']): Node['descriptors'] {
  const { limit, room, streamsMax } = PROCESS_DESCRIPTORS
  const needed = descriptorsNeeded(limits, hooksAddress !== null)
  if (limit < needed) {
    log.warn('the limit of open files is too low for CONNECTIONS_MAX and SUBSCRIBERS_MAX', {
      openFilesMax: limit,
      roomForConnections: room,
      roomForStreams: streamsMax,
      remedy: lowLimitRemedy(needed),
    })
  }
  return PROCESS_DESCRIPTORS
}

function openAccess(config: Config, around: Around, { backend, view }: Behind, files: FileWatch) {
  const access = new Access(around, config.shard)
  watchClients(config, files, access)
  const { hooks, hookDigests } = watchHooks(config, files)
  const voterFiles = new VoterFiles({
    ...{ nodeId: config.nodeId, access, hookDigests, monotonicMs: around.monotonicMs },
    voters: () => backend.voters(),
  })
  view.gossip.attach('files', voterFiles)
  backend.readyOnlyIf(() => access.canJudge)
  return { access, hooks, voterFiles }
}

function watchClients({ clients }: Config, files: FileWatch, access: Access): void {
  if (clients === null) return
  access.replace(clients.records)
  files.add('CLIENTS_FILE', clients.file, async () => {
    access.replace(readClients(await readFile(clients.file, 'utf8')))
  })
}

function watchHooks({ hooks, clusterSecret, clusterSecretAlso }: Config, files: FileWatch) {
  const keys = [clusterSecret ?? '', ...(clusterSecretAlso === null ? [] : [clusterSecretAlso])]
  const take = (records: readonly Hook[]) => ({
    byName: new Map(records.map((hook) => [hook.name, hook])),
    digests: hookDigestsOf(records, keys),
  })
  let current = take(hooks?.records ?? [])
  if (hooks !== null) {
    files.add('HOOKS_FILE', hooks.file, async () => {
      current = take(readHooks(await readFile(hooks.file, 'utf8')))
    })
  }
  return { hooks: () => current.byName, hookDigests: () => current.digests }
}
