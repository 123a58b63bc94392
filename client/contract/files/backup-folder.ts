// The folder of backups: `sekali backup` writes it, and a node with RESTORE_FROM reads it. Its files
// consist of the frames of backup.ts, and never change:
//
//   events-FROM-TO-ID[-after-ID]   the events from position FROM to TO, and the file that they follow
//   state-POSITION-INDEX-N-ID      one backup: a label that names its last file of events, the records,
//                                  and the summary at this log index. N orders backups of one index
//   shard-N/                       the same for one shard
//
// Each ID is random. So concurrent runs never take each other's names, and a backup consists of exactly
// the files that its own run has checked. Files of format 1 have no ID and no label (`events-FROM-TO`,
// `state-POSITION`); they follow each other by position.

import {
  BrokenBackupError,
  type Checksum,
  eventsOf,
  FRAME,
  type Frame,
  framesIn,
  type Label,
  NewerBackupError,
  readLabel,
  readSummary,
  type Summary,
  valuesIn,
} from './backup.ts'
import type { Decompress } from './compressed-chunk.ts'

const EVENTS = /^events-([1-9]\d*)-([1-9]\d*)(?:-([0-9a-f]{8})(?:-after-([0-9a-f]{8}))?)?$/
export const STATE_NAME = /^state-(0|[1-9]\d*)(?:-(\d+)-(\d+)-[0-9a-f]{8})?$/
export const SHARD_FOLDER = /^shard-(0|[1-9]\d*)$/

export const shardFolder = (shard: number): string => `shard-${shard}`

export interface BackupFiles {
  readonly names: readonly string[]
  readonly read: (name: string) => AsyncIterable<Uint8Array>
  readonly checksumOf: Checksum
  readonly decompress: Decompress
}

export interface EventsFile {
  readonly name: string
  readonly first: number
  readonly last: number
  /** Empty in format 1. */
  readonly id: string
  readonly previousId: string
}

/** What the name of a state file says. */
export interface Backup {
  readonly name: string
  readonly position: number
  /** 0 in format 1, like `sequence`. */
  readonly index: number
  readonly sequence: number
}

export interface State {
  /** Null in format 1. */
  readonly label: Label | null
  /** The content of each frame. */
  readonly records: readonly Uint8Array[]
  readonly summary: Summary
}

/** The label and the summary are those of its newest backup. */
interface History extends Omit<State, 'records'> {
  readonly backups: Backup[]
  /** Of the files of events that its backups consist of. */
  readonly eventsIds: Set<string>
}

export function eventsName(first: number, last: number, id: string, previousId: string): string {
  return `events-${first}-${last}-${id}${previousId === '' ? '' : `-after-${previousId}`}`
}

export class Catalog {
  #backups: readonly Backup[]
  readonly #files: BackupFiles
  /** By last position and id. */
  readonly #events = new Map<string, EventsFile>()
  /** By name, for files that were read to their end or to their damage. */
  readonly #fileDamage = new Map<string, BrokenBackupError | null>()
  /** The same for a file together with all that it follows. */
  readonly #chainDamage = new Map<string, BrokenBackupError | null>()

  constructor(files: BackupFiles) {
    this.#files = files
    this.#backups = files.names.flatMap((name) => backupNamed(name) ?? []).sort(newestFirst)
    const events = files.names.flatMap((name) => eventsNamed(name) ?? [])
    // Of two files of format 1 with the same end, the longer one wins.
    for (const file of events.sort((one, other) => other.first - one.first)) {
      this.#events.set(`${file.last}-${file.id}`, file)
    }
  }

  /** The newest first. Within one position, that holds only after `settleOrder`. */
  get backups(): readonly Backup[] {
    return this.#backups
  }

  /** A name of format 1 lacks the index, and an older release may have written it after ours. */
  async settleOrder(): Promise<void> {
    const settled: Backup[] = []
    for (const backup of this.#backups) {
      const isTied = backup.index === 0 && settled.at(-1)?.position === backup.position
      const state = isTied ? await orDamage(this.stateOf(backup)) : null
      const isKnown = state !== null && !(state instanceof BrokenBackupError)
      settled.push(isKnown ? { ...backup, index: state.summary.index } : backup)
    }
    this.#backups = settled.sort(newestFirst)
  }

