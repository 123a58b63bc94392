// Decides what a file is, and where to read it. It does no I/O; ../README.md has its rules as a table.
//
// A wrong match of a copy can cost only equal first lines, but a missed one doubles the whole file.

import type { Checkpoint } from '../lines/line-events.ts'
import { areAlike, beginsWith, type Entry } from './entry.ts'
import type { Head } from './head.ts'
import type { FileInfo } from './listing.ts'
import type { FirstLife } from './lives.ts'
import { familyOf, hasReason, isNamedAfter, logName, patternOf, unpackedName } from './names.ts'
import type { OldFollower } from './old-follower.ts'
import type { Registry } from './registry.ts'
import type { WARNINGS } from './warnings.ts'

/** What the family knows of a file. */
export interface Listed {
  readonly info: FileInfo
  readonly head: Head
  readonly follows: boolean
  readonly readsRotated: boolean
  /** The names that the paths match, and the entries of those logs. */
  readonly logs: { has(name: string): boolean }
  readonly entries: readonly Entry[]
  readonly files: readonly FileInfo[]
  /** The log whose name this inode has had. */
  readonly formerLog: string | undefined
  readonly isExcluded: boolean
  /** It was last written before the first start, and was no log then. */
  readonly isOld: boolean
  /** Its last line is whole, also without a newline. */
  readonly isComplete: boolean
  readonly activity: 'copying' | 'recent' | 'quiet'
  readonly old: OldFollower | null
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

export interface Observed extends Listed {
  /** It has this inode and these first lines. */
  readonly own?: Saved | undefined
  /** It has only grown since it was published under its inode number. */
  readonly isKnown: boolean
  readonly relatives: readonly Saved[]
  /** Its log begins alike at this moment, perhaps in a life that has no entry yet. */
  readonly isLikeItsLog?: boolean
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
  | { readonly action: 'later' | 'unbegun' | 'ignore' }
)

/** Workers that start in the same second may write a few equal lines. */
const UNMISTAKABLE_LINES = 20

export function decide(file: Observed): Verdict {
  const { info, head, own, logs, follows, activity } = file
  const log = logOf(file)
  const isMatched = logs.has(info.name)
  const isHistory = file.isOld && !isMatched && file.formerLog === undefined
  const isUnchanged = own?.place === 'family' && own.entry.version === info.version
  const isDone = isUnchanged && own.entry.status === 'finished' && own.standing !== 'lacking'
  const isUnverified = own?.standing === 'elsewhere' || own?.standing === 'doubtful'
  if (isDone && (follows || !isMatched))
    return { action: 'ignore', warning: isUnverified ? 'unverified' : undefined }
  const isLog = log === info.name
  const isRecent = activity !== 'quiet'
  const mayGrow = follows ? isLog && isRecent : log && !file.isKnown && (isLog || isRecent)
  if (!head.isWhole && !file.isComplete && mayGrow) return { action: 'unbegun' }

  const original = originalOf(file)
  const mayBeHalf = !head.isWhole || (original ? original.isThere : file.isLikeItsLog)
  if (follows && mayBeHalf && activity === 'copying') return { action: 'later' }
  // Two logs can share a header, so only a line with a time proves that an excluded file is a copy.
  const proven = original && sharesTime(head, original.entry) ? original : own
  if (file.isExcluded && !(proven && wasFollowed(proven.entry, logs))) return { action: 'ignore' }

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
    const action =
      (own.entry.status === 'skipped' || own.place !== 'family') && isHistory ? 'history' : 'read'
    return { action, log: log ?? info.name, ...startOf(own, follows) }
  }
  if (log !== undefined) return { action: isHistory ? 'history' : 'read', log, ...asNew(file, log) }
  // The state of release 0.5 has no entry for such a copy, although its lines are stored.
  const isStored =
    hasReason(info.name) && file.entries.every(({ createdMs }) => createdMs > info.changedMs)
  return { action: 'ignore', warning: isHistory || isStored ? undefined : 'foreign' }
}

/** A single run looks up every line, and so fills any gap, unless that would bring expired lines back. */
function startOf({ entry, standing }: Saved, follows: boolean) {
  if (standing === 'lacking') return { warning: 'lacking' } as const
  if (standing === 'doubtful')
    return { from: entry.checkpoint, warning: entry.checkpoint ? 'resumed' : 'expired' } as const
  return { from: follows || standing === 'expiring' ? entry.checkpoint : undefined }
}

/** No entry explains the file. The state of release 0.4.1 has none, but may know its inode. */
function asNew(file: Observed, log: string): Partial<Extract<Verdict, Reading>> {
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
  const looksRotated = logName(name) !== name || (keyOfLog !== undefined && keyOfLog !== info.key)
  const mayBeStored = file.readsRotated && file.hadEvents && file.isOld && file.logs.has(name)
  return looksRotated && mayBeStored ? { warning: 'unremembered' } : {}
}

/** Undefined if it may be another program's, as `app-2.log` beside `app.log`. */
function logOf({ info: { name, key }, logs, entries, old, ...file }: Listed): string | undefined {
  const log = logName(name)
  if (logs.has(log)) return log
  if (logs.has(name))
    return !file.follows && file.files.some((one) => one.name === log) ? log : unpackedName(name)
  const pattern = patternOf(name)
  const rotated = entries.find((one) => one.name !== one.log && patternOf(one.name) === pattern)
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
function isMovedCopy({ info, head }: Listed, { entry }: Saved): boolean {
  if (entry.key !== info.key || entry.life !== null || entry.isEmptied) return false
  return (info.bornMs !== 0 || head.timeAt !== -1) && beginsWith(head.checksums, entry.head)
}

/** Without times, another run of the program may have written the same lines. Then a rotation must explain the copy. */
function isRotatedCopy({ info, head }: Listed, { entry, place, isThere }: Saved): boolean {
  const { name, bornMs, changedMs } = info
  if (place !== 'family' || !areAlike(entry.head, head.checksums)) return false
  const isItsArchive = isPacking(name, entry) && unpackedName(name) === entry.name
  const logs = [unpackedName(name), logName(name), familyOf(name)]
  if (!isItsArchive && (entry.log === name || !logs.includes(entry.log))) return false
  const isRotated = logName(name) === entry.log
  const isLong = sharedLines(head, entry) >= Math.max(UNMISTAKABLE_LINES, head.uniqueLines)
  if (sharesTime(head, entry) && (isRotated || isLong)) return true
  if (!isThere) return !entry.isCopied && (isPacking(name, entry) || entry.name === entry.log)
  const isYounger = Math.min(bornMs, changedMs) > entry.bornMs
  return isItsArchive || (isRotated && entry.name === entry.log && isYounger)
}

/** The family does not explain it, so the file must have all lines that are known of the original, and their time. */
function isOtherCopy({ info, head }: Listed, { entry, place, isThere }: Saved): boolean {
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

const sharedLines = (head: Head, entry: Entry): number =>
  Math.min(entry.head.length, head.checksums.length)

const sharesTime = ({ timeAt }: Head, { head }: Entry): boolean =>
  timeAt !== -1 && timeAt < head.length

const isPacking = (name: string, original: Entry): boolean =>
  unpackedName(name) !== name && unpackedName(original.name) === original.name
