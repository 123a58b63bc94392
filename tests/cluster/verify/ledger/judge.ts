// A complete history, and the verdict of the ledger about it.

import type {
  Answer,
  Answered,
  Counters,
  Request,
  ShownEvent,
} from '../../../../cluster/verify/ledger/history.ts'
import {
  Ledger,
  type LedgerOptions,
  type Verdict,
} from '../../../../cluster/verify/ledger/ledger.ts'

export interface Operation extends Answered {
  readonly client: string
  readonly call: number
  /** Infinity means that no answer came. */
  readonly return: number
  readonly request: Request
  readonly answer: Answer
}

/** Everything on one node in order, and its counters at the same applied index. */
export interface NodeContents {
  readonly node: string
  readonly counters: Counters
  readonly events: Iterable<ShownEvent>
}

export type History = readonly Operation[]

/** The beginning or the end of an operation. */
interface HistoryStep {
  readonly type: 'call' | 'return'
  readonly operation: Operation
}

/**
 * The beginnings and ends of all operations, sorted by time. If the times are equal, beginnings
 * come first, so that these operations overlap.
 */
export function inTimeOrder(history: History): HistoryStep[] {
  const steps: HistoryStep[] = []
  for (const operation of history) {
    steps.push({ type: 'call', operation })
    if (operation.return !== Number.POSITIVE_INFINITY) steps.push({ type: 'return', operation })
  }
  const at = (step: HistoryStep) => step.operation[step.type]
  return steps.sort(
    (a, b) => at(a) - at(b) || Number(a.type === 'return') - Number(b.type === 'return'),
  )
}

/** The verdict about a complete history. */
export function judge(
  history: History,
  contents: Iterable<NodeContents> = [],
  options: LedgerOptions = {},
): Verdict {
  const ledger = new Ledger(options)
  const calls = new Map<object, number>()
  for (const { type, operation } of inTimeOrder(history)) {
    if (type === 'call') calls.set(operation, ledger.call(operation.request, operation.call))
    else {
      const context = { ...operation, at: operation.return }
      ledger.return(calls.get(operation)!, operation.answer, context)
    }
  }
  return verdictWith(ledger, contents)
}

/** The verdict after everything on these nodes was read. */
export function verdictWith(ledger: Ledger, contents: Iterable<NodeContents>): Verdict {
  for (const { node, counters, events } of contents) {
    const reading = ledger.readBack(node)
    reading.add(events)
    reading.counters = counters
  }
  return ledger.verdict()
}
