// What one seed draws: the cluster, its limits, its workload, its weather, and which faults may strike how often.
//
// Each seed gets a random subset of faults at random rates (swarm testing): a fault that is always on hides the states
// that only its absence lets arise. Ranges follow TigerBeetle's simulator; limits are drawn tiny as often as large, so
// that segments, checkpoints, windows and memory overflow within seconds.

import type { NodeId } from '../../../raft/core/types.ts'
import type { Workload } from '../workloads/sim-clients.ts'
import type { Changes } from '../workloads/sim-operator.ts'
import { type DiskWeather, GOOD_DISK } from '../world/log-probe.ts'
import type { Logs } from '../world/sim-background.ts'
import { CLEAR, type NetworkWeather } from '../world/sim-network.ts'
import type { NodeSettings } from '../world/sim-node.ts'
import { STORE_FAULTS, type StoreFaults } from '../world/sim-store.ts'
import { type Stream, streamsOf } from '../world/stream.ts'
import { MS, SECOND } from '../world/world.ts'
import {
  COPY_FAULT_KINDS,
  DRAWN_FAULT_KINDS,
  type FaultKind,
  LATER_FAULT_KINDS,
  MEMBER_FAULT_KINDS,
  SCENARIOS,
  type Scenario,
} from './faults.ts'
import { KEY_FAULT_KINDS } from './key-faults.ts'

export interface Plan {
  readonly seed: number
  /** The founders. */
  readonly members: readonly NodeId[]
  /** Null: they stay the members. */
  readonly changes: Changes | null
  readonly settings: NodeSettings
  /** Of each node's clock, as a multiple of the nominal tick. */
  readonly tickRates: readonly number[]
  /** Entries of the log that each node keeps below a checkpoint. */
  readonly keepEntries: readonly number[]
  /** How likely a sender reads a chunk of a snapshot with a bit flipped. */
  readonly damagedChunks: number
  readonly network: NetworkWeather
  readonly silenceUs: number
  readonly disk: DiskWeather
  readonly store: StoreFaults
  readonly workload: Workload
  /** Programs with copies of cached values. */
  readonly cacheClients: number
  /** Clients that fight over locks. */
  readonly lockClients: number
  /** Workers that share the messages of two groups. */
  readonly queueWorkers: number
  /** Those three kinds of client abandon attempts, which arrive later (sim-calls.ts). */
  readonly abandons?: boolean
  /** Jobs are scheduled, steered and erased. It needs `forgets`, whose operators it replaces. */
  readonly jobs: boolean | 'spared'
  /** Operators let the cluster forget events. */
  readonly forgets: boolean | 'by lasting rules'
  /** Nodes erase what is forgotten from their logs. It needs `forgets`. */
  readonly erasesLogs?: boolean
  /** Nodes get a newer release one by one, and sometimes the older one again. */
  readonly isUpgraded: boolean
  /** Its number says which node should lead. */
  readonly shard: number | null
  /** Nodes have the production ticker, which sleeps for several ticks. Otherwise each tick is an event. */
  readonly sleeps: boolean
  /** Nodes know the log format with which they pack their stores. */
  readonly packs: boolean
  /** Clients send the ids of log records, which form runs, and nodes have the production scheduler. */
  readonly logs: Logs
  /** Keys may be damaged. Nodes verify their reads, and compare their digests by gossip. */
  readonly damagesKeys: boolean
  /** Nodes answer recent duplicates without the log. */
  readonly quickDuplicates?: boolean
  /** After the verdict, disks go back to older snapshots (rollback.ts). */
  readonly endsWithRollback?: boolean
  readonly faults: readonly FaultKind[]
  /** Mean time between two faults. */
  readonly faultEveryUs: number
  /** How long anything may go wrong, before the cluster is healed. */
  readonly safetyUs: number
}

