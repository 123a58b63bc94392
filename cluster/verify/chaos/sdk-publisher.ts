// A client of the chaos run that publishes with the SDK, as a normal program does.
//
// The SDK sends a request again if it got no answer. But the first request may have stored the
// event, and then the answer is `duplicate`. So the ledger must know how often the SDK has tried.

import { SekaliError } from '../../../client/errors.ts'
import { Sekali } from '../../../client/sekali.ts'
import type { Answer } from '../ledger/history.ts'
import { QUIET } from '../ledger/quiet.ts'
import { failedAnswer, publishedAnswer, sentEvent } from '../ledger/wire.ts'
import type { Recorder } from './recorder.ts'
import type { ChaosEvent } from './workload.ts'

/** No fault lasts as long as this. So the SDK must always succeed. */
const DEADLINE_MS = 60_000

/** Publishes once at a time. So each retry of the SDK belongs to the present call. */
export class SdkPublisher {
  readonly #sekali: Sekali
  readonly #recorder: Recorder
  #openTries = 0

  constructor(urls: readonly string[], recorder: Recorder) {
    this.#recorder = recorder
    this.#sekali = new Sekali({
      nodes: urls,
      deadlineMs: DEADLINE_MS,
      ...QUIET,
      onRetry: ({ open }) => {
        if (open) this.#openTries += 1
      },
    })
  }

  async publish(events: readonly ChaosEvent[]): Promise<Answer> {
    this.#openTries = 0
    const call = this.#recorder.call('sdk', { type: 'publish', events: events.map(sentEvent) })
    let answer: Answer
    let error: string | null = null
    try {
      answer = publishedAnswer({ results: await this.#sekali.publish(events) })
    } catch (failure) {
      if (!(failure instanceof SekaliError)) throw failure
      answer = failedAnswer(failure)
      error = failure.code
    }
    const tries = 1 + this.#openTries
    this.#recorder.return(call, { answer, node: '', tries, error, sentTo: null })
    return answer
  }

  close(): Promise<void> {
    return this.#sekali.close()
  }
}
