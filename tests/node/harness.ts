// A node, or several, for tests that speak HTTP: the real app, edge and state machine over the
// sequencer, on memory or on a directory, without a socket. It starts in milliseconds, and time
// stands still until a test advances it.

import { EventEmitter } from 'node:events'
import { Readable } from 'node:stream'
import { onTestFinished } from 'vitest'
import { REQUEST_LIMITS } from '../../client/contract/api/limits.ts'
import { LOG_RECORD_BYTES_DEFAULT } from '../../client/contract/api/logs.ts'
import type { Shard } from '../../client/contract/api/shards.ts'
import type { Hook } from '../../client/contract/files/hooks-file.ts'
import type { Subscribers } from '../../node/capabilities/events/follow/subscribers.ts'
import { CAPABILITIES } from '../../node/capabilities/index.ts'
import { ClusterView } from '../../node/capabilities/operate/overview/cluster-view.ts'
import { LIMITS } from '../../node/config/limits.ts'
import { Access } from '../../node/front/access/access.ts'
import { Admission } from '../../node/front/admission/admission.ts'
import { Memory } from '../../node/front/admission/memory.ts'
import { Reading } from '../../node/front/admission/reading.ts'
import { Turns } from '../../node/front/admission/turns.ts'
import type { Node } from '../../node/front/api.ts'
import { type HttpApi, openHttpApi } from '../../node/front/http/app.ts'
import type { Env } from '../../node/front/http/env.ts'
import { MemberNews } from '../../node/front/http/member-news.ts'
import { Meters } from '../../node/front/metrics/meters.ts'
import { RequestMeter } from '../../node/front/metrics/request-meter.ts'
import { Backend, type BackendOptions } from '../../node/group/backend.ts'
import type { DedupStateMachine } from '../../node/machine/dedup-state-machine.ts'
import { encodeRequests } from '../../node/machine/formats/entry.ts'
import { NEWEST_LOG_FORMAT } from '../../node/machine/formats/log-format.ts'
import { type Tenants, tenantsOf } from '../../node/machine/records/replicated-records.ts'
import type { WaitingNode } from '../../node/peers/peer-addresses.ts'
import type { Checkpoint, Entry } from '../../raft/core/types.ts'
import { openMachine } from './machine/events/open-machine.ts'
import { ManualClock } from './manual-clock.ts'
import { redo, SequencedReplica, Sequencer } from './sequencer.ts'

/** A new cluster writes its log format and its identity. */
export const FOUNDING_ENTRIES = 2
export const PUBLISH_DEADLINE_MS = 10_000
export const READY_GRACE_MS = 5_000
/** A node with more entries than this still to apply is not ready. */
const READY_LAG_ENTRIES_MAX = 0

/** Those that the API description shows. */
const EXAMPLE_HOOKS: Hook[] = [
  { name: 'code', kind: 'github', secrets: ['example'] },
  { name: 'chat', kind: 'meta', secrets: ['example'], verify_token: 'known' },
]

export interface NodeOptions {
  /** What every draw returns. The cluster's identity follows from it. */
  readonly random?: number
  readonly hooks?: readonly Hook[]
  readonly limits?: Partial<Node['limits']>
  readonly pendingRequestsMax?: number
  readonly pendingBytesMax?: number
  readonly frameBytesMax?: number
  readonly allowedHosts?: readonly string[]
  readonly purge?: Node['purge']
  readonly corsOrigins?: readonly string[]
  readonly controlUrl?: string
  /** Capabilities that keep records, beside those of every node. */
  readonly tenants?: Tenants
  /** Plays a node of another release; absent: this one. */
  readonly newestFormat?: number
  readonly logFormatMax?: number
  readonly quickDuplicates?: boolean
  readonly dispute?: BackendOptions['dispute']
  readonly readyLagEntriesMax?: number
  readonly shard?: Shard
  /** Given: it began with an empty disk, and has no leader until the test heals the sequencer. */
  readonly onFirstCatchUp?: () => void
  /** It has no leader, and so no log entry of its own, until the test heals the sequencer. */
  readonly isLeaderless?: boolean
  /** By node id, how many ms the time of day of its capabilities is ahead. */
  readonly skews?: ReadonlyMap<string, number>
  /** Keeps the store there; absent: in memory. */
  readonly directory?: string
  /** A restart: what an earlier node left behind. */
  readonly log?: { readonly checkpoint: Checkpoint | null; readonly entries: readonly Entry[] }
}

