// One simulated node: disks that outlive it, and a process that runs the production replica, state
// machine and backend on them until it is killed, paused, or dies of its disk.
//
// The group is the one that node/node.ts opens, with the world's network, disk, time and chance in
// place of the real ones.

import { backup } from '../../../node/capabilities/backup/index.ts'
import { cache } from '../../../node/capabilities/cache/index.ts'
import { events } from '../../../node/capabilities/events/index.ts'
import { locks } from '../../../node/capabilities/locks/index.ts'
import { members as wishes } from '../../../node/capabilities/members/index.ts'
import { queue } from '../../../node/capabilities/queue/index.ts'
import { retention } from '../../../node/capabilities/retention/index.ts'
import { sessions } from '../../../node/front/http/preconditions.ts'
import { type Group, openGroup } from '../../../node/group/group.ts'
import { beginConversion } from '../../../node/legacy/conversion.ts'
import { CheckedStore } from '../../../node/leveldb/checked-store.ts'
import { APPLIED_MARK, decodeAppliedMark, FORMAT_MARK } from '../../../node/leveldb/marks.ts'
import type { SortedStore } from '../../../node/leveldb/sorted-store.ts'
import { verifiedStore } from '../../../node/leveldb/verified-store.ts'
import {
  NEWEST_LOG_FORMAT,
  OLDEST_SERVED_LOG_FORMAT,
} from '../../../node/machine/formats/log-format.ts'
import type { StoreStats } from '../../../node/machine/queries/types.ts'
import type { Tenants } from '../../../node/machine/records/replicated-records.ts'
import type { RaftConfig } from '../../../raft/core/config.ts'
import { FoundedAnewError } from '../../../raft/core/sole-voter.ts'
import {
  type EntryId,
  type Index,
  type NodeId,
  ORIGIN,
  type Status,
} from '../../../raft/core/types.ts'
import { LogDamageError, StateDamagedError } from '../../../raft/ports.ts'
import { DiskHangError } from '../../../raft/replica.ts'
import { unpacking } from '../../unpacked.ts'
import { broken } from '../checks/broken.ts'
import type { Mark } from '../checks/marks.ts'
import type { Death, Observed, Observers } from '../checks/observer.ts'
import { checkWrite } from '../checks/write-checks.ts'
import type { Changes } from '../workloads/sim-operator.ts'
import { LATER } from './later.ts'
import { Life } from './life.ts'
import { type DiskWeather, InjectedFault, LogProbe, logDelayUs } from './log-probe.ts'
import { probed } from './machine-probe.ts'
import { type Logs, optionsForLogs, startBackground } from './sim-background.ts'
import { peerUrlOf, SimDialling } from './sim-dialling.ts'
import type { SimGossip } from './sim-gossip.ts'
import { type SimLogCopy, SimLogDisk } from './sim-log.ts'
import type { SimNetwork, SimTransport } from './sim-network.ts'
import { SimSleeps } from './sim-sleeps.ts'
import { type KeyDamage, SimStore, SimStoreDisk, type StoreFaults } from './sim-store.ts'
import { MS, type World } from './world.ts'

export interface NodeSettings {
  readonly raft: Omit<RaftConfig, 'id' | 'members' | 'life' | 'seed' | 'spareStore'>
  readonly checkpointBytes: number
  readonly chunkBytesMax: number
  readonly diskHangTicks: number
  readonly entryBytesTarget: number
  readonly recentIdsBytes: number
  readonly tickUs: number
}

/** Why a node is not running. */
export type Down = 'not started' | 'starting' | 'crashed' | 'stopped' | 'refused to start'

/** All that one node has on disk, as it was at some time. */
export interface SimDirectory {
  readonly log: SimLogCopy
  readonly store: ReadonlyMap<string, Uint8Array>
}

/** The last entry that its store shows as applied. */
export function shownBy({ store }: SimDirectory): EntryId {
  const mark = store.get(APPLIED_MARK.toString('latin1'))
  return mark === undefined ? ORIGIN : decodeAppliedMark(mark)
}

export interface NodeSurroundings {
  readonly world: World
  readonly network: SimNetwork
  /** The founders. */
  readonly members: readonly NodeId[]
  readonly machines: readonly NodeId[]
  readonly changes: Changes | null
  readonly observers: Observers
  readonly settings: NodeSettings
  readonly storeFaults: StoreFaults
  readonly keepEntries: number
  readonly damagedChunks: number
  readonly shard: number | null
  readonly sleeps: boolean
  readonly logs: Logs
  readonly damagesKeys: boolean
  readonly quickDuplicates: boolean
  readonly gossip: SimGossip
  readonly isReady: (id: NodeId) => boolean
  /** The highest index that any node has applied. */
  readonly lastApplied: () => Index
  readonly wallMsOf: (id: NodeId) => number
}