/** Nothing goes wrong by itself, and no limit is tight: the ground for tests that break one thing. */
export const CALM_PLAN: Omit<Plan, 'seed' | 'members' | 'tickRates'> = {
  changes: null,
  settings: {
    raft: {
      heartbeatTicks: 5,
      startTicks: 10,
      electionTicks: 50,
      diskStallTicks: 100,
      commitSaveTicks: 50,
      messageBytesMax: 256 * 1024,
      inflightMessagesMax: 64,
      inflightBytesMax: 4 * 1024 * 1024,
      uncommittedBytesMax: 16 * 1024 * 1024,
      heldBackBytesMax: 256 * 1024,
      applyBytesMax: 1024 * 1024,
      memoryBytesMax: 16 * 1024 * 1024,
    },
    checkpointBytes: 64 * 1024,
    chunkBytesMax: 16 * 1024,
    diskHangTicks: 400,
    entryBytesTarget: 256 * 1024,
    recentIdsBytes: 1_000,
    tickUs: 10 * MS,
  },
  keepEntries: [1_000, 1_000, 1_000, 1_000, 1_000],
  damagedChunks: 0,
  network: CLEAR,
  silenceUs: 1 * SECOND,
  disk: GOOD_DISK,
  store: STORE_FAULTS,
  workload: {
    clients: 0,
    thinkUs: 100 * MS,
    topics: 2,
    ids: 100,
    batchMax: 3,
    paddingMax: 100,
    reads: 0.3,
    linearizable: 0.5,
    twice: 0,
    otherContent: 0,
    burst: 0,
    loss: 0,
    deadlineMs: 5_000,
    triesMax: 3,
  },
  cacheClients: 0,
  lockClients: 0,
  queueWorkers: 0,
  jobs: false,
  forgets: false,
  isUpgraded: false,
  shard: null,
  sleeps: false,
  packs: false,
  logs: false,
  damagesKeys: false,
  faults: [],
  faultEveryUs: 1 * SECOND,
  safetyUs: 10 * SECOND,
}

/** What a replay leaves out of the seed's own plan, to see whether it still fails. */
export interface Overrides {
  readonly changesMembers?: boolean
  readonly faults?: readonly FaultKind[]
  readonly faultEveryUs?: number
  readonly calm?: readonly Calm[]
  readonly messageBytesMax?: number
  readonly applyBytesMax?: number
  /** Of every node. */
  readonly keepEntries?: number
  readonly chunkBytesMax?: number
  readonly damagedChunks?: number
  readonly cacheClients?: number
  readonly lockClients?: number
  readonly queueWorkers?: number
  readonly abandons?: boolean
  readonly jobs?: boolean | 'spared'
  readonly forgets?: Plan['forgets']
  readonly erasesLogs?: boolean
  readonly isUpgraded?: boolean
  readonly shard?: number
  readonly sleeps?: boolean
  readonly packs?: boolean
  readonly logs?: Logs
  readonly damagesKeys?: boolean
  readonly quickDuplicates?: boolean
  readonly endsWithRollback?: boolean
  /** The mean pause of a client between two requests. */
  readonly thinkUs?: number
}

/** Parts of the weather that can be switched off. */
export const CALMS = [
  'loss',
  'repeat',
  'reorder',
  'lives',
  'disk',
  'store',
  'skew',
  'clients',
  'sleeps',
] as const
export type Calm = (typeof CALMS)[number]

const FLOOD = { clients: 5, thinkUs: 100 * MS, ids: 1e9, batchMax: 1, reads: 0 }

const JOBS = {
  jobs: true,
  forgets: true,
  packs: true,
  thinkUs: 3 * SECOND,
  faultEveryUs: 4 * SECOND,
}

/** Nothing but an erasure shortens a log. */
const ERASED_LOGS = { forgets: true, erasesLogs: true, keepEntries: 100_000 }

const SCENARIO_FAULT_EVERY_US = 2 * SECOND

