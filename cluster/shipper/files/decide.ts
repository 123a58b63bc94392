// Decides what a file is, and where to read it. It does no I/O.
//
// The rule: a file that was written since the first start is sent, or its verdict has a warning. Only
// `--exclude` lifts it. A wrong match of a copy can cost only equal first lines, but a missed one doubles
// the whole file. So a doubtful copy counts as one, with a warning.

import type { Checkpoint } from '../lines/line-events.ts'
import { areAlike, beginsWith, type Entry, SCOPE } from './entry.ts'
import type { Head } from './head.ts'
import type { FileInfo } from './listing.ts'
import type { FirstLife } from './lives.ts'
import { familyOf, formerNames, isNamedAfter, logName, patternOf, unpackedName } from './names.ts'
import type { OldFollower } from './old-follower.ts'
import type { Registry } from './registry.ts'
import type { WARNINGS } from './warnings.ts'

/** What the family knows of a file without opening it. */
export interface Listed {
  readonly info: FileInfo
  /** Otherwise the run stops at the present end of each file. */
  readonly follows: boolean
  /** The names that the paths match, and the entries of those logs. */
  readonly logs: { has(name: string): boolean }
  readonly entries: readonly Entry[]
  readonly files: readonly FileInfo[]
  /** The log whose name this inode has had. */
  readonly formerLog: string | undefined
  readonly isExcluded: boolean
  /** The paths were searched since it has appeared, so `logs` has it if they match it. */
  readonly isSearched: boolean
  /** The first start. */
  readonly sinceMs: number
  /** It was last written before the first start, and was no log then. */
  readonly isOld: boolean
  readonly activity: 'copying' | 'recent' | 'quiet'
  readonly old: OldFollower | null
}

export interface Opened extends Listed {
  readonly head: Head
  /** Its last line is whole, also without a newline. */
  readonly isComplete: boolean
}

/**
 * Of a checkpoint. `expiring`: it holds, but ids before it may have expired. `elsewhere`: unknown, and other nodes
 * have got the file. `doubtful`: the cluster has no trace of the file, and has deleted events. Only a position could
 * tell whether the file was among them, and releases up to 0.6 have saved none.
 */
export type Standing = 'stored' | 'expiring' | 'doubtful' | 'lacking' | 'unknown' | 'elsewhere'

export interface Saved {
  readonly entry: Entry
  /** Only for whoever carries out the verdict. */
  readonly registry: Registry
  /** Where the file in question is, seen from the family of this entry. */
  readonly place: 'family' | 'below' | 'elsewhere'
  /** The entry's own file still has its lines. */
  readonly isThere: boolean
  readonly standing?: Standing
}

export interface Observed extends Opened {
  /** It has this inode and these first lines. */
  readonly own?: Saved | undefined
  /** It has only grown since it was published under its inode number. */
  readonly isKnown: boolean
  /** It was written since it was last read, but has the same bytes. */
  readonly isRewritten?: boolean | undefined
  readonly relatives: readonly Saved[]
  /** Its log begins alike at this moment, perhaps in a life that has no entry yet. */
  readonly isLikeItsLog?: boolean
  /** It looks rotated, and has the known lines of another family's log, or of one whose entry has expired. */
  readonly isLikeOtherLog?: boolean
  /** Of the same first line, if only the memory of an inode is left of it. */
  readonly earlier?: FirstLife | undefined
  /** Before this run has sent anything. */
  readonly hadEvents?: boolean
}

export interface Reading {
  /** `history` gets an entry, by which its copies are recognised, but is not read. */
  readonly action: 'read' | 'history'
  /** The name under which its lines were written. */
  readonly log: string
  /** Whose id it takes. Without any of the three, it has that of its inode. */
  readonly original?: Saved
  readonly old?: OldFollower
  readonly earlier?: FirstLife
  /** Undefined: from its beginning. */
  readonly from?: Checkpoint | undefined
}

