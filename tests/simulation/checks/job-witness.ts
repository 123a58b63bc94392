// Follows the committed log, and tells the model of each consumer group (job-model.ts) what has happened.

import {
  QUEUE,
  type QueueOp,
  type Replay,
} from '../../../node/capabilities/queue/replicated/ops.ts'
import { QueueMachine } from '../../../node/capabilities/queue/replicated/queue-machine.ts'
import { RetentionMachine } from '../../../node/capabilities/retention/retention-machine.ts'
import { openCommand } from '../../../node/machine/formats/command.ts'
import { openEntry } from '../../../node/machine/formats/entry.ts'
import { SPARED_JOBS_LOG_FORMAT } from '../../../node/machine/formats/log-format.ts'
import { ACCEPTED, type EntryOutcome } from '../../../node/machine/formats/results.ts'
import { ANY_TOPIC, scheduleKey } from '../../../node/machine/formats/schedule-keys.ts'
import { type AddressedOp, NO_EVENTS, Refusal } from '../../../node/machine/records/contract.ts'
import { ReplicatedRecords } from '../../../node/machine/records/replicated-records.ts'
import type { Entry } from '../../../raft/core/types.ts'
import { decodePins } from '../../../raft/core/voters.ts'
import { type SimNode, TENANTS } from '../world/sim-node.ts'
import type { World } from '../world/world.ts'
import { broken } from './broken.ts'
import { GroupModel, type Job } from './job-model.ts'
import type { Observed, Observer } from './observer.ts'

export class JobWitness implements Observer {
  readonly jobs = new Map<number, Job>()
  readonly groups = new Map<number, GroupModel>()
  /** The last entry that any node has applied. */
  index = 0
  readonly #world: World
  /** Nodes apply many entries at once. This copy shows the leases and the cuts before each op. */
  readonly #records = new ReplicatedRecords(TENANTS, (error) => broken('jobs', String(error)))
  readonly #queue = this.#records.machine(QueueMachine)
  readonly #retention = this.#records.machine(RetentionMachine)
  /** The positions of the jobs that rules have deleted since they spare jobs. */
  readonly #cut = new Set<number>()

  constructor(world: World) {
    this.#world = world
  }

  applied(_: Observed, entries: readonly Entry[], outcomes: readonly unknown[]): void {
    for (const [place, entry] of entries.entries()) {
      if (entry.index <= this.index) continue
      this.index = entry.index
      this.#apply(entry, outcomes[place])
    }
  }

  /** For a node that has purged all that is forgotten. */
  checkIndex({ id, storeDisk }: SimNode): void {
    const stored = [...storeDisk.content.entries()]
      .map(([key]) => key)
      .filter((key) => key[0] === 'q')
    const implied = [...this.jobs.values()]
      .filter((job) => job.isDeferred && !job.isForgotten)
      .flatMap(({ topic, runAtMs, position }) =>
        [Buffer.from(topic), ANY_TOPIC].map((name) => scheduleKey(name, [runAtMs, position])),
      )
      .map((key) => Buffer.from(key).toString('latin1'))
    if (new Set(stored).symmetricDifference(new Set(implied)).size > 0)
      broken(
        'jobs',
        `the ${stored.length} keys in the schedule of ${id} are not the ${implied.length} of its events`,
      )
  }