/** What some need beside their faults, to get anywhere. */
const SCENARIO_LIMITS: Partial<Record<Scenario, Overrides>> = {
  // Hardly more than one entry in a message, so that one that matches need not reach what conflicts.
  'lost-tail': { messageBytesMax: 100 },
  // The log reaches back to its first entry, so that a store is redone from there.
  refill: { keepEntries: 100_000 },
  // It never does, so that all who begin anew need a snapshot; of which many a chunk is not what was sent.
  'half-a-snapshot': { keepEntries: 0, damagedChunks: 0.3 },
  'renewed-offer': { keepEntries: 0, damagedChunks: 0 },
  // The whole log is there, and is redone in many steps.
  'checkpoint-in-redo': { keepEntries: 100_000, applyBytesMax: 100 },
  'overtaken-snapshot': { keepEntries: 0, damagedChunks: 0, logs: true, forgets: true },
  'resumed-snapshot': {
    keepEntries: 0,
    damagedChunks: 0,
    chunkBytesMax: 300,
    logs: true,
    forgets: true,
    packs: true,
  },
  // The log has lost its first entry, but reaches back to a node that has missed a few.
  'interim-leader': { keepEntries: 10, damagedChunks: 0 },
  cache: { cacheClients: 5 },
  locks: { lockClients: 8 },
  queue: { queueWorkers: 8 },
  jobs: JOBS,
  'spared-jobs': { ...JOBS, jobs: 'spared' },
  'jobs-and-members': { ...JOBS, changesMembers: true },
  'jobs-on-slow-links': { ...JOBS, faultEveryUs: 1 * SECOND },
  overlapping: { cacheClients: 3, lockClients: 4, queueWorkers: 6, sleeps: true },
  'late-attempts': { abandons: true, cacheClients: 5 },
  'late-workers': { abandons: true, lockClients: 4, queueWorkers: 6 },
  'late-writes': { forgets: true, packs: true, sleeps: true },
  forgetting: { forgets: true },
  'lasting-rules': { forgets: 'by lasting rules' },
  'erased-logs': ERASED_LOGS,
  'erased-logs-and-laggards': ERASED_LOGS,
  'erased-logs-on-full-disks': ERASED_LOGS,
  'packing-without-power': { packs: true },
  'quick-duplicates': { quickDuplicates: true, forgets: true, lockClients: 2, thinkUs: 100 * MS },
  runs: { forgets: true, logs: true },
  'runs-without-power': { logs: true, thinkUs: 50 * MS },
  flood: { logs: 'flood', calm: ['disk', 'loss', 'reorder', 'skew', 'clients'] },
  packing: { forgets: true, packs: true },
  'packing-on-full-disks': { forgets: true, packs: true },
  'forgetting-on-full-disks': { forgets: true },
  'damaged-keys': { damagesKeys: true, thinkUs: 50 * MS },
  'forgetting-with-damaged-keys': { damagesKeys: true, forgets: true, packs: true },
  'lost-keys': { damagesKeys: true, forgets: true, damagedChunks: 0, keepEntries: 0 },
  'shifted-erasure': { damagesKeys: true, forgets: true, damagedChunks: 0, keepEntries: 0 },
  // With `damagesKeys`, nodes compare their digests, which shows a fork within one term.
  'volume-snapshots': {
    endsWithRollback: true,
    damagesKeys: true,
    damagedChunks: 0,
    thinkUs: 5 * SECOND,
  },
  images: { lockClients: 4 },
  // A write that takes long would make it hard to say what a leader could know when it began.
  upgrade: { isUpgraded: true, calm: ['disk'] },
  shard: { shard: 1 },
  sleeps: { sleeps: true, thinkUs: 10 * SECOND },
  members: { changesMembers: true },
  'two-voters': { changesMembers: true },
  'slow-disks': { calm: ['disk', 'loss', 'reorder'] },
  'stalled-disk': { calm: ['disk', 'loss', 'reorder', 'skew'] },
  'lost-founder': { changesMembers: true, calm: ['disk', 'loss', 'reorder'] },
  'early-voucher': { changesMembers: true },
  'eager-suspect': { changesMembers: true },
  'rival-changes': { changesMembers: true },
  'lagging-heir': { shard: 1, calm: ['loss', 'disk', 'skew'] },
}

/** Planted bugs that name no scenario need no change of members, which costs time, no sleeps, packs or damaged keys. */
export const FIXED_MEMBERS: Overrides = {
  changesMembers: false,
  sleeps: false,
  packs: false,
  damagesKeys: false,
}

/** Nothing strikes but what the scenario names, and that often. */
export const overridesOf = (scenario: Scenario): Overrides => ({
  ...FIXED_MEMBERS,
  faults: SCENARIOS[scenario],
  faultEveryUs: SCENARIO_FAULT_EVERY_US,
  ...SCENARIO_LIMITS[scenario],
})

