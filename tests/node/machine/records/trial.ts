// One capability alone, without a log or a cluster: for tests of what it decides.
//
// Beside it runs a twin that is loaded anew from the records before each step, as after a restart.
// Both must give the same answers and the same digest, so a capability whose fields know more than
// its records is caught.

import { isDeepStrictEqual } from 'node:util'
import { digestText } from '../../../../node/machine/digest-sum.ts'
import { NEWEST_LOG_FORMAT } from '../../../../node/machine/formats/log-format.ts'
import {
  type LogTime,
  type Machine,
  NO_EVENTS,
  type Records,
  Refusal,
  type RequestEvents,
} from '../../../../node/machine/records/contract.ts'
import type { RecordStore } from '../../../../node/machine/records/record-store.ts'
import { ReplicatedRecords } from '../../../../node/machine/records/replicated-records.ts'

/** So often time passes for replicated state while anything is held. */
const CLOCK_ENTRY_MS = 250
const BYTES_MAX = 1024 * 1024
const START = { run: 0, wall: Date.UTC(2026, 0) }

export class Trial<Op, Answer, Value> {
  /** Too slow for a test that fills a limit. */
  hasTwin = true
  readonly #create: () => ReplicatedRecords
  readonly #records: ReplicatedRecords

  constructor(
    create: (records: Records<Value>) => Machine<Op, Answer>,
    bytesMax = BYTES_MAX,
    format = NEWEST_LOG_FORMAT,
  ) {
    const onFault = (error: unknown) => {
      throw error
    }
    this.#create = () => new ReplicatedRecords({ it: { create, bytesMax } }, onFault)
    this.#records = this.#create()
    this.#records.load([], { ...this.#records.totals, now: START, format })
  }

  /** The cluster is upgraded. */
  raise(format: number): void {
    this.#records.raise(format)
  }

  get store(): RecordStore {
    return this.#records.store
  }

  get now(): LogTime {
    return this.store.now
  }

  ask(op: Op, events: RequestEvents = NO_EVENTS): Answer | Refusal {
    return this.#bothDo((records) => {
      const answers = records.carryOut([['it', op]], events)
      return answers instanceof Refusal ? answers : answers[0]
    }) as Answer | Refusal
  }

  configure(voters: readonly string[]): void {
    this.#bothDo((records) => records.configure(voters))
  }

  /** Clock entries come until so much time has passed. */
  pass(ms: number): void {
    for (let passed = 0; passed < ms;) {
      const elapsedMs = Math.min(CLOCK_ENTRY_MS, ms - passed)
      passed += elapsedMs
      const wallMs = this.now.wall + elapsedMs
      this.#bothDo((records) => {
        for (let elapsed = elapsedMs; elapsed > 0 || records.isDue(wallMs); elapsed = 0) {
          records.passTime({ term: 1, elapsedMs: elapsed, wallMs })
        }
      })
    }
  }

  #bothDo<T>(work: (records: ReplicatedRecords) => T): T {
    if (!this.hasTwin) return work(this.#records)
    const twin = this.#create()
    twin.load(this.store.lines().map(String), this.#records.totals)

    const answer = work(this.#records)
    const twinAnswer = work(twin)
    if (!isDeepStrictEqual(answer, twinAnswer)) {
      throw new Error(
        `after a restart: ${JSON.stringify(twinAnswer)}, not ${JSON.stringify(answer)}`,
      )
    }
    const digests = [this.store, twin.store].map(({ digest }) => digestText(digest))
    if (digests[0] !== digests[1]) throw new Error('after a restart the records become others')
    return answer
  }
}
