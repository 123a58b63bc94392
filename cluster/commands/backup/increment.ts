// The events that one run adds to a folder, in a file that has no name yet.
//
// It adds up the checksum of all events itself. So a folder that lacks an event is noticed, and so is one
// of another cluster if there are no ids to compare.

import { crc32 } from 'node:zlib'
import { CopyMeter, type CopyProgress } from '../../../client/contract/api/copy-progress.ts'
import {
  BrokenBackupError,
  COMPRESSED_FORMAT,
  FRAME,
  type Frame,
  type Label,
  type Summary,
  sealFrame,
  valuesIn,
} from '../../../client/contract/files/backup.ts'
import { orDamage } from '../../../client/contract/files/backup-folder.ts'
import { EventsSum, shareOf } from './events-sum.ts'
import type { BackupFolder, Draft } from './folder.ts'
import { gapOver, hasDeletedEvents, isGap, withoutKnown } from './gap.ts'
import { OtherHistoryError } from './lineage.ts'
import type { Base, Survey } from './survey.ts'

/** The events of the folder are of no use to this run. It has gone back to position 0. */
export class BaseDroppedError extends Error {
  override readonly name = 'BaseDroppedError'
}

/** It counts the events of this run, from the last backup on. */
export type OnProgress = (progress: CopyProgress) => void

export class Increment {
  readonly known: Summary | null
  readonly #folder: BackupFolder
  readonly #meter = new CopyMeter()
  readonly #onProgress: OnProgress | undefined
  base: Base | null
  #sum: EventsSum
  #draft: Draft | null = null
  /** False if no other node may continue after the events so far. */
  isResumable = true
  #isCompressed = false

  constructor(folder: BackupFolder, { base, known }: Survey, onProgress?: OnProgress) {
    this.#onProgress = onProgress
    this.#folder = folder
    this.base = base
    this.known = known
    this.#sum = new EventsSum(base?.summary ?? null)
  }

  get after(): number {
    return this.base?.summary.position ?? 0
  }

  get position(): number {
    return this.#sum.position
  }

  /** An older release restores the backup as long as none of its files is compressed. */
  get format(): Label['version'] {
    return this.#isCompressed ? COMPRESSED_FORMAT : (this.base?.label?.version ?? 2)
  }

  /** Null without new events. */
  get draft(): Draft | null {
    return this.#draft
  }

  async restart(): Promise<void> {
    if (this.#draft !== null) await this.#folder.discard(this.#draft)
    this.#draft = null
    this.#sum = new EventsSum(this.base?.summary ?? null)
    this.isResumable = true
    this.#isCompressed = false
  }

  /** Returns the bytes for write(). `content`: the events of the frame. */
  async take({ kind, bytes }: Frame, content: Uint8Array): Promise<Uint8Array> {
    this.#isCompressed ||= kind === FRAME.compressedEvents
    // A later event of their topic counts the deleted ones, but not at a node that has purged less.
    if (hasDeletedEvents(content)) this.isResumable = false
    const gap = gapOver(content, this.position)
    const fresh =
      gap === null ? content : withoutKnown(content, this.position, await this.#shareFrom(gap))
    for (const value of valuesIn(fresh)) {
      this.#sum.add(value)
      this.#compareWithKnown(value.first, isGap(value.value))
    }
    return gap === null ? bytes : sealFrame(FRAME.events, fresh, crc32)
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#draft ??= await this.#folder.draft()
    await this.#draft.handle.writeFile(bytes)
  }

  /** `last`: the newest event of the node. */
  tellProgress(last: number): void {
    const { position, after } = this
    this.#onProgress?.(this.#meter.note(position - after, last - after, performance.now()))
  }

  mustAddUpTo({ position, digest }: Summary): void {
    if (position === this.position && digest === this.#sum.digest) return
    if (this.after > 0) throw new OtherHistoryError()
    this.isResumable = false
    throw new BrokenBackupError('the events that arrived do not have the checksum of the cluster')
  }

  /** A run that replaces damaged files passes the newest backup on its way. */
  #compareWithKnown(first: number, isInGap: boolean): void {
    const { known, position } = this
    if (known === null || known.position < first || known.position > position) return
    const fits = known.position === position ? known.digest === this.#sum.digest : isInGap
    if (!fits) throw new OtherHistoryError()
  }

  /** What the events from the first of a gap on add to the checksum. */
  async #shareFrom(first: number): Promise<bigint> {
    // A gap over all events of the folder makes any checksum fit.
    const provesNothing = first === 1 && this.after > 0 && this.known?.cluster === undefined
    const share = provesNothing ? null : await orDamage(this.#sumFrom(first))
    if (typeof share === 'bigint') return share
    if (first > this.after) throw new BrokenBackupError('its purge has overtaken the backup')
    this.base = null
    await this.restart()
    throw new BaseDroppedError()
  }

  /** Null if no stored value begins at this position. */
  async #sumFrom(position: number): Promise<bigint | null> {
    const own = this.#draft && {
      name: this.#draft.name,
      first: this.after + 1,
      last: this.position,
    }
    let share = 0n
    for (const file of [...(this.base?.chain ?? []), ...(own === null ? [] : [own])]) {
      if (file.last < position) continue
      for await (const content of this.#folder.catalog.eventsIn(file)) {
        for (const { first, last, value } of valuesIn(content)) {
          if (last < position) continue
          if (first < position) return null
          share += shareOf(first, value)
        }
      }
    }
    return share
  }
}
