// Remembers how many events per second this node has stored in the last two minutes, for the chart
// on the web page.

export const RATE_INTERVAL_MS = 1_000
export const RATE_INTERVALS_MAX = 120

interface Counts {
  readonly unique: number
  readonly duplicates: number
}

export class RateHistory {
  readonly accepted: (number | null)[] = []
  readonly duplicates: (number | null)[] = []
  #before: Counts | null = null
  endedMs = 0

  tick(nowMs: number, counts: () => Counts): void {
    const before = this.#before
    if (before === null) {
      this.#before = counts()
      this.endedMs = nowMs
      return
    }
    const ended = Math.floor((nowMs - this.endedMs) / RATE_INTERVAL_MS)
    if (ended === 0) return
    const now = counts()
    for (let missed = 1; missed < ended; missed++) this.#push(null, null)
    const accepted = now.unique - before.unique
    const duplicates = now.duplicates - before.duplicates
    const databaseWasRebuilt = accepted < 0 || duplicates < 0
    if (databaseWasRebuilt) this.#push(null, null)
    else this.#push(perSecond(accepted), perSecond(duplicates))
    this.#before = now
    this.endedMs += ended * RATE_INTERVAL_MS
  }

  #push(accepted: number | null, duplicates: number | null): void {
    this.accepted.push(accepted)
    this.duplicates.push(duplicates)
    if (this.accepted.length <= RATE_INTERVALS_MAX) return
    this.accepted.shift()
    this.duplicates.shift()
  }
}

const perSecond = (count: number): number => (count * 1_000) / RATE_INTERVAL_MS
