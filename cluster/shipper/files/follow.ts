// Looks for files, gives each log its turn, and saves checkpoints. A single run stops when all are at their ends.

import path from 'node:path'
import type { StopWish } from '../../commands/common/signals.ts'
import type { Destination } from '../lines/destination.ts'
import { BARRIER } from '../outgoing.ts'
import type { Family, FamilyOptions, RunOptions } from './family.ts'
import { Listing, QUIET_POLL_MS } from './listing.ts'
import { isOutage } from './opening.ts'
import { PatternWatch } from './pattern-watch.ts'
import type { Match, Search } from './patterns.ts'
import { Registry } from './registry.ts'
import { type Batches, Tails } from './tails.ts'

const POLL_MS = 250
const CHECKPOINT_EVERY_MS = 10_000
const DISCOVER_EVERY_MS = 2_000
/** In a large tree, the search for new files takes at most this share of the time. */
const DISCOVERY_SHARE_MAX = 0.05
const HELD_UP_MS = 5_000
/** Without new lines, no other request would show a restore. */
const ASK_HISTORY_EVERY_MS = 60_000

export class Follower {
  readonly #options: RunOptions
  readonly #destination: Destination
  readonly #families = new Map<string, Tails>()
  readonly #watches: readonly PatternWatch[]
  /** When the last two searches began. The files that the earlier one has found have had their turn. */
  #discoveredMs = { earlier: 0, last: 0 }
  /** Never older than the last search, or a log that was found in an outage would look as if it had no files. */
  #listing = new Listing()
  readonly #dueMs = { discovery: 0, sleepers: 0, checkpoint: 0, listing: 0, history: 0 }
  readonly #end = new AbortController()
  /** The cluster's history at the last round. */
  #history: string | undefined
  /** Of the files that the paths have matched. */
  #bytes = 0