  /** A name that sorts after every backup that is not newer. */
  nextStateName({ position, index }: Summary, id: string): string {
    const same = this.backups.find((other) => other.position === position && other.index === index)
    return `state-${position}-${index}-${(same?.sequence ?? 0) + 1}-${id}`
  }

  async labelOf({ name, sequence }: Backup): Promise<Label | null> {
    if (sequence === 0) return null
    for await (const { kind, content } of this.#framesOf(name)) {
      if (kind === FRAME.label) return readLabel(content)
    }
    throw new BrokenBackupError(`${name} has no label`)
  }

  /** Whose folder this is, by its newest label. Null without one. */
  async shard(): Promise<Label['shard'] | null> {
    for (const backup of this.backups) {
      const label = await orDamage(this.labelOf(backup))
      if (label !== null && !(label instanceof BrokenBackupError)) return label.shard
    }
    return null
  }

  async stateOf(backup: Backup): Promise<State> {
    const label = await this.labelOf(backup)
    const records: Uint8Array[] = []
    for await (const { kind, content } of this.#framesOf(backup.name)) {
      if (kind === FRAME.records) records.push(content)
      if (kind === FRAME.summary) return { label, records, summary: readSummary(content) }
    }
    throw new BrokenBackupError(`${backup.name} has no summary`)
  }

  /** The newest backup whose state file is whole; its events may not be. */
  async newestState(): Promise<(State & { readonly backup: Backup }) | null> {
    for (const backup of this.backups) {
      const state = await orDamage(this.stateOf(backup))
      if (!(state instanceof BrokenBackupError)) return { ...state, backup }
    }
    return null
  }

  /**
   * The backups, grouped by their history, each group with its newest first. Folders that were copied
   * together have several. A run builds only on a backup of its own history, so most need only their
   * label read. Those whose damage hides their history are left out.
   */
  async histories(): Promise<Backup[][]> {
    const found: History[] = []
    for (const backup of this.backups) await orDamage(this.#addToHistory(backup, found))
    return found.map(({ backups }) => backups)
  }

  async #addToHistory(backup: Backup, found: History[]): Promise<void> {
    const label = await this.labelOf(backup)
    const continued = found.find(({ eventsIds }) => eventsIds.has(label?.events_id ?? ''))
    if (continued !== undefined) return void continued.backups.push(backup)

    const { summary } = await this.stateOf(backup)
    const own: History = { label, summary, backups: [], eventsIds: new Set() }
    const history = found.find((newer) => mayPrecede(own, newer)) ?? own
    if (history === own) found.push(own)
    history.backups.push(backup)
    for (const { id } of this.#backwards(backup, label)) {
      if (id === '' || history.eventsIds.has(id)) break
      history.eventsIds.add(id)
    }
  }

  /** From now on, the folder counts as not having these. */
  leaveOut(backups: readonly Backup[]): void {
    const unwanted = new Set(backups)
    this.#backups = this.#backups.filter((backup) => !unwanted.has(backup))
  }