/** An answer, read to its end. */
export interface Reply {
  readonly status: number
  readonly headers: Headers
  readonly text: string
  /** Tests look into answers of every shape. */
  readonly body: ReturnType<typeof JSON.parse>
}

export interface TestNode {
  readonly app: HttpApi['app']
  /** What is answered at OPS_PORT. */
  readonly ops: HttpApi['ops']
  /** What HOOKS_PORT serves. */
  readonly hooks: HttpApi['hooks']
  readonly described: HttpApi['described']
  readonly api: Node
  readonly admission: Admission
  readonly subscribers: Subscribers
  readonly machine: DedupStateMachine
  readonly replica: SequencedReplica
  readonly backend: Backend
  readonly view: ClusterView
  /** The reports that it would have sent to its peers; a test hands them on, with `view.hear`. */
  readonly told: readonly Uint8Array[]
  /** Peers whose link to it is down. */
  readonly unlinked: Set<string>
  /** Peers to which its own link is down. */
  readonly unreached: Set<string>
  /** Empty nodes that are connected; a test pushes them here, and `view.waiting()` has them. */
  readonly newcomers: WaitingNode[]
  /** What its view of the cluster logged, and the warnings of the app. */
  readonly warnings: readonly string[]
  readonly sequencer: Sequencer
  readonly clock: ManualClock
  /** The facts of its audit lines, as JSON has them. */
  readonly audits: readonly Record<string, unknown>[]
  /** What the app logged as its own faults. */
  readonly faults: readonly string[]
  request(path: string, init?: RequestInit): Promise<Reply>
  /** Publishes a value as JSON, or a string as it is. */
  publish(body: unknown, contentType?: string): Promise<Reply>
  /** Checkpoints and closes; what it answers starts a node on the same directory again. */
  stop(): Promise<NonNullable<NodeOptions['log']>>
}

interface ClosableNode extends TestNode {
  close(): Promise<void>
}

/** One node alone. */
export async function startNode(options: NodeOptions = {}): Promise<TestNode> {
  const node = await openNode(options)
  onTestFinished(node.close)
  return node
}

/** For what is needed before a test begins; whoever calls this closes the node. */
export async function openNode(options: NodeOptions = {}): Promise<ClosableNode> {
  const sequencer = new Sequencer(new ManualClock())
  sequencer.entries.push(...(options.log?.entries ?? []))
  sequencer.resume()
  return startNodeIn(sequencer, 'n1', ['n1'], options)
}

/** Nodes n1, n2 … that share one order; n1 leads. */
export async function startNodes(count: number, options: NodeOptions = {}): Promise<TestNode[]> {
  const sequencer = new Sequencer(new ManualClock())
  const ids = Array.from({ length: count }, (_, place) => `n${place + 1}`)
  const nodes: TestNode[] = []
  // The founders know each other before they elect a leader.
  for (const id of ids) sequencer.otherFormats.set(id, options.logFormatMax ?? NEWEST_LOG_FORMAT)
  for (const id of ids) {
    sequencer.otherFormats.delete(id)
    const node = await startNodeIn(sequencer, id, ids, options)
    onTestFinished(node.close)
    nodes.push(node)
  }
  return nodes
}

