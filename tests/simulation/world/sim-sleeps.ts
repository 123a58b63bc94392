// The production ticker on a simulated node's clock, and I26: however it sleeps, its ticks follow
// that clock, and those from before a write do not count as the duration of the write.

import type { Group } from '../../../node/group/group.ts'
import { Sleeps } from '../../../node/group/sleeps.ts'
import { broken } from '../checks/broken.ts'
import type { Life } from './life.ts'
import type { NodeSettings, SimNode } from './sim-node.ts'
import { MS, type World } from './world.ts'

const SLEEP_TICKS_MAX = 15
/** The ticker allows five, and the first and the last tick of a write may be incomplete. */
const TICKS_BEFORE_WRITE_MAX = 7

export class SimSleeps extends Sleeps {
  readonly #node: SimNode
  readonly #world: World
  readonly #tickUs: number
  readonly #life: Life
  #since = { us: 0, ticks: 0, pauses: 0 }
  #write = { sinceUs: -1, ticks: 0 }

  constructor(node: SimNode, life: Life, world: World, { tickUs, raft }: NodeSettings) {
    const { tickRate } = node
    super({
      raft,
      tickMs: tickUs / MS,
      monotonicMs: () => world.nowMs / tickRate,
      after: (ms, run) => {
        let isDue = true
        life.after(Math.ceil(ms * MS * tickRate), 'tick', () => isDue && run())
        return () => {
          isDue = false
        }
      },
    })
    this.#node = node
    this.#world = world
    this.#tickUs = tickUs * tickRate
    this.#life = life
  }

  /** `before` is called ahead of the ticks of each moment. */
  run(group: Group, before: (ticks: number) => void): void {
    this.#since = { us: this.#world.nowUs, ticks: 0, pauses: this.#life.pauses }
    const tick = (ticks = 1) => {
      this.#world.unsettled()
      this.#checkClock(ticks)
      this.#checkWrite(ticks)
      before(ticks)
      group.tick(ticks)
    }
    this.start({ ...group, tick }, () => {})
  }

  #checkClock(ticks: number): void {
    const { nowUs } = this.#world
    const since = this.#since
    since.ticks += ticks
    const passed = (nowUs - since.us) / this.#tickUs
    const counts = `${this.#node.id} counts ${since.ticks} ticks in the time of ${passed.toFixed(1)}`
    if (since.ticks > passed + 2) broken('I26', counts)
    // A process that stood still does not make up for all of that time.
    if (since.pauses !== this.#life.pauses)
      this.#since = { us: nowUs, ticks: 0, pauses: this.#life.pauses }
    else if (since.ticks < 0.9 * passed - SLEEP_TICKS_MAX) broken('I26', counts)
  }

  #checkWrite(ticks: number): void {
    const { id, writingSinceUs: sinceUs } = this.#node
    if (sinceUs === null) return
    if (this.#write.sinceUs !== sinceUs) this.#write = { sinceUs, ticks: 0 }
    this.#write.ticks += ticks
    const lasted = (this.#world.nowUs - sinceUs) / this.#tickUs
    if (this.#write.ticks > lasted + TICKS_BEFORE_WRITE_MAX)
      broken('I26', `${id} counts ${this.#write.ticks} ticks for a write of ${lasted.toFixed(1)}`)
  }
}
