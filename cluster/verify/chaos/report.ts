// The results of a chaos run: the faults, what the clients saw, and the verdict. `--report` writes
// them as JSON. The HTML page and the last lines on the terminal show the same data.

import { grouped, milliseconds, seconds } from '../../commands/common/format.ts'
import type { Verdict } from '../ledger/ledger.ts'
import { verdictLines } from '../ledger/verdict-text.ts'
import type { Fault } from './faults.ts'
import { longestGapMs, type Second, type Spread, spreadOf } from './meter.ts'
import type { Client, ErrorReport, Recorder } from './recorder.ts'
import type { Scenario } from './scenarios.ts'
import type { Watcher } from './watcher.ts'

export interface RunOptions {
  /** Null: chaos causes no faults. */
  readonly scenario: Scenario | null
  readonly seed: number
  /** Null: the run ends after `cycles`. */
  readonly durationMs: number | null
  /** How often chaos breaks and repairs nodes. Null: until the time is over. */
  readonly cycles: number | null
  readonly rate: number
  readonly duplicateShare: number
  /** True if chaos has started these nodes. So nobody else has ever published to them. */
  readonly exclusive: boolean
}

/** What is known while a run goes on. Times are milliseconds since the start of the load. */
export interface Progress {
  readonly scenario: string
  readonly seed: number
  readonly durationMs: number
  readonly steps: number
  readonly faults: readonly Readonly<Fault>[]
  readonly seconds: readonly Second[]
  /** How many events were published, by outcome, and how many calls there were. */
  readonly counts: Readonly<Verdict['publishes'] & Recorder['calls']>
  readonly errors: Readonly<Record<Client, ErrorReport>>
}

export interface Report extends Progress {
  /** The version of this format. */
  readonly version: 2
  readonly engine: string
  /** In the format of RFC 3339. */
  readonly startedAt: string
  readonly options: RunOptions
  /** The faults of the scenario that were not possible here, and why. */
  readonly lacking: readonly string[]
  /** One for each node that was ever a member. */
  readonly timelines: Watcher['timelines']
  readonly nodesAtEnd: number
  /** The nodes that ended although chaos had not killed them. One sentence each. */
  readonly crashes: readonly string[]
  /** Other things that went wrong, such as nodes that did not find a leader. One sentence each. */
  readonly complaints: readonly string[]
  /** Null if the nodes could not be read at the end. */
  readonly verdict: Verdict | null
}

/** One sentence for each thing that is wrong. If there is none, the run is clean. */
export function faultsFound(report: Report): string[] {
  const { verdict, errors, crashes, complaints } = report
  const found = [...complaints, ...crashes.map((crash) => `a node ended by itself: ${crash}`)]
  if (verdict?.violationsCount) {
    found.push(`the ledger found ${grouped(verdict.violationsCount)} violations`)
  }
  if (verdict?.work?.unfinished) {
    found.push(`the workers left ${grouped(verdict.work.unfinished)} messages unfinished`)
  }
  const sdk = total(errors.sdk.all)
  if (sdk > 0) found.push(`${grouped(sdk)} calls of the SDK ended in an error`)
  const surviving = total(errors.http.surviving)
  if (surviving > 0) {
    found.push(`${grouped(surviving)} publishes through surviving nodes ended in an error`)
  }
  return found
}

/** The last lines of a run. */
export function reportLines(report: Report): string[] {
  const { verdict, counts, errors, lacking } = report
  const found = faultsFound(report)
  return [
    `${report.scenario}, seed ${report.seed}, ${report.engine}: ${report.steps} steps in ${seconds(report.durationMs / 1_000)}`,
    ...lacking.map((sentence) => `skipped        ${sentence}`),
    ...(verdict === null
      ? ['NOT VERIFIED: the nodes could not be read back']
      : verdictLines(verdict, report.nodesAtEnd)),
    `throughput     ${grouped(eventsPerSecond(report))} events/s acknowledged, longest gap ${milliseconds(longestGapMs(report.seconds))}`,
    ...recoveryLines(report),
    `errors, SDK    ${errorText(errors.sdk.all)} (${grouped(counts.sdkCalls)} calls, ${grouped(counts.sdkRetries)} retries that may have been stored)`,
    `errors, HTTP   ${errorText(errors.http.all)}`,
    `  of these through surviving nodes: ${errorText(errors.http.surviving)}`,
    `errors, reads  ${errorText(errors.read.all)} (${grouped(counts.reads)} reads)`,
    `  of these through surviving nodes: ${errorText(errors.read.surviving)}`,
    `errors, workers ${errorText(errors.work.all)}`,
    ...found.map((sentence) => `WRONG          ${sentence}`),
    found.length === 0 ? 'VERDICT        clean' : 'VERDICT        NOT CLEAN',
  ]
}

/**
 * For each kind of fault: the times from the fault to the first acknowledgement of a publish that
 * was sent after it.
 */
export function recoveries(faults: Report['faults']): Map<string, Spread> {
  const byKind = Map.groupBy(faults, ({ type, nodes, hitLeader }) => {
    return `${type} of ${nodes.length > 1 ? 'all nodes' : hitLeader ? 'the leader' : 'a follower'}`
  })
  return new Map(
    [...byKind].sort().flatMap(([kind, same]) => {
      const spread = spreadOf(same.flatMap(({ firstAckMs }) => firstAckMs ?? []))
      return spread === null ? [] : [[kind, spread]]
    }),
  )
}

function recoveryLines({ faults }: Report): string[] {
  const found = [...recoveries(faults)]
  if (found.length === 0) return []
  const width = Math.max(...found.map(([kind]) => kind.length))
  return [
    'first acknowledgement after the fault, min / median / max:',
    ...found.map(([kind, { count, min, median, max }]) => {
      const times = [min, median, max].map(grouped).join(' / ')
      return `  ${kind.padEnd(width)}  ${times} ms (${grouped(count)} times)`
    }),
  ]
}

function eventsPerSecond({ counts, durationMs }: Report): number {
  return durationMs <= 0 ? 0 : (1_000 * (counts.accepted + counts.duplicate)) / durationMs
}

/** Text such as "3 connection refused, 1 503 no_leader". */
function errorText(errors: Readonly<Record<string, number>>): string {
  const kinds = Object.entries(errors).sort((a, b) => b[1] - a[1])
  return kinds.length === 0
    ? 'none'
    : kinds.map(([kind, count]) => `${grouped(count)} × ${kind}`).join(', ')
}

export function total(errors: Readonly<Record<string, number>>): number {
  return Object.values(errors).reduce((sum, count) => sum + count, 0)
}