  constructor(options: RunOptions, destination: Destination) {
    this.#options = options
    this.#destination = destination
    const isFollowed = (match: Match): boolean => {
      const tails = this.#families.get(Registry.folderOf(match, destination))
      return tails?.family.matches.has(path.basename(match.realPath)) === true
    }
    this.#watches = options.paths.map(
      (pattern) => new PatternWatch(pattern, { ...options, destination, isFollowed }),
    )
  }

  /** How much of a single run is read, from 0 to 1. */
  readonly share = (): number | null => {
    if (this.#options.mode === 'follow') return null
    const read = this.#destination.findings.bytes
    return read / Math.max(1, read, this.#bytes)
  }

  async *batches(stop: StopWish): Batches {
    const { mode, paths } = this.#options
    const follow = mode === 'follow'
    // An outage holds up the loop, and by its end a new log may have only rotated names.
    const discovering = setInterval(() => follow && this.#discoverIfDue(), POLL_MS).unref()
    try {
      this.#discoverIfDue()
      await this.#destination.checkRights(paths).catch((error) => {
        // The opening of each file checks them again.
        if (!follow || !isOutage(error)) throw error
      })
      if (!follow) yield* this.#toTheEnd()
      else while (!stop.isAsked()) yield* this.#round(stop)
      for (const tails of this.#families.values()) {
        tails.family.losses.giveUp(Number.POSITIVE_INFINITY)
        yield* tails.flush()
      }
      for (const watch of this.#watches) watch.prune()
      yield* this.#checkpoint()
    } finally {
      clearInterval(discovering)
      this.#end.abort()
      for (const tails of this.#families.values()) tails.close()
    }
  }

  /** Instead of `batches`: what a single run would find, for a command that only looks. */
  survey(): { readonly families: Family[]; readonly faults: Search['faults'] } {
    this.#discoverIfDue()
    return {
      families: [...this.#families.values()].map(({ family }) => family),
      faults: this.#watches.flatMap(({ faults }) => faults),
    }
  }

  async *#round(stop: StopWish): Batches {
    const { nowMs } = this.#options
    this.#discoverIfDue()
    const fromMs = nowMs()
    const searchedMs = this.#discoveredMs.earlier
    this.#listing = new Listing()
    let hasMore = false
    this.#noticeRestore()
    if (nowMs() >= this.#dueMs.sleepers) this.#pollSleepers(this.#listing)
    for (const [folder, tails] of this.#families) {
      if (stop.isAsked()) break
      if (tails.sleeps) continue
      if (yield* tails.turn(this.#listing)) hasMore = true
      if (tails.isAtEnd && tails.family.matches.size === 0) this.#families.delete(folder)
    }
    for (const { family } of this.#families.values()) family.losses.giveUp(searchedMs)
    if (this.#isDue('checkpoint', CHECKPOINT_EVERY_MS)) yield* this.#checkpoint()
    if (nowMs() - fromMs > HELD_UP_MS) this.#destination.options.tell(heldUp(nowMs() - fromMs))
    if (!hasMore) await stop.sleep(POLL_MS)
  }

  /** One family after the other, so that few files are open. */
  async *#toTheEnd(): Batches {
    for (const { faults } of this.#watches)
      yield faults.map(({ place, reason }) => ({ type: 'bad', place, reason, isFile: true }))
    for (const { family } of this.#families.values())
      for (const { size } of family.losses.unread.values()) this.#bytes += size
    for (const tails of this.#families.values()) {
      while (!tails.isAtEnd) {
        if (this.#isDue('checkpoint', CHECKPOINT_EVERY_MS)) yield* this.#checkpoint()
        if (this.#isDue('listing', POLL_MS)) this.#listing = new Listing()
        yield* tails.turn(this.#listing)
      }
    }
  }

  #noticeRestore(): void {
    const destination = this.#destination
    if (this.#isDue('history', ASK_HISTORY_EVERY_MS)) destination.refreshHistory(this.#end.signal)
    if (destination.history === this.#history) return
    this.#history = destination.history
    for (const tails of this.#families.values()) tails.recheckClosedFiles()
  }

  #pollSleepers(listing: Listing): void {
    let files = 0
    for (const tails of this.#families.values().filter(({ sleeps }) => sleeps)) {
      tails.poll(listing)
      files += tails.family.files.length || 1
    }
    this.#dueMs.sleepers = this.#options.nowMs() + QUIET_POLL_MS * files
  }

  #discoverIfDue(): void {
    const { nowMs } = this.#options
    if (!this.#isDue('discovery', DISCOVER_EVERY_MS)) return
    const fromMs = nowMs()
    this.#discoveredMs = { earlier: this.#discoveredMs.last, last: fromMs }
    this.#listing = new Listing()
    let folders = 0
    for (const watch of this.#watches) {
      if (watch.refresh()) this.#follow(watch)
      folders += watch.folders
    }
    const pauseMs = Math.max((nowMs() - fromMs) / DISCOVERY_SHARE_MAX, QUIET_POLL_MS * folders)
    this.#dueMs.discovery = Math.max(this.#dueMs.discovery, fromMs + pauseMs)
  }

  async *#checkpoint(): Batches {
    for (const tails of this.#families.values()) yield* tails.lookedUp()
    yield [BARRIER]
    for (const tails of this.#families.values()) tails.save()
    for (const watch of this.#watches) watch.save()
  }

  #isDue(job: 'discovery' | 'checkpoint' | 'listing' | 'history', everyMs: number): boolean {
    const nowMs = this.#options.nowMs()
    if (nowMs < this.#dueMs[job]) return false
    this.#dueMs[job] = nowMs + everyMs
    return true
  }

  #follow({ memory: { sinceMs, matches } }: PatternWatch): void {
    const destination = this.#destination
    const options: FamilyOptions = {
      ...{ ...this.#options, destination, sinceMs },
      searchedMs: () => this.#discoveredMs.last,
      hasFamily: (file) => this.#families.has(Registry.folderOf(file, destination)),
    }
    for (const match of matches) {
      const folder = Registry.folderOf(match, destination)
      const tails = this.#families.get(folder) ?? new Tails(match, options)
      this.#families.set(folder, tails)
      tails.add(match)
    }
  }
}

const heldUp = (ms: number): string =>
  `reading was held up for ${Math.round(ms / 1_000)} s. A file that was both created and deleted in that time is not published`
