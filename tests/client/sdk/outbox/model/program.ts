// One start of a program with the real client. It notes in the ledger what its calls are told.

import { OutboxError, PublishError } from '../../../../../client/sdk/base/outcome.ts'
import type { Ports } from '../../../../../client/sdk/call/ports.ts'
import { type PublishOptions, Sekali } from '../../../../../client/sekali.ts'
import type { Cluster } from './cluster.ts'
import { DiskError, type FaultyDisk } from './disk.ts'
import {
  type Call,
  type Entry,
  idsOf,
  isRefused,
  mayBeDropped,
  type Process,
  type Scene,
} from './ledger.ts'
import { EPOCH_MS } from './time.ts'

const OUTBOX = 'outbox'
export const ABORTED = new Error('the program has aborted the call')
/** A process asks for the lock ten times a second, and the disk may be slow. */
const TAKEOVER_MS_MAX = 500

export interface Stage extends Scene {
  readonly disk: FaultyDisk
  readonly cluster: Cluster
}

export interface Draft extends Pick<Entry, 'fault'> {
  readonly topic: string
  readonly delay_sec?: number
}

export class Program implements Process {
  readonly name: string
  isDead = false
  tenure = 0
  hasDiskFailed = false
  resentCount = 0
  #isClosing = false
  readonly #stage: Stage
  readonly #sekali: Sekali
  readonly #timers = new Set<unknown>()
  readonly #running: Promise<unknown>[] = []

  constructor(stage: Stage, name: string, token: string) {
    const { plan, dice, cluster } = stage
    this.name = name
    this.#stage = stage
    const take = ({ events }: PublishError): void => {
      for (const { event_id } of events) stage.ledger.entryOf(event_id).isHandedOver = true
    }
    const mayThrow = (error: PublishError): void => {
      if (dice.chance(0.5)) throw new Error('onRefused does not take it')
      take(error)
    }
    const slowly = (error: PublishError): Promise<void> =>
      stage.time.sleep(dice.below(1_000), this).then(() => mayThrow(error))
    const onRefused = dice.pick(undefined, take, mayThrow, slowly)
    const options = {
      ...(plan.shards > 1 ? { shards: cluster.urls } : { nodes: cluster.urls[0] }),
      ...(plan.hasOutbox && { outbox: OUTBOX, ...(onRefused && { onRefused }) }),
      inOrder: plan.inOrder,
      token,
      onWarning: (text: string) => stage.time.note(`${name}: ${text}`),
    }
    this.#sekali = new Sekali(options, this.#ports())
  }

  /** Resolves with true if the call succeeds. */
  publish(drafts: readonly Draft[], options: PublishOptions = {}): Promise<boolean> {
    const { ledger, time, plan } = this.#stage
    const usesOutbox = plan.hasOutbox && options.ifHeld === undefined
    const call: Call = { process: this, atMs: time.nowMs, usesOutbox, entries: [] }
    const events = drafts.map(({ fault, ...fields }) => {
      const event = { ...fields, event_id: String(ledger.entries.length) }
      ledger.entries.push({ call, event, fault })
      call.entries.push(ledger.entries.at(-1)!)
      return fault === 'large' ? { ...event, source: 'x'.repeat(200) } : event
    })
    const what = `${this.name} call [${idsOf(call.entries)}]`
    time.note(`${what} ${JSON.stringify([drafts, options])}`)
    const published =
      events.length === 1
        ? this.#sekali.publish(events[0]!, options).then((result) => [result])
        : this.#sekali.publish(events, options)
    const ended = published.then(
      (results) => {
        for (const [at, entry] of call.entries.entries()) ledger.checkResult(entry, results[at]!)
        return true
      },
      (error) => {
        time.note(`${what} fails: ${error.code} ${error.message}`)
        this.#noteFailure(call, error)
        return false
      },
    )
    this.#running.push(ended)
    return ended
  }