export function planOf(seed: number, safetySeconds = 60, overrides: Overrides = {}): Plan {
  const { faults, faultEveryUs, messageBytesMax, keepEntries, damagedChunks } = overrides
  const {
    cacheClients,
    lockClients,
    queueWorkers,
    forgets,
    isUpgraded,
    shard,
    calm = [],
  } = overrides
  let plan = withChanges(drawPlan(seed, safetySeconds), overrides.changesMembers)
  plan = withKeyDamage(plan, overrides.damagesKeys)
  if (faults !== undefined) plan = { ...plan, faults }
  if (faultEveryUs !== undefined) plan = { ...plan, faultEveryUs }
  if (messageBytesMax !== undefined) {
    const raft = { ...plan.settings.raft, messageBytesMax }
    plan = { ...plan, settings: { ...plan.settings, raft } }
  }
  const { chunkBytesMax = plan.settings.chunkBytesMax } = overrides
  const { applyBytesMax = plan.settings.raft.applyBytesMax } = overrides
  const raft = { ...plan.settings.raft, applyBytesMax }
  plan = { ...plan, settings: { ...plan.settings, raft, chunkBytesMax } }
  if (keepEntries !== undefined)
    plan = { ...plan, keepEntries: plan.keepEntries.map(() => keepEntries) }
  if (damagedChunks !== undefined) plan = { ...plan, damagedChunks }
  if (cacheClients !== undefined) plan = { ...plan, cacheClients }
  if (lockClients !== undefined) plan = { ...plan, lockClients }
  if (queueWorkers !== undefined) plan = { ...plan, queueWorkers }
  if (overrides.endsWithRollback) plan = { ...plan, endsWithRollback: true }
  if (overrides.abandons) plan = { ...plan, abandons: true }
  if (overrides.jobs) plan = { ...plan, jobs: overrides.jobs }
  if (overrides.erasesLogs) plan = { ...plan, erasesLogs: true }
  if (forgets !== undefined) plan = { ...plan, forgets }
  if (isUpgraded !== undefined) plan = { ...plan, isUpgraded }
  if (shard !== undefined) plan = { ...plan, shard }
  const { sleeps = plan.sleeps, packs = plan.packs, thinkUs = plan.workload.thinkUs } = overrides
  plan = { ...plan, sleeps, packs, workload: { ...plan.workload, thinkUs } }
  const logs = overrides.logs ?? (overrides.packs === undefined && seed % 3 === 2)
  const flood = logs === 'flood' && FLOOD
  if (logs) plan = { ...plan, logs, workload: { ...plan.workload, logs: true, ...flood } }
  // A node that catches up in one leap has inherited its backlog.
  if (flood) plan = { ...plan, settings: CALM_PLAN.settings, keepEntries: CALM_PLAN.keepEntries }
  if (overrides.quickDuplicates ?? (overrides.packs === undefined && seed % 5 === 3)) {
    const settings = { ...plan.settings, recentIdsBytes: seed % 2 === 0 ? 1_000 : 1024 * 1024 }
    plan = { ...plan, settings, quickDuplicates: true, packs: true }
  }
  return calm.reduce((calmer, what) => calmed(calmer, what), plan)
}

function calmed(plan: Plan, what: Calm): Plan {
  switch (what) {
    case 'loss':
      return { ...plan, network: { ...plan.network, loss: 0 } }
    case 'repeat':
      return { ...plan, network: { ...plan.network, repeat: 0 } }
    case 'reorder':
      return { ...plan, network: { ...plan.network, reorder: 0 } }
    case 'lives':
      return { ...plan, network: { ...plan.network, acrossLives: false } }
    case 'disk':
      return { ...plan, disk: { ...plan.disk, slow: 0 } }
    case 'store':
      return { ...plan, store: { ...plan.store, middle: 0, flush: 1 } }
    case 'skew':
      return { ...plan, tickRates: plan.tickRates.map(() => 1) }
    case 'sleeps':
      return { ...plan, sleeps: false }
    case 'clients':
      return {
        ...plan,
        workload: { ...plan.workload, loss: 0, twice: 0, otherContent: 0, burst: 0 },
      }
  }
}

/** How likely a kind of fault may strike at all in a run. */
const FAULT_DRAWN = 0.4

/** Nobody gives up: what is never answered, though its node lives and the cluster is well, hangs for all to see (I19). */
const PATIENT: Pick<Workload, 'deadlineMs' | 'loss'> = { deadlineMs: 3_600_000, loss: 0 }