  #apply({ index, type, term, data }: Entry, outcome): void {
    const records = this.#records
    if (index === 1) records.firstEntryTerm = term
    if (type === 'config') records.configure(decodePins(data).map(({ node }) => node))
    if (type !== 'normal') return
    const content = openEntry(data)
    if (content.type === 'events') this.#store(content.command, outcome)
    if (content.type === 'clock' && content.term === term) records.passTime(content)
    if (content.type === 'raise' && content.term === term) records.raise(content.format)
    if (content.type !== 'requests') return
    for (const [place, { ops, command }] of content.requests.entries()) {
      const answered = outcome[place]
      if (answered instanceof Refusal) continue
      for (const [at, op] of ops.entries()) this.#carryOut(op, answered.answers[at])
      if (command !== null) this.#store(command, answered.outcome)
    }
  }

  #store(command: Uint8Array, { positions, flags }: EntryOutcome): void {
    for (const event = openCommand(command); event.next();) {
      const topic = event.text(event.topicAt, event.eventIdAt)
      if (flags[event.seen - 1] !== ACCEPTED || !topic.startsWith('jobs.')) continue
      const position = positions[event.seen - 1]!
      const job = {
        position,
        topic,
        id: event.text(event.eventIdAt, event.sourceAt),
        source: event.text(event.sourceAt, event.timestampAt),
        runAtMs: event.runAtMs ?? 0,
        isDeferred: event.isDeferred && event.runAtMs! > this.#queue.dueToMs,
        isForgotten: false,
      }
      this.jobs.set(position, job)
      for (const model of this.groups.values()) model.add(job)
    }
  }

  #carryOut([name, op]: AddressedOp, answer): void {
    if (name === QUEUE) this.#see(op as QueueOp, answer)
    if (!this.#queue.notesDiscards)
      for (const model of this.groups.values()) model.noteOlderFormat()
    this.#records.carryOut([[name, op]], NO_EVENTS)
    if (name !== 'retention') return
    const { cuts } = this.#records
    const erasures = cuts.takeDecided()
    for (const job of this.jobs.values()) {
      const erases = ({ events, topic, to }) =>
        events?.some(([at]) => at === job.position) ?? (topic === job.topic && job.position <= to)
      const isCut = cuts.has(job.topic, job.position)
      if (isCut && !job.isForgotten) this.#checkCut(job)
      if (!isCut && this.#cut.has(job.position))
        broken('jobs', `the deleted job ${job.position} is back`)
      job.isForgotten ||= isCut || erasures.some(erases)
    }
  }

  /** No rule deletes a job that a group still has to run, and only an age limit deletes a dead letter. */
  #checkCut({ position, topic }: Job): void {
    if (this.#records.format < SPARED_JOBS_LOG_FORMAT) return
    const rules = this.#retention.rules.filter(
      ({ scope, due }) => scope.matches(topic) && position <= due.to,
    )
    if (rules.length === 0) broken('jobs', `the job ${position} is deleted, but is not due`)
    this.#cut.add(position)
    if (rules.some(({ alsoUnfinished }) => alsoUnfinished)) return
    const mayBeOld = rules.some(({ maxAgeSec }) => maxAgeSec !== undefined)
    for (const [number, { open }] of this.groups) {
      const isDead = this.#queue.groupAt(number)!.deadLetters.get(position) !== undefined
      if (open.has(position) && !(isDead && mayBeOld))
        broken('jobs', `a rule deletes the ${isDead ? 'dead' : 'unfinished'} job ${position}`)
    }
  }

  #checkReplay({ matches }: Replay, count: number): void {
    if (this.#records.format < SPARED_JOBS_LOG_FORMAT || count < matches.length) return
    if (matches.some(([position]) => this.#cut.has(position)))
      broken('jobs', 'a replay succeeds for a job that a rule has deleted')
  }

  #see(op: QueueOp, answer): void {
    if (op.type === 'replay') this.#checkReplay(op, answer)
    if (op.type === 'setUp') {
      const model = this.groups.get(answer.group) ?? new GroupModel(op, this.jobs.values())
      this.groups.set(answer.group, model)
      model.change(op.settings, this.#queue.groupAt(answer.group))
    } else if (op.type === 'remove') this.groups.delete(op.group)
    else if ('group' in op)
      this.groups
        .get(op.group)
        ?.see(op, answer, this.#queue.groupAt(op.group)!, this.#world.wallMs, this.#queue.dueToMs)
  }
}