export type Verdict = { readonly warning?: keyof typeof WARNINGS | undefined } & (
  | Reading
  | { readonly action: 'later' | 'unbegun' | 'empty' | 'sent' | 'old' | 'excluded' }
  | { readonly action: 'foreign'; readonly warning: 'foreign' }
)

/** Workers that start in the same second may write a few equal lines. */
const UNMISTAKABLE_LINES = 20

/** Undefined if the verdict depends on the file's lines. */
export function decideUnopened(file: Listed): Verdict | undefined {
  const { info, logs, entries, files } = file
  const { name, key, version } = info
  const own = entries.findLast((entry) => entry.key === key)
  const unpacked = unpackedName(name)
  const isArchive = unpacked !== name
  if (own?.status === 'skipped' && own.version === version && !logs.has(name))
    return { action: 'old' }
  // An archive can only be opened when it is whole.
  const isPacking = isArchive && file.follows && file.activity === 'copying'
  if (isPacking && files.some((other) => other.name === unpacked)) return { action: 'later' }
  if (own !== undefined || file.formerLog !== undefined) return undefined

  // An old archive may have a format that we cannot read.
  const isOwed = ({ status, createdMs }: Entry) => status === 'followed' && createdMs < file.sinceMs
  if (isArchive && file.isOld && !entries.some(isOwed)) return { action: 'old' }
  const mayBeOfLog =
    [name, ...formerNames(name)].some((log) => logs.has(log)) ||
    entries.some(({ log }) => isNamedAfter(name, log))
  return mayBeOfLog ? undefined : asForeign(file)
}

export function decide(file: Observed): Verdict {
  const { info, head, own, logs, activity, follows } = file
  const log = logOf(file)
  const isUnchanged = own?.place === 'family' && own.entry.version === info.version
  const isDone = isUnchanged && own.entry.status === 'finished' && own.standing !== 'lacking'
  const isUnverified = own?.standing === 'elsewhere' || own?.standing === 'doubtful'
  if (isDone && (follows || !logs.has(info.name)))
    return { action: 'sent', warning: isUnverified ? 'unverified' : undefined }
  const isLog = log === info.name
  const isRecent = activity !== 'quiet'
  const mayGrow = follows ? isLog && isRecent : log && !file.isKnown && (isLog || isRecent)
  if (!head.isWhole && !file.isComplete && mayGrow) return { action: 'unbegun' }

  const original = originalOf(file)
  const mayBeHalf = !head.isWhole || (original ? original.isThere : file.isLikeItsLog)
  if (follows && mayBeHalf && activity === 'copying') return { action: 'later' }
  // Two logs can share a header, so only a line with a time proves that an excluded file is a copy.
  const proven = original && sharesTime(head, original.entry) ? original : own
  if (file.isExcluded && !(proven && wasFollowed(proven.entry, logs))) return { action: 'excluded' }

  const reading = readingOf(file, log, original)
  if (reading === undefined) return asForeign(file)
  return { ...reading, warning: reading.warning ?? doubtOf(file, reading) }
}

type Read = Extract<Verdict, Reading>

/** Undefined if the file is not known to have the lines of a followed log. */
function readingOf(file: Observed, log?: string, original?: Saved): Read | undefined {
  const { info, own, logs, follows } = file
  const isMatched = logs.has(info.name)
  const saved = original ?? own
  if (saved?.standing === 'doubtful' && !saved.entry.checkpoint && !isMatched && log !== undefined)
    return { action: 'history', log, ...(original && { original }), warning: 'unverified' }
  if (original && (log !== undefined || !original.isThere)) {
    const { entry, place } = original
    const isEdited = place === 'family' && entry.log === info.name && !entry.isCopied
    return {
      action: entry.status === 'skipped' && !isMatched ? 'history' : 'read',
      log: place === 'family' ? entry.log : (log ?? info.name),
      original,
      ...startOf(original, follows),
      ...(isEdited && { warning: 'edited' }),
    }
  }
  if (own && (log !== undefined || logs.has(own.entry.log))) {
    const isUnsent = own.entry.status === 'skipped' || own.place !== 'family'
    const action = isUnsent && isHistory(file) ? 'history' : 'read'
    return { action, log: log ?? info.name, ...startOf(own, follows) }
  }
  if (log === undefined) return undefined
  return { action: isHistory(file) ? 'history' : 'read', log, ...asNew(file, log) }
}