async function startNodeIn(
  sequencer: Sequencer,
  id: string,
  members: readonly string[],
  options: NodeOptions,
): Promise<ClosableNode> {
  const { clock } = sequencer
  const machine = await openMachine(
    options.directory,
    {
      ...tenantsOf(CAPABILITIES),
      ...options.tenants,
    },
    options.newestFormat,
  )
  await redo(machine, options.log?.checkpoint ?? null, sequencer.entries)
  const replica = new SequencedReplica(id, sequencer, machine)
  replica.voters = members
  const unlinked = new Set<string>()
  const unreached = new Set<string>()
  const backend = new Backend({
    nodeId: id,
    linked: (peer) => !unlinked.has(peer),
    reaches: (peer) => !unreached.has(peer),
    onFirstCatchUp: options.onFirstCatchUp,
    replica,
    events: machine,
    records: machine.records,
    peerUrls: new Map(members.map((member) => [member, `http://${member}.test:9001`])),
    clientUrl: (member) => `http://${member}.test:8001`,
    logFormatMax: options.logFormatMax,
    newestFormatOf: (peer) => sequencer.newestFormatOf(peer),
    fsync: true,
    quickDuplicates: options.quickDuplicates,
    ...(options.dispute && { dispute: options.dispute }),
    entryBytesTarget: 1024 * 1024,
    frameBytesMax: options.frameBytesMax ?? LIMITS.frameBytesMax[0],
    readyGraceMs: READY_GRACE_MS,
    readyLagEntriesMax: options.readyLagEntriesMax ?? READY_LAG_ENTRIES_MAX,
    wallMs: clock.wallMs,
    drawSalt: () => new Uint8Array(16),
    monotonicMs: clock.monotonicMs,
  })
  sequencer.backends.push(backend)
  for (const peer of members) if (peer !== id) backend.quorumClock.heard(peer, undefined)
  replica.onTurn = () => backend.moved()
  replica.beforeTurn = () => backend.gather()
  clock.onAdvance(() => backend.tick())
  if (options.onFirstCatchUp || options.isLeaderless) sequencer.loseLeader()
  backend.moved()
  await turnsUntil(() => sequencer.leader === null || backend.unready().length === 0)
  const faults: string[] = []
  const told: Uint8Array[] = []
  const newcomers: WaitingNode[] = []
  const warnings: string[] = []
  const view = new ClusterView({
    backend,
    monotonicMs: clock.monotonicMs,
    linked: (peer) => !unlinked.has(peer),
    newcomers: () => newcomers,
    tell: (report) => told.push(report),
    redoneAt: 0,
    log: {
      warn: (cause) => void warnings.push(cause),
      error: (cause) => void warnings.push(cause),
    },
  })
  view.gossip.attach('health', backend.health)
  clock.onAdvance(() => view.tick())
  const audits: Record<string, unknown>[] = []
  const log: Node['log'] = {
    audit: (_, facts) => void audits.push(JSON.parse(JSON.stringify(facts))),
    warn: (cause, facts) => void warnings.push(`${cause}: ${JSON.stringify(facts)}`),
    error: (cause, facts) => void faults.push(`${cause}: ${JSON.stringify(facts)}`),
  }
  const memory = new Memory(options.pendingBytesMax ?? 64 * 1024 * 1024)
  const turns = new Turns(clock.monotonicMs)
  const hooks = new Map((options.hooks ?? EXAMPLE_HOOKS).map((hook) => [hook.name, hook]))
  const api: Node = {
    backend,
    view,
    memberNews: new MemberNews(backend, clock.monotonicMs),
    limits: {
      ...REQUEST_LIMITS,
      subscribersMax: 100,
      logsBodyBytesMax: LIMITS.logsBodyBytesMax[0],
      logRecordBytesMax: options.limits?.eventBytesMax ?? LOG_RECORD_BYTES_DEFAULT,
      ...options.limits,
    },
    access: new Access(clock, options.shard),
    hooks: () => hooks,
    admission: new Admission(options.pendingRequestsMax ?? 1_000, memory),
    memory,
    reading: new Reading(turns),
    turns,
    requests: new RequestMeter(),
    meters: new Meters(),
    instruments: {
      version: '1.2.3',
      eventLoopDelayMs: () => ({ p50: 0.25, p99: 4, max: 31.5 }),
      diskUsage: async () => ({ logBytes: 100, storeBytes: 200, freeBytes: 700, sizeBytes: 1_000 }),
      clientCaExpiryMs: () => Date.parse('2030-01-01T00:00:00Z'),
      certificateExpiryMs: () => Date.parse('2027-01-01T00:00:00Z'),
      settingsFileIsCurrent: () => new Map([['CLIENTS_FILE', true]]),
      settingsFileDiffers: () => ({ CLIENTS_FILE: false, HOOKS_FILE: false }),
      diskReserveBytes: 50,
      scrub: () => ({ lastEndMs: Date.parse('2026-12-24T00:00:00Z'), progress: 0.25 }),
      pressure: () => 0,
      jobs: [{ name: 'purge', errors: 0, isOverdue: false, backlog: 0 }],
      peerNotes: () => ({ linkUp: 2, dropped: 1 }),
    },
    purge: options.purge ?? { cleanIndex: () => 0, hurry: () => {}, copies: () => [] },
    allowedHosts: options.allowedHosts ?? [],
    corsOrigins: options.corsOrigins ?? [],
    controlUrl: options.controlUrl ?? null,
    publishDeadlineMs: PUBLISH_DEADLINE_MS,
    shard: options.shard ?? null,
    wallMs: () => clock.wallMs() + (options.skews?.get(id) ?? 0),
    monotonicMs: clock.monotonicMs,
    random: () => options.random ?? 0,
    log,
  }
  const room = CAPABILITIES.events.open(api)
  const events = { ...CAPABILITIES.events, open: () => room }
  const { app, ops, hooks: hooksApp, described } = openHttpApi(api, { ...CAPABILITIES, events })
  backend.moved()
  await turnsUntil(() => sequencer.leader === null || backend.standing().identity !== null)
  const request = async (path: string, init?: RequestInit): Promise<Reply> => {
    const { asked, env, outgoing } = exchange(path, init)
    const reply = await read(await app.fetch(asked, env), outgoing)
    if (!init?.signal) outgoing.close(true)
    return reply
  }
  let open = true
  const stop = async () => {
    open = false
    replica.resumeApply()
    await replica.settle()
    const checkpoint = await machine.checkpoint()
    await machine.close()
    await api.reading.close()
    return { checkpoint, entries: [...sequencer.entries] }
  }
  const close = async () => {
    if (open) await stop()
  }
  return {
    close,
    app,
    ops,
    hooks: hooksApp,
    described,
    api,
    admission: api.admission,
    subscribers: room.subscribers,
    machine,
    replica,
    backend,
    view,
    told,
    unlinked,
    unreached,
    newcomers,
    warnings,
    sequencer,
    clock,
    audits,
    faults,
    request,
    publish: (body, contentType = 'application/json') =>
      request('/publish', {
        method: 'POST',
        headers: { 'content-type': contentType },
        body: typeof body === 'string' ? body : JSON.stringify(body),
      }),
    stop,
  }
}