export class SimNode implements Observed {
  readonly id: NodeId
  readonly logDisk: SimLogDisk
  readonly storeDisk: SimStoreDisk
  /** Length of this node's tick, as a multiple of the nominal one. */
  tickRate = 1
  /** The moments at which it got ticks. */
  wakes = 0
  /** Of its wall clock, from the world's. */
  wallOffsetMs = 0
  diskWeather: DiskWeather
  /** How likely a chunk of a snapshot that is read here has a bit flipped. */
  damagedChunks: number
  /** The older release knows only the oldest format in which nodes serve. This one begins with the next start. */
  release: 1 | 2 = 2
  /** From its next start on, whatever `release` and the plan say. */
  newestFormat: number | undefined
  /** Called when the process has ended by itself: its disk failed, or it refused to start. */
  onEnd: (error: unknown) => void = () => {}
  /** Called in each life, before it takes requests. */
  onOpened: (group: Group) => void = () => {}
  /** Called when a peer has refused it as removed. */
  onRefused: () => void = () => {}
  /** What the operator sets PEERS to when the directory is empty. */
  peersWhenEmpty = (): readonly NodeId[] => this.#around.members
  #peers: readonly NodeId[] = []
  #life: Life
  #transport: SimTransport | null = null
  #running: Group | null = null
  /** What the present process stores its events in. */
  store: SortedStore | null = null
  #down: Down = 'not started'
  #lives = 0
  #stopping = false
  #pausedAsLeader = false
  #lacksStore = false
  /** Something of its directory was lost at some time, or damaged. */
  hasLost = false
  /** Its SHARD setting, if that is wrong. */
  shardMark: string | undefined
  /** Until it has caught up once: how far the cluster was when this node began with an empty disk. */
  emptySince: Index | null = null
  readonly #around: NodeSurroundings

  constructor(id: NodeId, around: NodeSurroundings, diskWeather: DiskWeather) {
    const { world, storeFaults, keepEntries } = around
    const { disk, identity } = world.streams
    this.id = id
    this.#around = around
    this.logDisk = new SimLogDisk({
      random: () => disk.float(),
      drawStoreId: () => identity.hex(32),
      schedule: (call, done) => {
        const us = logDelayUs(call, this.diskWeather, disk)
        if (us === 0) done()
        else if (us !== null) this.#life.after(us, call, done)
      },
      keepEntries,
    })
    this.storeDisk = new SimStoreDisk(disk, storeFaults)
    this.storeDisk.beforeWrite = (batch) => checkWrite(this.id, this.storeDisk, batch)
    this.diskWeather = diskWeather
    this.damagedChunks = around.damagedChunks
    this.#life = new Life(world, 0)
    this.#life.end()
  }

  // ---- What others see ----

  get life(): number {
    return this.#lives
  }

  get process(): Life {
    return this.#life
  }

  get running(): Group | null {
    return this.#running
  }

  get down(): Down | null {
    return this.#running === null ? this.#down : null
  }

  get isPaused(): boolean {
    return this.#life.paused
  }

  /** Runs, and nobody waits for it. */
  get isIdle(): boolean {
    return this.#running !== null && !this.#stopping && this.#running.backend.pending === 0
  }

  /** What it would report to its peers. */
  get isReady(): boolean {
    return !this.isPaused && this.#running?.backend.unready().length === 0
  }

  get isStopping(): boolean {
    return this.#stopping
  }

  /** How long the write to its log has been under way. */
  get writingForUs(): number {
    return this.writingSinceUs === null ? 0 : this.#around.world.nowUs - this.writingSinceUs
  }

  /** Its store was lost, and is not known to be refilled. */
  get lacksStore(): boolean {
    return this.#lacksStore
  }

  status(): Status | null {
    return this.#running?.replica.status() ?? null
  }

  stats(): StoreStats | null {
    return this.#running?.machine.stats() ?? null
  }

  digestAt(index: Index): string | null {
    const digests = this.#running?.machine.digestsAt(index) ?? null
    return digests && `${digests.events} ${digests.records}`
  }

