// Writes what `sekali publish` has sent and what was answered. Later, `sekali check` compares this
// file with the cluster.

import type { Event } from '../../../client/contract/api/event.ts'
import type { SekaliError } from '../../../client/errors.ts'
import type { Published } from '../../../client/sdk/base/outcome.ts'
import type { Answer } from '../../verify/ledger/history.ts'
import { LedgerFile } from '../../verify/ledger/ledger-file.ts'
import { formatReturn } from '../../verify/ledger/lines.ts'
import { failedAnswer, publishedAnswer } from '../../verify/ledger/wire.ts'
import { payloads } from '../common/payload-text.ts'

export class PublishLedger {
  readonly #file: LedgerFile
  readonly #wallClock: () => number
  #call: number

  /** If the file exists, its lines are kept, and new ones are added. */
  constructor(file: string, wallClock: () => number) {
    this.#file = new LedgerFile(file)
    this.#call = this.#file.callBase
    this.#wallClock = wallClock
  }

  /** Called before the event is sent. Returns the number of the call. */
  calling(event: Event): number {
    this.#call += 1
    const head = JSON.stringify({ call: this.#call, at: this.#wallClock() }).slice(0, -1)
    this.#file.write(`${head},"publish":[${payloads.stringifyEvent(event)}]}`)
    return this.#call
  }

  published(call: number, published: Published): void {
    // The SDK cannot say whether its own first try has stored the event. So the ledger must know
    // that there were two tries.
    const tries = published.maybeOwn === true ? 2 : 1
    this.#returned(call, publishedAnswer({ results: [published] }), tries)
  }

  failed(call: number, error: SekaliError): void {
    this.#returned(call, failedAnswer(error), 1)
  }

  close(): void {
    this.#file.close()
  }

  /** `node` is empty, because the SDK does not say which node has answered. */
  #returned(call: number, answer: Answer, tries: number): void {
    this.#file.write(formatReturn(call, answer, { at: this.#wallClock(), node: '', tries }))
  }
}
