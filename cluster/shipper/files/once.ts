// Publishes files from their beginning to their present end, one after the other. It trusts no
// checkpoint, so it also adds whatever a cluster lacks.

import { existsSync } from 'node:fs'
import path from 'node:path'
import { SekaliError } from '../../../client/errors.ts'
import { CommandError } from '../../commands/common/args.ts'
import type { Destination } from '../lines/destination.ts'
import type { SourceItem } from '../outgoing.ts'
import { addCopy, originalOf } from './copies.ts'
import { entryOf } from './entry.ts'
import { enter } from './file-ids.ts'
import type { Head } from './head.ts'
import { byAge, filesIn } from './listing.ts'
import { Lives } from './lives.ts'
import type { LogFile } from './log-file.ts'
import { logName, unpackedName } from './names.ts'
import { openLog, refusalOf } from './opening.ts'
import type { Match } from './patterns.ts'
import { Registry, topicOf } from './registry.ts'
import { Shipment } from './shipment.ts'

export interface OnceOptions {
  /** Nobody writes to the files any more. So their last lines are whole, also without a newline. */
  readonly complete: boolean
  /** The file was emptied since the last time; see lives.ts. */
  readonly emptied: boolean
  /** It leaves no trace. */
  readonly isDryRun?: boolean
}

export class Once {
  readonly #options: OnceOptions
  readonly #destination: Destination
  readonly #bytes = { all: 0, done: 0, present: 0 }

  constructor(options: OnceOptions, destination: Destination) {
    this.#options = options
    this.#destination = destination
  }

  /** How much has been read, from 0 to 1. */
  readonly share = (): number =>
    (this.#bytes.done + this.#bytes.present) / Math.max(1, this.#bytes.all)

  /** The oldest file of a family comes first. */
  async *batches(matches: readonly Match[]): AsyncGenerator<SourceItem[]> {
    const files = matches.map((match) => {
      const { dir, base } = path.parse(match.realPath)
      return { match, info: filesIn(dir, [base])[0] }
    })
    for (const { info } of files) this.#bytes.all += info?.size ?? 0
    for (const family of Map.groupBy(files, ({ match }) =>
      Registry.folderOf(match, this.#destination),
    ).values()) {
      const isStateless = this.#options.isDryRun || this.#destination.options.fileId !== null
      const registry = isStateless ? null : Registry.of(family[0]!.match, this.#destination)
      family.sort((one, other) => (one.info && other.info ? byAge(one.info, other.info) : 0))
      for (const { match, info } of family) {
        try {
          yield* this.#ofFile(match, registry)
        } catch (error) {
          // Without a cluster, each further file would only wait for its deadline.
          if (error instanceof SekaliError) throw error
          yield refusalOf(error, match, this.#destination)
        }
        this.#bytes.done += info?.size ?? 0
        this.#bytes.present = 0
      }
      registry?.prune()
    }
  }

  async *#ofFile(match: Match, registry: Registry | null): AsyncGenerator<SourceItem[]> {
    const { file, head } = await openLog(match)
    let shipment: Shipment | undefined
    try {
      if (head === null) return
      shipment = await this.#shipmentOf(match, file, head, registry)
      for (let items = await shipment.next(); items !== 'end'; items = await shipment.next()) {
        if (items === 'emptied')
          throw new CommandError(
            `${file.name} was emptied while it was read; publish it and its copy again`,
          )
        this.#bytes.present = shipment.bytesRead
        yield items
      }
      shipment.save()
      yield await shipment.end(file.isPacked || this.#options.complete ? 'published' : 'reported')
    } finally {
      ;(shipment ?? file).close()
    }
  }

  async #shipmentOf(
    match: Match,
    file: LogFile,
    head: Head,
    registry: Registry | null,
  ): Promise<Shipment> {
    const destination = this.#destination
    const { info } = file
    const lives = new Lives(file, {
      emptied: this.#options.emptied,
      tell: destination.options.tell,
    })
    const common = { file, lives, destination, follows: false }
    const isRotated = existsSync(path.join(path.dirname(match.realPath), logName(info.name)))
    const log = isRotated ? logName(info.name) : unpackedName(info.name)
    const pathOf = (name: string): string =>
      name === info.name ? match.path : path.join(path.dirname(match.path), name)
    if (registry === null) {
      const ids = {
        topic: topicOf(match, destination),
        fileId: destination.options.fileId ?? info.key,
      }
      const entry = entryOf(info, head, { ...ids, life: null, log })
      return new Shipment({ ...common, entry, registry, path: pathOf(log) })
    }
    const isKnown = registry.own(info, head) !== undefined || lives.isKnown()
    const original = isKnown ? undefined : await originalOf(registry, info, head)
    const entry = original
      ? addCopy(registry, info, head, original, log)
      : await enter(registry, info, head, lives, log)
    return new Shipment({ ...common, entry, registry, path: pathOf(entry.log) })
  }
}
