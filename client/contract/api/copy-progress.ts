// How far a snapshot, a backup or a restore has come, and the estimate of its end.

import { z } from 'zod'

const count = z.int().nonnegative()

export const copyProgressSchema = z
  .object({
    position: count.meta({ description: 'The last event that has arrived.' }),
    last_position: count.meta({
      description: 'The last event that is to arrive, as far as is known.',
    }),
    seconds_left: count.nullable().meta({
      description: 'At the recent pace. Null at first, and while the rest does not shrink.',
    }),
  })
  .meta({ id: 'CopyProgress', description: 'Only while the node receives a snapshot.' })

export type CopyProgress = z.infer<typeof copyProgressSchema>

/** In a log or a pipe, progress takes one line in this time. */
export const PROGRESS_LINE_MS = 10_000
/** Only the recent pace counts, because expired events pass much faster than the others. */
const SAMPLES = { everyMs: 1_000, countMax: 30 }

export class CopyMeter {
  #samples: { readonly atMs: number; readonly position: number; readonly left: number }[] = []

  /** `last` may grow. The estimate uses the pace at which the rest shrinks. */
  note(position: number, last: number, nowMs: number): CopyProgress {
    const left = Math.max(0, last - position)
    if (position < (this.#samples.at(-1)?.position ?? 0)) this.#samples = []
    const newest = this.#samples.at(-1)
    if (newest === undefined || nowMs - newest.atMs >= SAMPLES.everyMs)
      this.#samples.push({ atMs: nowMs, position, left })
    if (this.#samples.length > SAMPLES.countMax) this.#samples.shift()
    const oldest = this.#samples[0]!
    const isKnown = this.#samples.length > 1 && left < oldest.left
    const leftMs = (left * (nowMs - oldest.atMs)) / (oldest.left - left)
    return {
      position,
      last_position: position + left,
      seconds_left: isKnown ? Math.ceil(leftMs / 1_000) : null,
    }
  }
}
