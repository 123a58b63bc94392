// What a soak measures over time, and which rise counts as a trend.

import { grouped } from '../../commands/common/format.ts'
import { spreadOf } from '../chaos/meter.ts'

/** In a shorter run, heaps, caches and the Raft log still grow to their bounds in the second half. */
const SETTLED_MS = 3_600_000
/** A timer may fire a little early. */
export const TIMER_DOUBT_MS = 100
/** So many times the noise in one lasting step is a leak, too. */
const JUMP = 4
const SAMPLES_MAX = 1_440

interface Gauge {
  readonly title: string
  /** A smaller rise is noise. */
  readonly rise: number
  /** The same for a run that is too short to settle. Without it, such a run is not judged. */
  readonly earlyRise?: number
}

export const GAUGES = {
  memory: { title: 'Anonymous memory in MiB', rise: 12, earlyRise: 64 },
  heap: { title: 'JavaScript heap in MiB', rise: 6, earlyRise: 48 },
  files: { title: 'Open files and sockets', rise: 10, earlyRise: 40 },
  disk: { title: 'Disk in MiB', rise: 48 },
  p99: { title: 'p99 of publishes in ms', rise: 20 },
  backlog: { title: 'Backlog of workers and readers in events', rise: 100 },
  // These two move in steps of about 64 blocks.
  packing: { title: 'Backlog of packing in blocks', rise: 70 },
  summaries: { title: 'Backlog of search summaries in blocks', rise: 70 },
  erasures: { title: 'Backlog of the purge in erasures', rise: 10 },
} satisfies Record<string, Gauge>

export type GaugeName = keyof typeof GAUGES
export const GAUGE_NAMES = Object.keys(GAUGES) as GaugeName[]

/** A value is absent if the node did not respond. */
export interface Sample extends Partial<Record<GaugeName, number>> {
  readonly atMs: number
  /** There was no fault since the last sample. */
  readonly isCalm: boolean
}

/** The samples of a run of any length. When they are too many, it keeps every other one. */
export class Series {
  samples: Sample[] = []
  newest: Sample | undefined
  #added = 0
  #stride = 1

  add(sample: Sample): void {
    this.newest = sample
    if (this.#added++ % this.#stride !== 0) return
    if (this.samples.push(sample) <= SAMPLES_MAX) return
    this.samples = this.samples.filter((_, place) => place % 2 === 0)
    this.#stride *= 2
  }
}

export interface Trend {
  readonly gauge: GaugeName
  /** Of the three thirds of the run's second half. Empty if one has no samples. */
  readonly medians: readonly number[]
  readonly verdict: 'level' | 'rises' | 'not judged'
}

/** A gauge rises if it climbs from third to third by more than noise in all, or if it jumps and stays up. */
export function trendsOf(samples: readonly Sample[], durationMs: number): Trend[] {
  return GAUGE_NAMES.map((gauge) => {
    const { rise, earlyRise }: Gauge = GAUGES[gauge]
    const usable = samples.filter(({ isCalm }) => isCalm || gauge !== 'p99')
    const medians = [3, 4, 5].flatMap((sixth) => {
      const part = usable.filter(({ atMs }) => Math.floor((6 * atMs) / durationMs) === sixth)
      return spreadOf(part.flatMap((sample) => sample[gauge] ?? []))?.median ?? []
    })
    if (medians.length < 3) return { gauge, medians: [], verdict: 'not judged' }
    const noise = durationMs < SETTLED_MS - TIMER_DOUBT_MS ? earlyRise : rise
    if (noise === undefined) return { gauge, medians, verdict: 'not judged' }
    const [first, second, third] = medians as [number, number, number]
    const climbs = first < second && second < third && third - first > noise
    const step = Math.max(third - Math.max(first, second), Math.min(second, third) - first)
    return { gauge, medians, verdict: climbs || step > JUMP * noise ? 'rises' : 'level' }
  })
}

export const trendText = ({ gauge, medians, verdict }: Trend): string =>
  `${GAUGES[gauge].title}: ${medians.map(grouped).join(', ') || 'too few samples'} (${verdict})`
