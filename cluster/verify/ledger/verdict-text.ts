// The verdict of the ledger as text: the last lines of `chaos` and `check`.

import { grouped, percent } from '../../commands/common/format.ts'
import type { Verdict } from './ledger.ts'
import { RULES } from './violations.ts'

/** How many sentences are shown. Each names one event, and a broken rule usually affects many. */
const SENTENCES_MAX = 20

export function verdictLines(verdict: Verdict, nodeCount: number): string[] {
  const { acknowledged, publishes, lost, storedTwice, phantoms } = verdict
  const { positionsDense, digestsEqualAt, countersEqual } = verdict
  const { accepted, duplicate, refused, unknown } = publishes
  const digests =
    digestsEqualAt === null
      ? 'DIFFERENT'
      : `equal on ${nodeCount} nodes at index ${grouped(digestsEqualAt)}`
  return [
    `acknowledged   ${grouped(acknowledged)} different events ` +
      `(${grouped(accepted)} accepted, ${grouped(duplicate)} duplicates: ` +
      `${percent(duplicate, accepted + duplicate)})`,
    `refused        ${grouped(refused)} (not stored)`,
    `unknown        ${grouped(unknown)} (stored or not)`,
    `lost           ${known(lost, grouped)}`,
    `stored twice   ${known(storedTwice, grouped)}`,
    `phantoms       ${grouped(phantoms)}`,
    `positions      ${known(positionsDense, (dense) => (dense ? 'dense' : 'NOT DENSE'))}`,
    `digests        ${known(lost, () => digests)}`,
    `counters       ${known(countersEqual, (equal) => (equal ? 'equal' : 'DIFFERENT'))}`,
    ...workLines(verdict),
    ...violationLines(verdict),
  ]
}

function workLines({ work }: Verdict): string[] {
  if (work === null) return []
  return [
    `messages       ${grouped(work.messages)} for workers; given out:`,
    ...work.deliveries.map(([times, messages]) => {
      return `  ${grouped(times).padStart(3)} ${times === 1 ? 'time ' : 'times'}  ${grouped(messages)}`
    }),
    `unfinished     ${grouped(work.unfinished)} (still in the queue, not lost)`,
  ]
}

function violationLines({ violations, violationsCount }: Verdict): string[] {
  if (violationsCount === 0) return ['violations     none']
  const shown = violations.slice(0, SENTENCES_MAX)
  const more = violationsCount - shown.length
  return [
    `violations     ${grouped(violationsCount)}`,
    ...shown.map(({ rule, sentence }) => `  ${rule} (${RULES[rule]}): ${sentence}`),
    ...(more > 0 ? [`  and ${grouped(more)} more`] : []),
  ]
}

/** `value` is null if no node was read. */
function known<Value>(value: Value | null, text: (value: Value) => string): string {
  return value === null ? 'not read' : text(value)
}