/** The side of node:http that the routes use. */
class Outgoing extends EventEmitter {
  readonly headers = new Headers()
  headersSent = false
  writableFinished = false
  closed = false

  setHeader(name: string, value: string): void {
    this.headers.set(name, value)
  }

  removeHeader(): void {}

  writeHead(): void {
    this.headersSent = true
  }

  write(): void {}

  end(): void {}

  close(isAnswered: boolean): void {
    if (this.closed) return
    this.writableFinished = isAnswered
    this.closed = true
    this.emit('close')
  }
}

/** What fetch() would ask, as the routes see it. The path stays as it is. */
function exchange(path: string, init: RequestInit = {}) {
  const asked = new Request(new URL('http://node'), { ...init, signal: null })
  if (!asked.headers.has('host')) asked.headers.set('host', 'node')
  const headers = Object.fromEntries(asked.headers)
  // The types of the platform's streams and of node:stream/web differ in name only.
  const body = asked.body === null ? Readable.from([]) : Readable.fromWeb(asked.body as never)
  const incoming = Object.assign(body, {
    ...{ method: asked.method, url: path, headers, httpVersion: '1.1', socket: {} },
    rawHeaders: Object.entries(headers).flat(),
  })
  const outgoing = new Outgoing()
  // Tests that let a client go away abort the request.
  init.signal?.addEventListener('abort', () => outgoing.close(false))
  return { asked, outgoing, env: { incoming, outgoing } as unknown as Env['Bindings'] }
}

async function read(response: Response, outgoing: Outgoing): Promise<Reply> {
  const { status, headers } = response
  for (const [name, value] of outgoing.headers) if (!headers.has(name)) headers.set(name, value)
  const text = await response.text()
  const isJson = headers.get('content-type')?.includes('json') ?? false
  return { status, headers, text, body: isJson && text !== '' ? JSON.parse(text) : null }
}

/** Starts a node on a log of the first format, with these ops of the queue. */
export async function startOnOldLog(ops: readonly object[]): Promise<TestNode> {
  const data = encodeRequests(
    ops.map((op) => ({ ops: JSON.stringify([['queue', op]]), command: null })),
  )
  const entries = [{ index: 1, term: 1, type: 'normal', proposal: null, data }]
  return startNode({ log: { checkpoint: null, entries } })
}

const PATIENCE_MS = 120_000

/** Lets everything run that waits for nothing but its turn, until the condition holds. */
export async function turnsUntil(condition: () => boolean): Promise<void> {
  // No number of turns is enough for a store on a busy disk.
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs;) {
    if (condition()) return
    await new Promise((resolve) => setImmediate(resolve))
  }
  throw new Error('the condition never came to hold')
}