/** Why this reading may leave out lines that were written since the first start. */
function doubtOf(file: Observed, { action, original }: Reading): Verdict['warning'] {
  if (action === 'history') return file.isOld ? undefined : 'oldCopy'
  if (original && !isSureCopy(file, original)) return 'maybeCopy'
  return file.isRewritten ? 'rewritten' : undefined
}

function asForeign(file: Listed): Verdict {
  if (file.info.size === 0) return { action: 'empty' }
  if (file.isExcluded) return { action: 'excluded' }
  if (isHistory(file)) return { action: 'old' }
  return file.isSearched ? { action: 'foreign', warning: 'foreign' } : { action: 'later' }
}

const isHistory = ({ isOld, logs, info, formerLog }: Listed): boolean =>
  isOld && !logs.has(info.name) && formerLog === undefined

/**
 * A single run looks up every line, and so fills any gap, unless that would bring expired lines back. So does a
 * follower that takes over a checkpoint of another scope.
 */
function startOf({ entry, standing }: Saved, follows: boolean) {
  if (standing === 'lacking') return { warning: 'lacking' } as const
  if (standing === 'doubtful')
    return { from: entry.checkpoint, warning: entry.checkpoint ? 'resumed' : 'expired' } as const
  return {
    from:
      (follows && entry.checkpoint?.scope === SCOPE) || standing === 'expiring'
        ? entry.checkpoint
        : undefined,
  }
}

/** No entry explains the file. The state of release 0.4.1 has none, but may know its inode. */
function asNew(file: Observed, log: string): Partial<Read> {
  const { info, head, old, earlier, files, entries } = file
  const { name } = info
  if (file.isKnown) return {}
  if (old?.isWanting && log !== name && info.changedMs >= old.sinceMs) return { old }
  const isRotated = logName(name) !== name && log !== name
  const keyOfLog = files.find((other) => other.name === familyOf(name))?.key
  if (earlier && (isRotated || keyOfLog?.startsWith(`${earlier.inode}-`))) return { earlier }
  const unique = head.checksums[head.uniqueLines - 1]
  if (unique !== undefined && entries.some((one) => one.log === log && one.head.includes(unique)))
    return { warning: 'edited' }
  if (file.isLikeOtherLog) return { warning: 'maybeNew' }
  const looksRotated = logName(name) !== name || (keyOfLog !== undefined && keyOfLog !== info.key)
  const mayBeStored = file.hadEvents && file.isOld && file.logs.has(name)
  return looksRotated && mayBeStored ? { warning: 'unremembered' } : {}
}

/** Undefined if it may be another program's, as `app-2.log` beside `app.log`. */
function logOf({ info: { name, key }, logs, entries, old, ...file }: Listed): string | undefined {
  const [log, unpacked] = [logName(name), unpackedName(name)]
  if (logs.has(log)) return log
  if (logs.has(name))
    return !file.follows && file.files.some((one) => one.name === log) ? log : unpacked
  if (logs.has(unpacked)) return unpacked
  const pattern = patternOf(name)
  const rotated = entries.find(
    (one) => one.name !== one.log && patternOf(one.name) === pattern && isNamedAfter(name, one.log),
  )
  return rotated?.log ?? file.formerLog ?? (key.startsWith(`${old?.inode}-`) ? old?.log : undefined)
}

