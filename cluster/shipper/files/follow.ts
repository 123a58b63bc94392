// `--follow`: looks for new files, gives each log its turn, and saves checkpoints.

import path from 'node:path'
import type { StopWish } from '../../commands/common/signals.ts'
import type { Destination } from '../lines/destination.ts'
import { BARRIER, type SourceItem } from '../outgoing.ts'
import type { FamilyOptions } from './family.ts'
import { Listing } from './listing.ts'
import { closedFolders, linkedFolders, type Match, matchesOf } from './patterns.ts'
import { Registry } from './registry.ts'
import { nameFor, recall, remember, stateDirectory } from './state-files.ts'
import { Tails } from './tails.ts'

const POLL_MS = 250
const CHECKPOINT_EVERY_MS = 10_000
const DISCOVER_EVERY_MS = 2_000
/** In a large tree, the search for new files takes at most this share of the time. */
const DISCOVERY_SHARE_MAX = 0.05
const CLOSED_FOLDERS_EVERY_MS = 60_000
const HELD_UP_MS = 5_000

export interface FollowOptions {
  readonly paths: readonly string[]
  readonly emptied: boolean
  readonly nowMs: () => number
  readonly startedMs: number
}

/** A restart also finishes the logs that its patterns no longer match, because only rotated files are left. */
interface Memory {
  readonly sinceMs: number
  readonly matches: readonly Match[]
}

export class Follower {
  readonly #options: FollowOptions
  readonly #destination: Destination
  readonly #families = new Map<string, Tails>()
  /** By pattern, so that a further one changes nothing for the others. */
  readonly #memories = new Map<string, Memory>()
  /** By file: those that are yet to be written. */
  readonly #unsaved = new Map<string, Memory>()
  /** When the last two searches began. The files that the earlier one has found have had their turn. */
  #discoveredMs = { earlier: 0, last: 0 }
  readonly #dueMs = { discovery: 0, folders: 0, checkpoint: 0 }

  constructor(options: FollowOptions, destination: Destination) {
    this.#options = options
    this.#destination = destination
  }

  async *batches(stop: StopWish): AsyncGenerator<readonly SourceItem[]> {
    const { paths, nowMs } = this.#options
    const { tell } = this.#destination.options
    // An outage holds up the loop, and by its end a new log may have only rotated names.
    const discovering = setInterval(() => this.#discoverIfDue(), POLL_MS).unref()
    try {
      while (!stop.isAsked()) {
        this.#discoverIfDue()
        if (this.#isDue('folders', CLOSED_FOLDERS_EVERY_MS)) {
          for (const note of linkedFolders(paths)) tell(note)
          for (const folder of closedFolders(paths)) tell(`${folder} cannot be read (EACCES)`)
        }
        const fromMs = nowMs()
        const searchedMs = this.#discoveredMs.earlier
        const listing = new Listing()
        let hasMore = false
        for (const [folder, tails] of this.#families) {
          if (stop.isAsked()) break
          if (yield* tails.turn(listing)) hasMore = true
          if (tails.isOver) this.#families.delete(folder)
        }
        for (const { family } of this.#families.values()) family.giveUp(searchedMs)
        if (this.#isDue('checkpoint', CHECKPOINT_EVERY_MS)) yield* this.#checkpoint()
        if (nowMs() - fromMs > HELD_UP_MS) tell(heldUp(nowMs() - fromMs))
        if (!hasMore) await stop.sleep(POLL_MS)
      }
      for (const tails of this.#families.values()) {
        tails.family.giveUp(Number.POSITIVE_INFINITY)
        yield* tails.flush()
      }
      yield* this.#checkpoint()
    } finally {
      clearInterval(discovering)
      for (const tails of this.#families.values()) tails.close()
    }
  }

  #discoverIfDue(): void {
    const { paths, nowMs } = this.#options
    if (!this.#isDue('discovery', DISCOVER_EVERY_MS)) return
    const fromMs = nowMs()
    this.#discoveredMs = { earlier: this.#discoveredMs.last, last: fromMs }
    for (const pattern of paths) this.#discover(pattern)
    this.#dueMs.discovery = Math.max(
      this.#dueMs.discovery,
      fromMs + (nowMs() - fromMs) / DISCOVERY_SHARE_MAX,
    )
  }

  *#checkpoint(): Generator<readonly SourceItem[]> {
    yield [BARRIER]
    for (const tails of this.#families.values()) tails.save()
    for (const [file, memory] of this.#unsaved) this.#remember(file, memory)
  }

  #remember(file: string, memory: Memory): void {
    const fault = remember(file, memory, true)
    if (fault === null) this.#unsaved.delete(file)
    else {
      this.#unsaved.set(file, memory)
      this.#destination.options.tell(fault)
    }
  }

  #isDue(job: 'discovery' | 'folders' | 'checkpoint', everyMs: number): boolean {
    const nowMs = this.#options.nowMs()
    if (nowMs < this.#dueMs[job]) return false
    this.#dueMs[job] = nowMs + everyMs
    return true
  }

  #discover(pattern: string): void {
    const destination = this.#destination
    const { tell, topic } = destination.options
    const file = path.join(stateDirectory(), 'patterns', nameFor(path.resolve(pattern), topic))
    const known = this.#memories.get(pattern)
    const { sinceMs, matches: earlier } = known ??
      recall<Memory>(file) ?? { sinceMs: this.#options.startedMs, matches: [] }
    const tailsOf = (match: Match): Tails | undefined =>
      this.#families.get(Registry.folderOf(match, destination))
    const complain = (what: string, why: string): void => {
      // A log is missing for a moment while it is rotated.
      if (what !== pattern || earlier.length === 0) tell(`${what} ${why}`)
    }
    const matches = new Map(matchesOf([pattern], complain).map((match) => [match.realPath, match]))
    for (const match of earlier.filter(({ realPath }) => !matches.has(realPath))) {
      if (!known || tailsOf(match)?.family.matches.has(path.basename(match.realPath)))
        matches.set(match.realPath, match)
    }
    const memory = { sinceMs, matches: [...matches.values()] }
    const isSame =
      known &&
      matches.size === earlier.length &&
      earlier.every(({ realPath }) => matches.has(realPath))
    if (!isSame) this.#remember(file, memory)
    this.#memories.set(pattern, memory)
    const options: FamilyOptions = { ...this.#options, destination, sinceMs }
    for (const match of memory.matches) {
      const folder = Registry.folderOf(match, destination)
      if (!this.#families.has(folder)) this.#families.set(folder, new Tails(match, options))
      this.#families.get(folder)!.family.add(match)
    }
  }
}

const heldUp = (ms: number): string =>
  `reading was held up for ${Math.round(ms / 1_000)} s. A file that was both created and deleted in that time is not published`