function drawPlan(seed: number, safetySeconds: number): Plan {
  const random = streamsOf(seed).swarm
  const size = random.chance(0.88) ? 3 : random.pick([1, 5])
  const members = Array.from({ length: size }, (_, i) => `n${i + 1}`)
  const drawn = (kinds: readonly FaultKind[]) => kinds.filter(() => random.chance(FAULT_DRAWN))
  const earlier = DRAWN_FAULT_KINDS.filter((kind) => !LATER_FAULT_KINDS.includes(kind))
  const faults = drawn(earlier)
  const plan: Plan = {
    seed,
    members,
    changes: null,
    settings: drawSettings(random),
    tickRates: members.map(() => (random.chance(0.5) ? 1 : random.logarithmic(0.7, 1.5))),
    keepEntries: members.map(() =>
      random.chance(0.4) ? 0 : Math.round(random.logarithmic(1, 3_000)),
    ),
    damagedChunks: random.chance(0.1) ? 0.3 : 0,
    network: drawNetwork(random),
    silenceUs: Math.round(random.logarithmic(50 * MS, 3 * SECOND)),
    disk: drawDisk(random),
    store: {
      batchesPerFile: Math.round(random.logarithmic(1, 64)),
      flush: random.float(),
      middle: random.chance(0.3) ? random.float() * 0.5 : 0,
    },
    workload: drawWorkload(random),
    cacheClients: 0,
    lockClients: 0,
    queueWorkers: 0,
    jobs: false,
    forgets: false,
    isUpgraded: false,
    shard: null,
    sleeps: streamsOf(seed).sleeps.chance(0.5),
    packs: seed % 3 !== 0,
    logs: false,
    damagesKeys: false,
    faults,
    faultEveryUs: Math.round(random.logarithmic(0.4 * SECOND, 10 * SECOND)),
    safetyUs: safetySeconds * SECOND,
  }
  const later = drawn(LATER_FAULT_KINDS)
  const workload = random.chance(0.15) ? { ...plan.workload, ...PATIENT } : plan.workload
  const heldBackBytesMax = random.pick([0, 1_000, 256 * 1024, 256 * 1024])
  const settings = {
    ...plan.settings,
    raft: { ...plan.settings.raft, heldBackBytesMax },
    // Mostly few, so that duplicates are also found in the store.
    recentIdsBytes: random.pick([0, 0, 1_000, 1024 * 1024]),
  }
  return { ...plan, settings, faults: [...faults, ...later, ...drawn(COPY_FAULT_KINDS)], workload }
}

/** The share of seeds in which keys are damaged. */
const KEY_DAMAGE_DRAWN = 0.4

function withKeyDamage(plan: Plan, damagesKeys?: boolean): Plan {
  if (!(damagesKeys ?? streamsOf(plan.seed).keys.chance(KEY_DAMAGE_DRAWN))) return plan
  return {
    ...plan,
    damagesKeys: true,
    faults: [...plan.faults, ...KEY_FAULT_KINDS, ...KEY_FAULT_KINDS],
  }
}

/** The share of seeds in which members change. */
const CHANGES_DRAWN = 0.4

/** From a stream of its own, so that the same seed without changes is the same run as ever. */
function withChanges(plan: Plan, changesMembers?: boolean): Plan {
  const random = streamsOf(plan.seed).members
  const isDrawn = random.chance(CHANGES_DRAWN)
  if (!(changesMembers ?? isDrawn)) return plan
  const founders = random.pick([1, 1, 2, 3, 3, 3, 3, 5])
  const ids = Array.from({ length: founders + random.between(2, 6) }, (_, i) => `n${i + 1}`)
  // Half of the runs strike at changes as often as all other faults strike together.
  const aimed = MEMBER_FAULT_KINDS.filter(() => random.chance(0.6))
  const times = random.chance(0.5) ? 1 : Math.ceil(plan.faults.length / (aimed.length || 1))
  return {
    ...plan,
    members: ids.slice(0, founders),
    changes: {
      spares: ids.slice(founders),
      thinkUs: Math.round(random.logarithmic(plan.safetyUs / 100, plan.safetyUs / 10)),
      refusesRemoved: random.chance(0.5),
    },
    tickRates: ids.map(() => (random.chance(0.5) ? 1 : random.logarithmic(0.7, 1.5))),
    keepEntries: ids.map(() => random.pick(plan.keepEntries)),
    faults: [...plan.faults, ...Array.from({ length: times }, () => aimed).flat()],
    faultEveryUs: Math.min(plan.faultEveryUs, Math.round(plan.safetyUs / 8)),
  }
}