  /** The files with all events of a backup, in their order. */
  chainOf(backup: Backup, label: Label | null): EventsFile[] {
    return [...this.#backwards(backup, label)].reverse()
  }

  async *eventsIn({ name, first, last }: Pick<EventsFile, 'name' | 'first' | 'last'>) {
    try {
      let reached = first - 1
      for await (const { kind, content } of this.#framesOf(name)) {
        if (kind !== FRAME.events) continue
        for (const value of valuesIn(content)) {
          if (value.first !== reached + 1) {
            throw new BrokenBackupError(`${name} has event ${value.first} after event ${reached}`)
          }
          reached = value.last
        }
        yield content
      }
      if (reached !== last) throw new BrokenBackupError(`${name} ends at event ${reached}`)
      this.#fileDamage.set(name, null)
    } catch (error) {
      if (error instanceof BrokenBackupError) this.#fileDamage.set(name, error)
      throw error
    }
  }

  /** Reads all files of the backup, except those that this catalog has read before. */
  async damageOf(backup: Backup): Promise<BrokenBackupError | null> {
    const found = await orDamage(this.#verify(backup))
    return found ?? null
  }

  async lastIntact(): Promise<Backup | null> {
    for (const backup of this.backups) if ((await this.damageOf(backup)) === null) return backup
    return null
  }

  /** Visits each file of events once, however many backups share it. */
  async #verify(backup: Backup): Promise<void> {
    const label = await this.labelOf(backup)
    const unknown: EventsFile[] = []
    let damage: BrokenBackupError | null = null
    try {
      for (const file of this.#backwards(backup, label)) {
        const known = this.#chainDamage.get(file.name)
        damage = known ?? null
        if (known !== undefined) break
        unknown.push(file)
      }
    } catch (missing) {
      damage = missing as BrokenBackupError
    }
    for (const file of unknown.reverse()) {
      if (damage === null && !this.#fileDamage.has(file.name)) await orDamage(this.#read(file))
      damage ??= this.#fileDamage.get(file.name) ?? null
      this.#chainDamage.set(file.name, damage)
    }
    if (damage !== null) throw damage
    await this.stateOf(backup)
  }

  async #read(file: EventsFile): Promise<void> {
    for await (const _ of this.eventsIn(file));
  }

  *#backwards({ position }: Backup, label: Label | null): Generator<EventsFile> {
    for (let last = position, id = label?.events_id ?? ''; last > 0;) {
      const file = this.#events.get(`${last}-${id}`)
      if (file === undefined) {
        throw new BrokenBackupError(`the file events-…-${last}${id && `-${id}…`} is missing`)
      }
      yield file
      last = file.first - 1
      id = file.previousId
    }
  }

  /** Compressed events come as plain ones. */
  async *#framesOf(name: string): AsyncGenerator<Omit<Frame, 'bytes'>> {
    try {
      for await (const frame of framesIn(this.#files.read(name), this.#files.checksumOf)) {
        const content = await eventsOf(frame, this.#files.decompress)
        yield content === null ? frame : { kind: FRAME.events, content }
      }
    } catch (error) {
      const { code, message } = error as Error & { code?: string }
      if (code === 'ENOENT') throw new BrokenBackupError(`the file ${name} is missing`)
      if (!(error instanceof BrokenBackupError) && code !== 'EIO') throw error
      throw new BrokenBackupError(`${name} is damaged: ${message}`)
    }
  }
}

/** A file of a newer release is not damaged, so it is still thrown. */
export async function orDamage<Result>(work: Promise<Result>): Promise<Result | BrokenBackupError> {
  try {
    return await work
  } catch (error) {
    if (error instanceof BrokenBackupError && !(error instanceof NewerBackupError)) return error
    throw error
  }
}

/** A cluster whose disks were rolled back keeps its names, but its positions, log indexes and times are out of order. */
function mayPrecede(older: History, newer: History): boolean {
  const { cluster, history, position, index, term } = older.summary
  // Older releases do not say their cluster, and either backup can be theirs.
  const isOtherCluster = cluster !== undefined && (newer.summary.cluster ?? cluster) !== cluster
  if (isOtherCluster || history !== newer.summary.history) return false
  if (index > newer.summary.index || term > newer.summary.term) return false
  if (older.label === null || newer.label === null) return true
  return position === newer.summary.position || older.label.saved_at <= newer.label.saved_at
}

function backupNamed(name: string): Backup | null {
  const [, position, index = 0, sequence = 0] = STATE_NAME.exec(name) ?? []
  if (position === undefined) return null
  return { name, position: Number(position), index: Number(index), sequence: Number(sequence) }
}

function eventsNamed(name: string): EventsFile | null {
  const [, first, last, id = '', previousId = ''] = EVENTS.exec(name) ?? []
  if (!(Number(first) <= Number(last))) return null
  return { name, first: Number(first), last: Number(last), id, previousId }
}

/** The name decides a tie, so that all nodes of a restore choose the same backup. */
function newestFirst(one: Backup, other: Backup): number {
  const order =
    other.position - one.position || other.index - one.index || other.sequence - one.sequence
  return order || (one.name < other.name ? 1 : -1)
}
