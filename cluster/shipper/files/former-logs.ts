// The files of a family that have had the name of a followed log. An outage or a stop can keep such a file from
// getting an entry, and then only this tells it from history, or from the log of another program.

import type { FileInfo } from './listing.ts'
import { logName } from './names.ts'
import type { Match } from './patterns.ts'

interface Names {
  readonly log: string
  /** The file's own, when it was last seen. */
  readonly name: string
}

export class FormerLogs {
  readonly #sinceMs: number
  /** By key. */
  #names = new Map<string, Names>()
  /** By key: the logs that were older than the first start. */
  readonly #backlogs = new Map<string, { readonly log: string; readonly changedMs: number }>()

  constructor(sinceMs: number) {
    this.#sinceMs = sinceMs
  }

  get names(): string[] {
    return [...this.#names.values()].map(({ name }) => name)
  }

  add({ key, name }: FileInfo, log: string): void {
    this.#names.set(key, { name, log })
  }

  addBacklog(log: string, { backlog }: Match): void {
    if (backlog) this.#backlogs.set(backlog.key, { log, changedMs: backlog.changedMs })
  }

  /** Forgets all other files. `logOf` knows those that are logs at present. */
  noteListed(files: readonly FileInfo[], logOf: (file: FileInfo) => string | undefined): void {
    const before = this.#names
    this.#names = new Map()
    for (const file of files) {
      const log = before.get(file.key)?.log ?? logOf(file)
      if (log !== undefined) this.add(file, log)
    }
  }

  /** The name under which its lines were written. */
  logOf({ key }: FileInfo): string | undefined {
    return (this.#names.get(key) ?? this.#backlogs.get(key))?.log
  }

  /** Compressing keeps the time of the last write. It does not name the log, because two logs can share it. */
  hasTimeOfBacklog({ bornMs, changedMs }: FileInfo): boolean {
    const mayBeCopy = bornMs === 0 || bornMs >= this.#sinceMs
    const hasItsTime = (ms: number): boolean =>
      Math.abs(changedMs - ms) < 1 || changedMs === wholeSeconds(ms)
    return mayBeCopy && this.#backlogs.values().some((backlog) => hasItsTime(backlog.changedMs))
  }
}

/** Only by its name and time, because the lines of an unread log are not known. Both have the same `logName`. */
export function mayBeCopyOf({ name, changedMs }: FileInfo, log: FileInfo): boolean {
  return changedMs >= wholeSeconds(log.changedMs) && name !== log.name && name !== logName(name)
}

/** Some programs give a copy only these. */
const wholeSeconds = (ms: number): number => Math.floor(ms / 1_000) * 1_000