  flush(): Promise<void> {
    const { ledger, disk } = this.#stage
    const owed = new Set(ledger.owed)
    const check = (): void => {
      const left = stillOwed(this.#stage).filter((entry) => owed.has(entry))
      const isEmpty = left.length === 0
      ledger.check(isEmpty, 'a kept event is stored or handed over', `flush leaves ${idsOf(left)}`)
    }
    const flushed = this.#sekali.flush().then(check, (error) => {
      const isExcused = this.hasDiskFailed || this.#isClosing || disk.holder !== this
      ledger.check(isExcused, 'flush() fails only without its disk', error)
      this.#checkOutboxError(error)
    })
    this.#running.push(flushed)
    return flushed
  }

  async close(): Promise<void> {
    const { ledger, disk, time } = this.#stage
    this.#isClosing = true
    time.note(`${this.name} closes`)
    await this.#sekali.close()
    await Promise.all(this.#running)
    await time.sleep(0)
    ledger.check(this.#timers.size === 0, 'close() leaves no timer', this.#timers.size)
    ledger.check(disk.holder !== this, 'close() leaves the outbox', this.name)
    this.die()
  }

  die(): void {
    this.#stage.time.note(`${this.name} ends`)
    this.isDead = true
    this.#stage.disk.release(this)
  }

  #noteFailure(call: Call, error: Error & { code: string }): void {
    const { ledger } = this.#stage
    const { entries, usesOutbox } = call
    call.code = error.code
    const tell = (told: NonNullable<Entry['told']>, some = entries): void => {
      for (const entry of some) entry.told = told
    }
    if (error instanceof PublishError) {
      for (const [at, result] of error.results.entries()) {
        if (result !== null) ledger.checkResult(entries[at]!, result)
      }
      const open = entries.filter((_, at) => error.results[at] === null)
      const isKept = error.message.includes('the outbox keeps')
      if (isKept) tell('kept')
      else if (error.code !== 'outcome_unknown') tell('notStored', open)
      const mayDrop = !usesOutbox || (isRefused(call) && /^invalid_|_too_large$/.test(error.code))
      const isMixed =
        error.code === 'forbidden' && new Set(error.events.map((e) => e.topic)).size > 1
      ledger.check(isKept || mayDrop || isMixed, 'only a wrong call is not kept', error)
    } else if (error === ABORTED || error.message === 'this client is closed') {
      // A call that still waits for another process has no file to write to.
      if (usesOutbox && this.#stage.disk.holder === this) tell('kept')
    } else {
      ledger.check(
        error instanceof OutboxError || error instanceof DiskError,
        'errors are known',
        error.stack,
      )
      this.#checkOutboxError(error)
      // A refused part of a list could not be handed over. The disk's error says nothing of the other parts.
      const mayHaveParts = call.isSent && this.#stage.plan.shards > 1
      const isOfReport = error instanceof DiskError && mayHaveParts && entries.some(mayBeDropped)
      if (!isOfReport) tell('notStored')
    }
  }

  #checkOutboxError(error: Error & { code: string }): void {
    const { ledger, disk, time } = this.#stage
    const isInUse = disk.holder !== null || time.nowMs < disk.releasedMs + TAKEOVER_MS_MAX
    ledger.check(error.code !== 'outbox_in_use' || isInUse, 'a free outbox is taken', this.name)
    ledger.check(error.code !== 'outbox_damaged', 'a crash does not damage the outbox', error)
    ledger.check(error.code !== 'outbox_failed' || this.hasDiskFailed, 'errors are true', error)
  }

  #ports(): Ports & { outbox: object } {
    const { time, dice, plan, disk, cluster } = this.#stage
    const after = (ms: number, callback: () => void): (() => void) => {
      const fire = (): void => {
        this.#timers.delete(cancel)
        callback()
      }
      const cancel = time.after(ms, fire, this)
      this.#timers.add(cancel)
      return () => void (this.#timers.delete(cancel) && cancel())
    }
    return {
      monotonicMs: () => time.nowMs,
      wallMs: () => EPOCH_MS + time.nowMs,
      after,
      whenIdle: after,
      random: dice.fraction,
      randomFill: (bytes) => bytes.set(bytes.map(() => dice.below(256))),
      transport: { request: (url, sent) => cluster.request(this, url, sent), close: () => {} },
      outbox: { ...plan.sizes, disk: disk.portOf(this) },
    }
  }
}

/** It first looks into the file of refused events, where a failed write may have torn a line. */
export function stillOwed({ ledger, disk }: Stage): Entry[] {
  for (const [, id] of disk
    .textOf(`${OUTBOX}.refused`)
    .matchAll(/^\{[^\0\n]*"event_id":"(\d+)"[^\0\n]*\}$/gm)) {
    ledger.entryOf(id!).isHandedOver = true
  }
  return ledger.owed
}
