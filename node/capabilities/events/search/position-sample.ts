// A sample of the positions of all matches that lies in few packs.
//
// Positions are in windows, and a hash gives each window a rank: half of them have rank 1 or more, a quarter
// rank 2, and so on. The sample is the matches in the windows of #rank or more. When it has too many windows,
// #rank rises. When it has too many matches, #thinning rises, which picks single positions by their ranks.
// So each match is equally likely to be in it.

import { YES } from '../../../machine/queries/mask.ts'
import type { Matches } from '../../../machine/queries/select.ts'

const SAMPLE_EVENTS_MAX = 4_096
/** Each takes a read. This holds once there are more matches than the sample can have. */
const WINDOWS_MAX = 256
const WINDOW_POSITIONS = 256

export class PositionSample {
  matches = 0
  readonly #windows = new Map<number, number[]>()
  #size = 0
  #rank = 0
  #thinning = 0

  add(position: number): void {
    this.matches += 1
    if (rankOf(windowOf(position)) >= this.#rank) this.#take(position)
  }

  addAll({ from, mask, count }: Matches): void {
    this.matches += count
    for (let window = windowOf(from); window <= windowOf(from + mask.length - 1); window++) {
      if (rankOf(window) < this.#rank) continue
      const start = window * WINDOW_POSITIONS - from
      for (
        let row = Math.max(0, start);
        row < Math.min(start + WINDOW_POSITIONS, mask.length);
        row++
      )
        if (mask[row] === YES) this.#take(from + row)
    }
  }

  /** The ascending positions of each window. The windows are shuffled, so the first ones are a sample, too. */
  windows(): number[][] {
    return [...this.#windows]
      .sort(([one], [other]) => hashOf(one) - hashOf(other))
      .map(([, positions]) => positions.sort((one, other) => one - other))
  }

  #take(position: number): void {
    if (!this.#isPicked(position)) return
    const window = windowOf(position)
    if (!this.#windows.get(window)?.push(position)) this.#windows.set(window, [position])
    this.#size += 1
    while (this.matches > SAMPLE_EVENTS_MAX) {
      if (this.#windows.size > WINDOWS_MAX) this.#rank += 1
      else if (this.#size > SAMPLE_EVENTS_MAX) this.#thinning += 1
      else return
      for (const [one, positions] of this.#windows) {
        const kept = positions.filter(this.#isPicked)
        this.#size -= positions.length - kept.length
        if (kept.length === 0) this.#windows.delete(one)
        else this.#windows.set(one, kept)
      }
    }
  }

  /** The minus keeps the ranks of positions apart from those of windows. */
  readonly #isPicked = (position: number): boolean =>
    rankOf(-1 - position) >= this.#thinning && rankOf(windowOf(position)) >= this.#rank
}

const windowOf = (position: number): number => Math.floor(position / WINDOW_POSITIONS)

const rankOf = (number: number): number => Math.clz32(hashOf(number))

/** Periodic matches would defeat a plain stride. */
function hashOf(number: number): number {
  let hash = Math.imul(number + 1, 0x9e3779b1)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return hash ^ (hash >>> 16)
}
