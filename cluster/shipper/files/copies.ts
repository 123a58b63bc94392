// Recognises a copy, compressed or not, by its first lines. It takes the id of its original.
//
// A wrong match can cost only equal first lines, but a missed one doubles the whole file. `home` is the
// registry of the file in question; its original may be in another one.

import path from 'node:path'
import { type Entry, entryOf } from './entry.ts'
import { FirstLine } from './first-lines.ts'
import { beginsWith, type Head } from './head.ts'
import { type FileInfo, filesIn } from './listing.ts'
import { isNamedAfter, logName, unpackedName } from './names.ts'
import { Registry } from './registry.ts'

export interface Original {
  readonly entry: Entry
  readonly registry: Registry
  /** Its own file still has the lines, so the copy may be only half written. */
  readonly isThere: boolean
}

/** Workers that start in the same second may write a few equal lines. */
const UNMISTAKABLE_LINES = 20

/** Of a file without an entry. */
export async function originalOf(
  home: Registry,
  file: FileInfo,
  head: Head,
): Promise<Original | undefined> {
  const moved = await beforeMove(home, file, head)
  if (moved !== undefined) return moved
  const { name } = file
  const logs = [unpackedName(name), logName(name), home.family].filter((log) => log !== name)
  const shared = (entry: Entry): number => Math.min(entry.head.length, head.checksums.length)
  const alike = home.entries
    .filter(
      (entry) =>
        logs.includes(entry.log) || (entry.name !== name && entry.name === unpackedName(name)),
    )
    .filter((entry) => areAlike(entry.head, head.checksums))
    .sort(
      (a, b) =>
        shared(b) - shared(a) ||
        Number(!!a.isCopied) - Number(!!b.isCopied) ||
        a.createdMs - b.createdMs,
    )
  for (const entry of alike) {
    const original = { entry, registry: home, isThere: (await home.find(entry)) !== undefined }
    if (isCopy(file, head, shared(entry), original)) return original
  }
  return head.timeAt === -1 ? undefined : originalElsewhere(home, file, head)
}

/** The entry that this very file has as a copy in another family. Any other file keeps its id through lives.ts. */
async function beforeMove(
  home: Registry,
  { key, bornMs }: FileInfo,
  { checksums, timeAt }: Head,
): Promise<Original | undefined> {
  // A new file with the same banner may have got this inode number.
  if (bornMs === 0 && timeAt === -1) return undefined
  // Thousands of families can share a banner. The copies of release 856617d are indexed only by their first line.
  const index = new FirstLine(home.topic, checksums[0]!, timeAt === -1 ? key : undefined)
  const isIt = (entry: Entry): boolean =>
    entry.key === key &&
    entry.life === null &&
    !entry.isEmptied &&
    beginsWith(checksums, entry.head)
  for (const match of index.matches()) {
    const registry = Registry.of(match, home.destination)
    const entry = registry.entries.find(isIt)
    if (entry) return { entry, registry, isThere: (await registry.find(entry)) !== undefined }
  }
  return undefined
}

/** The family does not explain it, so the file must have all lines that are known of the original, and their time. */
async function originalElsewhere(
  home: Registry,
  { key, name }: FileInfo,
  head: Head,
): Promise<Original | undefined> {
  for (const match of new FirstLine(home.topic, head.checksums[0]!).matches()) {
    const registry = Registry.of(match, home.destination)
    const isBelow = (home.directory + path.sep).startsWith(registry.directory + path.sep)
    for (const entry of registry.entries) {
      const { length } = entry.head
      if (entry.key === key || length <= head.timeAt || !beginsWith(head.checksums, entry.head))
        continue
      const isUnique = length >= head.uniqueLines
      const isLong = isUnique && length >= UNMISTAKABLE_LINES
      const isRotated = name !== entry.name && isNamedAfter(name, entry.log)
      const isKin = isRotated && (isBelow || (isLong && entry.name === entry.log))
      if (!(isUnique ? isLong || isBelow || isRotated : isKin && name !== entry.log)) continue
      const isThere = (await registry.find(entry)) !== undefined
      const isBeside = isKin && isUnique && (isPacking(name, entry) || length >= UNMISTAKABLE_LINES)
      if (isThere ? isBeside : !entry.isCopied) return { entry, registry, isThere }
    }
  }
  return undefined
}

/** Whether its log begins alike at this moment. Then it may be a copy of a life that has no entry yet. */
export async function isLikeItsLog(
  home: Registry,
  { name }: FileInfo,
  { checksums }: Head,
): Promise<boolean> {
  for (const log of filesIn(home.directory, new Set([logName(name), home.family]))) {
    const head = log.name === name ? null : await home.look(log.name)
    if (head !== null && areAlike(head.checksums, checksums)) return true
  }
  return false
}

/** Whether another family has taken over this file, which may be compressed by now. */
export function hasMoved(home: Registry, gone: Entry): boolean {
  const { key, fileId, head, createdMs } = gone
  return new FirstLine(home.topic, head[0]!)
    .matches()
    .map((match) => Registry.of(match, home.destination))
    .flatMap((registry) => (registry === home ? [] : registry.entries))
    .filter(
      (entry) =>
        entry.fileId === fileId && entry.head[0] === head[0] && entry.createdMs >= createdMs,
    )
    .some((entry) => entry.key === key || covers(entry, gone))
}

/** False for a copy that its original has outgrown. */
export const covers = (copy: Entry, { head, checkpoint }: Entry): boolean =>
  copy.head.length >= head.length && (copy.checkpoint?.readTo ?? 0) >= (checkpoint?.readTo ?? 0)

export function addCopy(
  home: Registry,
  info: FileInfo,
  head: Head,
  { entry: original, registry, isThere }: Original,
  ownLog?: string,
): Entry {
  const { fileId, topic, joinedTo, checkpoint } = original
  const log = registry === home ? original.log : (ownLog ?? info.name)
  const copy = home.save(entryOf(info, head, { fileId, topic, log, life: null }), {
    joinedTo,
    checkpoint,
  })
  // The copy shows how the original went on, so no later file with the same banner is taken for it.
  if (!isThere && copy.head.length > original.head.length) original.head = [...copy.head]
  registry.save(original, { isCopied: true })
  return copy
}

const areAlike = (one: readonly number[], other: readonly number[]): boolean =>
  beginsWith(one, other) || beginsWith(other, one)

const isPacking = (name: string, original: Entry): boolean =>
  unpackedName(name) !== name && unpackedName(original.name) === original.name

/** Without times, another run of the program may have written the same lines. Then a rotation must explain the copy. */
function isCopy(
  file: FileInfo,
  head: Head,
  sharedLines: number,
  { entry, isThere }: Original,
): boolean {
  const isRotated = logName(file.name) === entry.log
  const sharesTime = head.timeAt !== -1 && head.timeAt < sharedLines
  if (sharesTime && (isRotated || sharedLines >= Math.max(UNMISTAKABLE_LINES, head.uniqueLines)))
    return true
  if (!isThere) return !entry.isCopied && (isPacking(file.name, entry) || entry.name === entry.log)
  if (isPacking(file.name, entry) && unpackedName(file.name) === entry.name) return true
  return (
    isRotated &&
    entry.name === entry.log &&
    file.bornMs > entry.bornMs &&
    file.changedMs > entry.bornMs
  )
}
