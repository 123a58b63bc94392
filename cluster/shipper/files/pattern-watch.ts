// The logs that one path of the command matches while it is followed.
//
// They are remembered, so a restart also finishes a log of which only rotated files are left.

import path from 'node:path'
import type { Destination } from '../lines/destination.ts'
import { Exclusions } from './exclusions.ts'
import type { RunOptions } from './family.ts'
import { filesIn } from './listing.ts'
import { type Match, type Search, search } from './patterns.ts'
import { nameFor, recall, remember, stateDirectory } from './state-files.ts'
import type { Walk } from './walk.ts'

/** For changes that no watched folder shows, such as a link in the middle of a chain. */
const SEARCH_EVERY_MS = 300_000

interface Memory {
  /** When the pattern was first followed. */
  readonly sinceMs: number
  readonly matches: readonly Match[]
}

interface WatchOptions extends RunOptions {
  readonly destination: Destination
  readonly isFollowed: (match: Match) => boolean
}

export class PatternWatch {
  memory: Memory
  faults: Search['faults'] = []
  readonly #pattern: string
  readonly #options: WatchOptions
  readonly #file: string | null
  #last: { readonly walk: Walk | null; readonly atMs: number } | null = null
  #isSaved: boolean

  constructor(pattern: string, options: WatchOptions) {
    this.#pattern = pattern
    this.#options = options
    const name = nameFor(path.resolve(pattern), options.destination.options.topic)
    // A descriptor leads to an unrelated file each time.
    const isFleeting = options.mode === 'matched' || /^\/dev\/(?:stdin|fd\/)/.test(pattern)
    this.#file = isFleeting ? null : path.join(stateDirectory(), 'patterns', name)
    const saved = this.#file === null ? null : recall<Memory>(this.#file)
    const { sinceMs = options.startedMs, matches = [] } = saved ?? {}
    this.#isSaved = saved !== null
    const exclusions = new Exclusions(options.destination.options.exclude)
    this.memory = {
      sinceMs,
      matches: matches.filter((one) => !exclusions.has(one.path, pattern)),
    }
  }

  get folders(): number {
    return this.#last?.walk?.folders ?? 0
  }

  /** Returns false if nothing can have changed. */
  refresh(): boolean {
    const { paths, mode, nowMs, destination } = this.#options
    const { tell } = destination.options
    const last = this.#last
    if (last !== null && nowMs() - last.atMs < SEARCH_EVERY_MS && last.walk?.isCurrent())
      return false
    if (last !== null) this.prune()
    const { sinceMs, matches: earlier } = this.memory
    const rotatedSinceMs = mode === 'matched' ? Number.POSITIVE_INFINITY : sinceMs
    const found = search(this.#pattern, paths, destination.options.exclude, rotatedSinceMs)
    for (const note of found.notes) tell(note)
    this.faults = found.faults
    for (const { place, reason, isClosed } of mode === 'follow' ? found.faults : []) {
      // A log is missing for a moment while it is rotated.
      if (place !== this.#pattern || earlier.length === 0 || isClosed) tell(`${place} ${reason}`)
    }
    const known = new Map(earlier.map((match) => [match.realPath, match]))
    const matches = new Map<string, Match>()
    for (const match of found.matches) {
      const before = known.get(match.realPath)
      const backlog = before === undefined ? backlogOf(match, sinceMs) : before.backlog
      matches.set(match.realPath, { ...match, backlog })
    }
    for (const match of earlier)
      if (!matches.has(match.realPath)) matches.set(match.realPath, match)
    this.#isSaved &&= matches.size === earlier.length
    this.memory = { sinceMs, matches: [...matches.values()] }
    this.#last = { walk: found.walk, atMs: nowMs() }
    this.save()
    return true
  }

  /** Forgets the logs of which no file and no entry is left. */
  prune(): void {
    const matches = this.memory.matches.filter(this.#options.isFollowed)
    this.#isSaved &&= matches.length === this.memory.matches.length
    this.memory = { ...this.memory, matches }
  }

  save(): void {
    if (this.#file === null || !this.#options.destination.writesState) return
    const fault = this.#isSaved ? null : remember(this.#file, this.memory, true)
    this.#isSaved = fault === null
    if (fault !== null) this.#options.destination.options.tell(fault)
  }
}

function backlogOf({ realPath }: Match, sinceMs: number): Match['backlog'] {
  const [file] = filesIn(path.dirname(realPath), [path.basename(realPath)])
  if (file === undefined || file.size === 0 || file.changedMs >= sinceMs) return undefined
  return { key: file.key, changedMs: file.changedMs }
}