  // ---- What happens to it ----

  /** Its disk has less room than the reserve, or enough again; a restart does not change that. */
  setDiskLow(low: boolean): void {
    this.#diskLow = low
    // A paused process does this later, and maybe in another order, so it looks again.
    if (this.#running !== null)
      this.#life.enter(() => this.#running?.replica.setDiskLow(this.#diskLow))
  }
  #diskLow = false

  start(): void {
    if (this.#life.alive) return
    const { world } = this.#around
    this.#life = new Life(world, ++this.#lives)
    this.#down = 'starting'
    world.trace.note(this.id, 'start', { life: this.#lives })
    const life = this.#life
    const failed = (error: unknown) => {
      if (life === this.#life && life.alive) this.#endedBy(error)
    }
    this.#life.enter(() => {
      this.#boot(life).catch(failed)
    })
  }

  /** Whatever it is doing, it does no more. */
  crash(how: 'kill' | 'power'): void {
    if (!this.#life.alive) return
    this.#die(how, 'crashed')
  }

  /** As a supervisor does it: leadership handed over, the store made durable, then the end. */
  async stop(): Promise<void> {
    const running = this.#running
    const life = this.#life
    if (running === null) return this.crash('kill')
    this.#stopping = true
    running.backend.stopTaking()
    running.replica.transferLeadership()
    await new Promise<void>((resolve) => life.after(100 * MS, 'stopping', resolve))
    await running.replica.checkpoint()
    await running.replica.stop()
    running.backend.giveUp()
    if (life.alive) this.#die('stop', 'stopped')
  }

  pause(): void {
    if (!this.#life.alive || this.#life.paused) return
    this.#around.world.trace.note(this.id, 'pause')
    this.#pausedAsLeader = this.status()?.role === 'leader'
    this.#life.pause()
  }

  resume(): void {
    if (!this.#life.paused) return
    this.#around.world.trace.note(this.id, 'resume')
    const { scheduler } = this.#around.world.streams
    this.#life.resume((held) => (scheduler.chance(0.5) ? scheduler.shuffle(held) : held))
  }

  /** What a copy of it would hold now; the log perhaps without its last writes. */
  directory(lostWrites = 0): SimDirectory {
    return { log: this.logDisk.copy(lostWrites), store: this.storeDisk.copy() }
  }

  /** In place of what is there. The process must be down. */
  putBack({ log, store }: SimDirectory): void {
    this.logDisk.restore(log)
    this.storeDisk.restore(store)
  }

  /** The data directory is lost. The process must be down. */
  wipe(): void {
    this.logDisk.wipe()
    this.loseStore()
  }

  loseStore(): void {
    this.hasLost = true
    this.storeDisk.wipe()
    this.#lacksStore = true
  }

  /** Its disk changes what it holds, while the process runs. */
  damageStore(): boolean {
    const { disk } = this.#around.world.streams
    return this.#suffers(this.storeDisk.damage(disk))
  }

  damageKeys(damage: KeyDamage, kind?: string): boolean {
    return this.#suffers(this.storeDisk.damageKeys(this.#around.world.streams.keys, damage, kind))
  }

  loseKey(key: Uint8Array): boolean {
    return this.#suffers(this.storeDisk.loseKey(key))
  }

  #suffers(isDamaged: boolean): boolean {
    if (!isDamaged) return false
    this.hasLost = true
    if (this.#running !== null) this.#scrub(this.#life, this.#running)
    return true
  }

  /** It may decide and respond wrongly until it is rebuilt. No other node may (I31). */
  get isUnreliable(): boolean {
    return this.storeDisk.hasTracelessLoss
  }

  /** By another node's, or an older one. The process must be down. */
  replaceStore(store: ReturnType<SimStoreDisk['copy']>): void {
    this.hasLost = true
    this.storeDisk.restore(store)
    this.#lacksStore = true
  }

  correctShard(): void {
    if (this.shardMark === undefined) return
    this.shardMark = undefined
    this.crash('kill')
  }

  // ---- Inside ----

  async #boot(life: Life): Promise<void> {
    const { world, network, changes, settings, observers, logs, damagesKeys } = this.#around
    const { quickDuplicates } = this.#around
    if (this.logDisk.durable === null) {
      this.#peers = this.peersWhenEmpty()
      this.emptySince = this.#around.lastApplied()
    }
    const members = this.#peers
    const { identity, disk } = world.streams
    const carry = life.carry(
      () =>
        disk.chance(this.diskWeather.storeSlow) ? disk.exponential(this.diskWeather.storeUs) : 0,
      () => disk.chance(0.5),
    )
    const raw = new SimStore(this.storeDisk, carry)
    const files = {
      store: damagesKeys ? verifiedStore(raw, raw) : raw,
      makeDurable: raw.makeDurable,
    }
    const [format] = await raw.getMany([FORMAT_MARK])
    let store: CheckedStore
    let { replaceFiles } = raw
    try {
      if (format?.length === 1) await beginConversion(files)
      store = await CheckedStore.open(files)
    } catch (error) {
      if (!(error instanceof StateDamagedError)) throw error
      store = CheckedStore.unreadable(error)
    }
    // As in data-dir/open-store.ts.
    if (damagesKeys)
      replaceFiles = () =>
        raw.replaceFiles().then(async () => store.become(await CheckedStore.open(files)))
    this.store = unpacking(store)
    const log = new LogProbe({
      node: this,
      inner: this.logDisk.open(this.id, members),
      disk: this.logDisk,
      world,
      observers,
      checkpointBytes: settings.checkpointBytes,
    })
    const { release } = this
    const transport = network.attach(
      this.id,
      '',
      (run, quiet) => life.enter(run, quiet),
      () => group.backend.formats.own,
    )
    const mark = this.shardMark
    transport.claim = () => ({ mark, isEmpty: group.replica.glance().last.index === 0 })
    this.#transport = transport
    const dialling = changes && new SimDialling(this, members, this.#around, () => group)
    if (dialling !== null) transport.dialling = dialling
    const sleeps = this.#around.sleeps ? new SimSleeps(this, life, world, settings) : null
    const group: Group = await openGroup({
      nodeId: this.id,
      peerUrls: new Map(members.map((member) => [member, peerUrlOf(member)])),
      ...dialling?.groupOptions,
      database: { ...files, store, replaceFiles, ...(damagesKeys && { verifier: raw }) },
      log,
      transport,
      raft: {
        ...settings.raft,
        life: identity.uint32(),
        seed: identity.uint32(),
        spareStore: identity.hex(32),
      },
      checkpointBytes: settings.checkpointBytes,
      chunkBytesMax: settings.chunkBytesMax,
      diskHangTicks: settings.diskHangTicks,
      recentIdsBytes: settings.recentIdsBytes,
      ...(logs && optionsForLogs(this.id, logs, life)),
      digestsNoted: DIGESTS_NOTED,
      unsavedBytesMax: settings.chunkBytesMax,
      purgeStepEvents: PURGE_STEP_EVENTS,
      ...BLOCK_SIZES,
      tenants: { ...TENANTS, ...(release === 2 && LATER) },
      // One run in four stays at the older format, as a cluster with LOG_FORMAT_MAX does.
      newestFormat:
        this.newestFormat ??
        (release === 1 ||
        (world.seed % 4 === 0 && !changes && !damagesKeys && !logs && !quickDuplicates)
          ? OLDEST_SERVED_LOG_FORMAT
          : NEWEST_LOG_FORMAT),
      newestFormatOf: (peer) => network.newestFormatOf(peer, this.id),
      formatKnownForMs: LEVEL_KNOWN_FOR_MS,
      shard: this.#around.shard,
      linked: (peer) => network.linked(peer, this.id),
      reaches: (peer) => network.linked(this.id, peer),
      isReady: (peer) => network.linked(peer, this.id) && this.#around.isReady(peer),
      readyForMs: READY_FOR_MS,
      onFirstCatchUp: this.emptySince === null ? undefined : () => (this.emptySince = null),
      onHandOver: (to) => {
        const { term } = group.replica.glance()
        observers.noted(this, { type: HANDS_OVER, term, detail: { to } })
      },
      pause: () =>
        new Promise<void>((resolve) => life.after(disk.below(IMAGE_PAUSE_US), 'image', resolve)),
      fsync: true,
      quickDuplicates,
      // The timing of a real node. Other runs do each thing at once, which gives other orders.
      ...(sleeps && { storeTicks: 20, smallEntriesMax: 2 }),
      entryBytesTarget: settings.entryBytesTarget,
      frameBytesMax: Number.POSITIVE_INFINITY,
      readyGraceMs: 5_000,
      readyLagEntriesMax: 10_000,
      wallMs: () => this.wallMs,
      drawSalt: () => Buffer.from(identity.hex(32), 'hex'),
      monotonicMs: () => world.nowMs,
      schedule: (turn) => {
        const us = world.streams.scheduler.chance(0.02) ? world.streams.scheduler.below(5 * MS) : 0
        world.after(us, 'turn', () => life.enter(turn, this.#isCalm))
      },
      watched: (machine) => probed(machine, this, this.#around, () => this.#lacksStore),
      clientUrl: () => null,
      onFatal: (error) => {
        if (life === this.#life && life.alive) this.#endedBy(error)
      },
      onStateDamaged: (error) => {
        world.trace.note(this.id, 'damage is found', { error: String(error) })
        this.#reached('damage in a store is found')
        const isIntact = !this.hasLost && this.#around.damagedChunks === 0
        if ((damagesKeys || logs) && isIntact)
          broken('I31', `${this.id} gives up its intact store: ${error}`)
      },
      onTrace: (event) => {
        // Whatever is worth a note may be made of promises: a snapshot that begins, say.
        world.unsettled()
        world.trace.note(this.id, event.type, { term: event.term, ...event.detail })
        observers.noted(this, event)
      },
      beforeMessage: () => sleeps?.beforeMessage(),
      beforeTurn: () => sleeps?.beforeTurn(),
      onTurn: () => {
        sleeps?.afterTurn()
        if (this.#running === null) return
        const status = this.#running.replica.glance()
        this.#appliesAll = status.applied === status.commit
        if (status.applied > 0 && !this.#running.replica.rebuilding) this.#lacksStore = false
        if (this.#pausedAsLeader && status.role !== 'leader') {
          this.#pausedAsLeader = false
          this.#reached('a paused leader finds itself deposed')
        }
        observers.turned(this, status)
      },
    })
    const { replica } = group
    if (!life.alive) return
    this.onOpened(group)
    const changeVoters = replica.changeVoters.bind(replica)
    replica.changeVoters = (change, peer) => {
      const { term } = replica.glance()
      if (change === 'remove')
        observers.noted(this, { type: REMOVES_VOTER, term, detail: { peer } })
      return changeVoters(change, peer)
    }
    if (this.#lacksStore && !replica.rebuilding && replica.status().commit > 0)
      this.#reached('a store is redone from nothing after a loss')
    replica.setDiskLow(this.#diskLow)
    this.#tickForEver(life, group, sleeps)
    await replica.join()
    if (!life.alive) return
    this.#running = group
    if (logs)
      replica.whenRedone().then(
        () => startBackground(this.id, logs, group, life, world),
        () => {},
      )
    if (damagesKeys || logs === 'flood') this.#around.gossip.join(this, group)
    if (format?.length === 1) this.#reached('old data get checksums')
    // An earlier life may have begun it.
    try {
      await store.convert(
        () => new Promise<void>((next) => life.after(10 * MS, 'conversion', next)),
      )
    } catch (error) {
      if (!(error instanceof StateDamagedError)) throw error
      replica.stateDamaged(error)
    }
    if (this.storeDisk.isDamaged) this.#scrub(life, group)
  }

  /** In production, the scrubber always runs. Here it has something to find only after damage. */
  #scrub(life: Life, group: Group): void {
    const { machine, replica } = group
    const next = async () => {
      if (!this.storeDisk.isDamaged) return
      if (!replica.rebuilding) await machine.maintenance.scrub().catch(() => {})
      this.#scrub(life, group)
    }
    life.after(
      this.storeDisk.hasDamagedKeys ? KEYS_SCRUBBED_US : 50 * MS,
      'scrub',
      () => void next(),
    )
  }

  get wallMs(): number {
    return Math.max(0, Math.round(this.#around.world.wallMs + this.wallOffsetMs))
  }

  /** What the reports of its peers would tell it. */
  #hearClocks({ backend }: Group): void {
    const { machines, network, wallMsOf } = this.#around
    for (const peer of machines) {
      if (peer !== this.id && network.linked(peer, this.id))
        backend.quorumClock.heard(peer, wallMsOf(peer))
    }
  }

  #tickForEver(life: Life, group: Group, sleeps: SimSleeps | null): void {
    const { world, network, settings, changes } = this.#around
    let ticks = 0
    let reviews = 0
    const before = (count: number) => {
      this.wakes++
      for (let tick = 0; tick < count; tick++) {
        if (!group.backend.quorumClock.isKnown || ++ticks % REPORT_TICKS === 0)
          this.#hearClocks(group)
        if (changes !== null && ++reviews % REVIEW_TICKS === 0) network.review(this.#transport!)
      }
    }
    if (sleeps !== null) return sleeps.run(group, before)
    const tick = () => {
      before(1)
      group.tick()
      plan()
    }
    // A timer of a paused process is one tick late, not many.
    const due = () => life.enter(tick, this.#isCalm)
    const plan = () => world.after(settings.tickUs * this.tickRate, 'tick', due)
    plan()
  }

  /**
   * Nobody waits for anything: what runs now settles no promise but those that its ports see begun.
   */
  get #isCalm(): boolean {
    const pending = this.#running?.backend.pending ?? 1
    return pending === 0 && this.waiting === 0 && this.#appliesAll
  }
  #appliesAll = false

  /** Kept by the probe. */
  writingSinceUs: number | null = null
  /** Requests other than publishes that wait for something: a tick may end their wait. */
  waiting = 0

  #endedBy(error: unknown): void {
    const { world } = this.#around
    // Such a leader cannot apply its log, and nobody has taken over. To end is all that it can do.
    const leadsWithDamage =
      error instanceof StateDamagedError &&
      this.storeDisk.isDamaged &&
      this.status()?.role === 'leader'
    const injected =
      leadsWithDamage ||
      error instanceof InjectedFault ||
      error instanceof DiskHangError ||
      (this.#around.damagedChunks > 0 && REFUSES_A_SNAPSHOT.has((error as Error).name))
    const damaged = error instanceof LogDamageError
    if (error instanceof FoundedAnewError) {
      // The operator does what the message says.
      this.#die('kill', 'crashed')
      this.wipe()
      this.#around.observers.forgot(this)
      return this.onEnd(error)
    }
    world.trace.note(this.id, 'process ends', { because: String(error) })
    if (damaged) this.#reached('a damaged log is refused')
    if (error instanceof InjectedFault) this.#reached('a disk refuses a write')
    if (error instanceof DiskHangError) this.#reached('a disk hangs and the process ends')
    this.#die('kill', damaged ? 'refused to start' : 'crashed')
    if (injected || damaged) this.onEnd(error)
    else world.fail(error)
  }

  #die(how: Death, down: Down): void {
    const { world } = this.#around
    world.trace.note(this.id, 'dies', { how })
    this.#around.observers.died(this, how)
    this.#life.end()
    this.#transport?.kill(how === 'power')
    this.#transport = null
    this.#running = null
    this.#stopping = false
    this.#down = down
    this.waiting = 0
    this.writingSinceUs = null
    const holesBefore = this.storeDisk.holes
    if (how === 'power') this.storeDisk.powerCut()
    if (this.storeDisk.holes > holesBefore) this.#reached('a power cut leaves a store with holes')
    this.#pausedAsLeader = false
    this.logDisk.crash(how === 'power')
  }

  #reached(mark: Mark): void {
    this.#around.observers.reached(mark)
  }
}

export const TENANTS: Tenants = {
  backup: backup.replicated,
  cache: cache.replicated,
  events: events.replicated,
  locks: locks.replicated,
  members: wishes.replicated,
  queue: queue.replicated,
  retention: retention.replicated,
  sessions: sessions.replicated,
}

/** Between two parts of an image. So long may entries be applied before a checkpoint is durable. */
const IMAGE_PAUSE_US = 200 * MS

/** So few that one stored value can fill a step. */
const PURGE_STEP_EVENTS = 64
export const BLOCK_SIZES = { blockPositions: 16, spanBlocks: 6 }

/** So late that clients meet the damage first. */
const KEYS_SCRUBBED_US = 8_000 * MS

const REPORT_TICKS = 50
const REVIEW_TICKS = 4

/** In production a minute. */
const LEVEL_KNOWN_FOR_MS = 8_000
/** In production a minute, too. */
export const READY_FOR_MS = 3_000

/** What is noted just before a leader removes a voter. */
export const REMOVES_VOTER = 'removes a voter'

/** What is noted when a leader has begun to hand over to the preferred node. */
export const HANDS_OVER = 'hands over to the preferred leader'

/**
 * Of digests of recent entries; production notes more, which is dear to begin anew at each start.
 */
const DIGESTS_NOTED = 4_096

/** What a damaged snapshot may end a process with; the next start asks for it again. */
const REFUSES_A_SNAPSHOT = new Set(['UnknownVersionError'])