/** A log that is only guessed from the name does not count: `syslog-514` need not be a rotated `syslog`. */
const wasFollowed = ({ log, name, status }: Entry, logs: Listed['logs']): boolean =>
  status !== 'skipped' && logs.has(log) && (name === log || logName(name) !== log)

function originalOf(file: Observed): Saved | undefined {
  const best = file.relatives.toSorted(
    ({ entry: one }, { entry: other }) =>
      sharedLines(file.head, other) - sharedLines(file.head, one) ||
      Number(!!one.isCopied) - Number(!!other.isCopied) ||
      one.createdMs - other.createdMs,
  )
  return KINSHIPS.flatMap((isKin) => best.filter((saved) => isKin(file, saved)))[0]
}

/** In the order of their strength. */
export const KINSHIPS = [isMovedCopy, isRotatedCopy, isOtherCopy]

/** Without a birth time, a new file with the same banner may have got this inode number. */
function isMovedCopy({ info, head }: Opened, { entry }: Saved): boolean {
  if (entry.key !== info.key || entry.life !== null || entry.isEmptied) return false
  return (info.bornMs !== 0 || head.timeAt !== -1) && beginsWith(head.checksums, entry.head)
}

/** Without times, another run of the program may have written the same lines. Then a rotation must explain the copy. */
function isRotatedCopy({ info, head }: Opened, { entry, place, isThere }: Saved): boolean {
  const { name, bornMs, changedMs } = info
  if (place !== 'family' || !areAlike(entry.head, head.checksums)) return false
  const isItsArchive = isArchiveOf(name, entry)
  if (!isItsArchive && (entry.log === name || !formerNames(name).includes(entry.log))) return false
  const isRotated = logName(name) === entry.log
  const isLong = sharedLines(head, entry) >= Math.max(UNMISTAKABLE_LINES, head.uniqueLines)
  if (sharesTime(head, entry) && (isRotated || isLong)) return true
  if (!isThere) return !entry.isCopied && (isPacking(name, entry) || entry.name === entry.log)
  const isYounger = Math.min(bornMs, changedMs) > entry.bornMs
  return isItsArchive || (isRotated && entry.name === entry.log && isYounger)
}

/** The family does not explain it, so the file must have all lines that are known of the original, and their time. */
function isOtherCopy({ info, head }: Opened, { entry, place, isThere }: Saved): boolean {
  const { key, name } = info
  if (entry.key === key || !sharesTime(head, entry) || !beginsWith(head.checksums, entry.head))
    return false
  const isUnique = entry.head.length >= head.uniqueLines
  const isLong = isUnique && entry.head.length >= UNMISTAKABLE_LINES
  const isBelow = place !== 'elsewhere'
  const isRotated = name !== entry.name && isNamedAfter(name, entry.log)
  const isKin = isRotated && (isBelow || (isLong && entry.name === entry.log))
  if (isThere) return isKin && isUnique && (isLong || isPacking(name, entry))
  if (entry.isCopied) return false
  return isUnique ? isLong || isBelow || isRotated : isKin && name !== entry.log
}

/** Otherwise the program may have gone on in a new file, which begins with the same lines. */
function isSureCopy({ info, head }: Opened, { entry, isThere }: Saved): boolean {
  if (entry.key === info.key || isArchiveOf(info.name, entry)) return true
  if (sharedLines(head, entry) >= head.uniqueLines) return true
  return !isThere && beginsWith(head.checksums, entry.head)
}

const sharedLines = (head: Head, entry: Entry): number =>
  Math.min(entry.head.length, head.checksums.length)

const sharesTime = ({ timeAt }: Head, { head }: Entry): boolean =>
  timeAt !== -1 && timeAt < head.length

const isPacking = (name: string, original: Entry): boolean =>
  unpackedName(name) !== name && unpackedName(original.name) === original.name

const isArchiveOf = (name: string, original: Entry): boolean =>
  name !== original.name && unpackedName(name) === original.name
