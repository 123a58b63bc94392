// Shows a chaos run while it runs: as a block that is drawn again and again on a terminal, or as
// single lines in a pipe. These functions only make the text.

import { styleText } from 'node:util'
import type { Stats } from '../../../client/contract/api/state.ts'
import {
  grouped,
  milliseconds,
  percent,
  seconds as secondsText,
  table,
} from '../../commands/common/format.ts'
import { longestGapMs } from './meter.ts'
import { type Progress, total } from './report.ts'
import type { Phase } from './watcher.ts'

export interface Moment extends Progress {
  /** When the run will end, for people: "60 s" or "50 cycles". */
  readonly goal: string
  /** `stats` is null if the node does not answer. */
  readonly nodes: readonly { readonly id: string; phase: Phase; stats: Stats | null }[]
  readonly violations: number
}

const BARS = '▁▂▃▄▅▆▇█'
const SECONDS_SHOWN = 60

export function liveBlock(moment: Moment): string {
  const rows = moment.nodes.map(({ id, phase, stats }) => {
    if (stats === null) return [id, phase]
    const { term, applied_index, last_position, digest } = stats
    return [id, phase, ...[term, applied_index, last_position].map(grouped), digest.slice(0, 8)]
  })
  const head = ['node', 'role', 'term', 'applied', 'events', 'digest']
  return `${[...texts(moment), chart(moment)].join('\n')}\n${table([head, ...rows])}`
}

/** The speed of the last minute, one bar for each whole second. The highest is the maximum. */
function chart({ seconds }: Moment): string {
  const speeds = seconds
    .slice(0, -1)
    .slice(-SECONDS_SHOWN)
    .map(({ events }) => events)
  const most = Math.max(1, ...speeds)
  return speeds.map((speed) => BARS[Math.round((speed / most) * (BARS.length - 1))]).join('')
}

/** For a pipe or a file, where nothing can be drawn again. */
export function liveLine(moment: Moment): string {
  const roles = moment.nodes.map(({ id, phase }) => `${id} ${phase}`)
  return [...texts(moment), roles.join(' ')].join(' · ')
}

function texts(moment: Moment): string[] {
  const { seconds, counts, errors, violations } = moment
  const { accepted, duplicate, unknown, reads } = counts
  const surviving = total(errors.http.surviving)
  // The present second is not complete yet.
  const perSecond = (seconds.at(-2) ?? seconds.at(-1))?.events ?? 0
  return [
    `${clock(moment.durationMs)} of ${moment.goal}, cycle ${grouped(moment.steps)}`,
    faultText(moment),
    `${grouped(perSecond)} events/s, longest gap ${milliseconds(longestGapMs(seconds))}`,
    `${grouped(accepted)} events accepted, ${grouped(duplicate)} duplicates (${percent(duplicate, accepted + duplicate)}), ${grouped(unknown)} left open`,
    `${grouped(reads)} reads, violations ${alarm(violations)}`,
    `errors: SDK ${alarm(total(errors.sdk.all))}, HTTP through surviving nodes ${alarm(surviving)}, through others ${grouped(total(errors.http.all) - surviving)}`,
  ]
}

function faultText({ faults, durationMs }: Moment): string {
  const present = faults.filter(({ toMs }) => toMs === null)
  if (present.length > 0) {
    const texts = present.map(
      ({ text, fromMs }) => `${text} (${secondsText((durationMs - fromMs) / 1_000)})`,
    )
    return styleText('red', `✖ ${texts.join(' and ')}`)
  }
  const last = faults.at(-1)
  if (last === undefined) return styleText('green', '● no fault yet')
  const after =
    last.firstAckMs === null ? '' : `, first acknowledgement after ${milliseconds(last.firstAckMs)}`
  return `${styleText('green', '● no fault')}, the last: ${last.text}${after}`
}

function alarm(count: number): string {
  return styleText(count === 0 ? 'green' : 'red', grouped(count))
}

export function clock(ms: number): string {
  const whole = Math.floor(ms / 1_000)
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, '0')}`
}
