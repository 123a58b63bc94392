// Which families have a file with a given first line. So a copy is also found under another name, or in
// another directory.

import { rmdirSync, rmSync } from 'node:fs'
import path from 'node:path'
import { namesIn, orElse } from './listing.ts'
import type { Match } from './patterns.ts'
import { nameFor, recall, remember, stateDirectory } from './state-files.ts'

export class FirstLine {
  readonly #folder: string

  /** With `copyKey`, only the families that know this very file as a copy. */
  constructor(topic: string, checksum: number, copyKey?: string) {
    const name =
      copyKey === undefined ? nameFor(topic, checksum) : nameFor(topic, checksum, copyKey)
    this.#folder = path.join(stateDirectory(), 'first-lines', name)
  }

  /** One file of each family. */
  matches(): Match[] {
    return namesIn(this.#folder).flatMap(
      (name) => recall<Match>(path.join(this.#folder, name)) ?? [],
    )
  }

  /** Returns what the user must know if that fails. */
  add(family: string, match: Match): string | null {
    return remember(path.join(this.#folder, nameFor(family)), match, false)
  }

  remove(family: string): void {
    orElse(null, () => {
      rmSync(path.join(this.#folder, nameFor(family)))
      rmdirSync(this.#folder)
    })
  }
}