function drawSettings(random: Stream): NodeSettings {
  const tiny = (low: number, usual: number, high: number) =>
    random.chance(0.5) ? Math.round(random.logarithmic(low, high)) : usual
  // Heartbeats of 10 to 50 ms, elections of 100 to 600: coarse ticks make equal timeouts, fine ones cost events.
  const tickUs = random.pick([10, 20, 30]) * MS
  const ticks = (us: number) => Math.round(us / tickUs)
  const heartbeatTicks = random.between(1, Math.max(1, ticks(50 * MS)))
  const electionTicks = Math.max(10, heartbeatTicks * random.between(5, 12))
  return {
    raft: {
      heartbeatTicks,
      startTicks: 2 * heartbeatTicks,
      electionTicks,
      listenTicks: ticks(SECOND),
      commitSaveTicks: ticks(500 * MS),
      diskStallTicks: tiny(10, ticks(1 * SECOND), ticks(2 * SECOND)),
      messageBytesMax: tiny(100, 256 * 1024, 10_000),
      inflightMessagesMax: tiny(1, 64, 8),
      inflightBytesMax: tiny(200, 4 * 1024 * 1024, 20_000),
      uncommittedBytesMax: tiny(300, 16 * 1024 * 1024, 50_000),
      heldBackBytesMax: 256 * 1024,
      applyBytesMax: tiny(100, 1024 * 1024, 10_000),
      memoryBytesMax: tiny(100, 16 * 1024 * 1024, 20_000),
    },
    checkpointBytes: Math.round(random.logarithmic(300, 100_000)),
    chunkBytesMax: Math.round(random.logarithmic(100, 20_000)),
    diskHangTicks: ticks(4 * SECOND),
    entryBytesTarget: tiny(200, 256 * 1024, 5_000),
    recentIdsBytes: 0,
    tickUs,
  }
}

function drawNetwork(random: Stream): NetworkWeather {
  const sometimes = (max: number) => (random.chance(0.5) ? random.float() * max : 0)
  const latencyMeanUs = Math.round(random.logarithmic(200, 30 * MS))
  return {
    latencyMinUs: Math.round(latencyMeanUs * random.float()),
    latencyMeanUs,
    loss: random.chance(0.5) ? random.logarithmic(0.001, 0.3) : 0,
    repeat: sometimes(0.3),
    strayUs: Math.round(random.logarithmic(1 * MS, 5 * SECOND)),
    reorder: sometimes(0.3),
    acrossLives: random.chance(0.5),
  }
}

function drawDisk(random: Stream): DiskWeather {
  const syncMeanUs = Math.round(random.logarithmic(100, 20 * MS))
  return {
    ...GOOD_DISK,
    syncMinUs: Math.round(syncMeanUs * random.float()),
    syncMeanUs,
    slow: random.chance(0.3) ? random.logarithmic(0.001, 0.1) : 0,
    slowUs: Math.round(random.logarithmic(20 * MS, 1 * SECOND)),
    storeSlow: random.chance(0.5) ? random.float() * 0.5 : 0,
    storeUs: Math.round(random.logarithmic(50, 20 * MS)),
  }
}

function drawWorkload(random: Stream): Workload {
  const clients = random.between(1, 5)
  return {
    clients,
    thinkUs: Math.round(clients * random.logarithmic(40 * MS, 500 * MS)),
    topics: random.between(1, 4),
    ids: Math.round(random.logarithmic(3, 2_000)),
    batchMax: random.between(1, 6),
    paddingMax: random.chance(0.5) ? 0 : Math.round(random.logarithmic(10, 2_000)),
    reads: 0.1 + random.float() * 0.5,
    linearizable: random.float(),
    twice: random.chance(0.5) ? random.float() * 0.3 : 0,
    otherContent: random.chance(0.5) ? random.float() * 0.3 : 0,
    burst: random.chance(0.5) ? random.float() * 0.1 : 0,
    loss: random.chance(0.5) ? random.float() * 0.1 : 0,
    deadlineMs: Math.round(random.logarithmic(300, 10_000)),
    triesMax: random.between(1, 6),
  }
}
