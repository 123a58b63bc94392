// A state machine with rules of retention, and the log that leads to it.

import { retention } from '../../../../node/capabilities/retention/index.ts'
import type { RetentionOp } from '../../../../node/capabilities/retention/ops.ts'
import { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import { encodeRaise, encodeRequests } from '../../../../node/machine/formats/entry.ts'
import { NEWEST_LOG_FORMAT } from '../../../../node/machine/formats/log-format.ts'
import type { StateOptions } from '../../../../node/machine/state-options.ts'
import type { Checkpoint, Entry } from '../../../../raft/core/types.ts'
import { JournalStore } from './journal-store.ts'
import { logOf, TERM, type TestEvent } from './logs.ts'

export class ForgettingNode {
  readonly store: JournalStore
  readonly machine: DedupStateMachine
  readonly log: Entry[]

  static async open(
    store = new JournalStore(),
    checkpoint: Checkpoint | null = null,
    log: readonly Entry[] = [],
    more: StateOptions = {},
  ): Promise<ForgettingNode> {
    const tenants = { retention: retention.replicated }
    const options = { tenants, compact: store.compact, ...more }
    const machine = await DedupStateMachine.open(store, store.makeDurable, options)
    await machine.redoFrom(checkpoint)
    return new ForgettingNode(store, machine, log)
  }

  private constructor(store: JournalStore, machine: DedupStateMachine, log: readonly Entry[]) {
    this.store = store
    this.machine = machine
    this.log = [...log]
  }

  async apply(...entries: readonly Entry[]) {
    this.log.push(...entries)
    const outcomes = await this.machine.apply(entries)
    await this.machine.stored()
    return outcomes
  }

  /** One entry for each list of events. */
  publish(...entries: readonly (readonly TestEvent[])[]) {
    return this.apply(...logOf(entries, this.log.length + 1))
  }

  async ask(...ops: readonly RetentionOp[]): Promise<void> {
    for (const op of ops) {
      const data = encodeRequests([{ ops: JSON.stringify([['retention', op]]), command: null }])
      const index = this.log.length + 1
      await this.apply({ index, term: TERM, proposal: null, type: 'normal', data })
    }
  }

  async raise(format = NEWEST_LOG_FORMAT): Promise<void> {
    const data = encodeRaise({ term: TERM, format })
    await this.apply({
      index: this.log.length + 1,
      term: TERM,
      proposal: null,
      type: 'normal',
      data,
    })
  }

  /** Forgets events and their ids up to a position, as a rule does. */
  async forgetIds(topic: string, to: number, idsTo = to): Promise<void> {
    await this.ask({
      type: 'set',
      rules: [{ topic, maxAgeSec: this.log.length, maxIdAgeSec: 1e9 }],
    })
    const rule = this.machine.records.store.lastNumber
    await this.ask({ type: 'vote', node: 'n1', members: 1, votes: [[rule, to, idsTo]] })
  }

  async record(): Promise<Checkpoint> {
    const checkpoint = (await this.machine.checkpoint())!
    await this.machine.recorded(checkpoint.index)
    return checkpoint
  }

  async purge(): Promise<void> {
    const { machine } = this
    for (
      let step = await machine.maintenance.purge();
      step !== 'done';
      step = await machine.maintenance.purge()
    )
      if (step === 'checkpoint') await this.record()
  }

  async snapshot(): Promise<Buffer> {
    const { data } = await this.machine.readChunk(this.machine.offer(), 0, 1_000_000)
    return Buffer.from(data)
  }

  /** As a follower does it. Returns false if the snapshot does not verify. */
  async installFrom({ machine: sender, log }: ForgettingNode, chunkBytes = 100): Promise<boolean> {
    const { machine } = this
    const offer = sender.offer()
    for (let at = await machine.beginInstall(offer); !machine.installComplete();) {
      const { data } = await sender.readChunk(offer, at, chunkBytes)
      const reached = await machine.installChunk(data)
      at = reached === at ? await machine.beginInstall(offer) : reached
    }
    if (!(await machine.verifyInstall())) return false
    await machine.restore(offer)
    this.log.splice(0, this.log.length, ...log)
    return true
  }
}
