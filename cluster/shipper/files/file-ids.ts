// Gives a file that is no copy the id from which the ids of its lines are made.

import { hash } from 'node:crypto'
import { DEFAULT_TOPIC, type Destination } from '../lines/destination.ts'
import { LineIds } from '../lines/line.ts'
import { type Entry, entryOf } from './entry.ts'
import { FirstLine } from './first-lines.ts'
import type { Head } from './head.ts'
import { type FileInfo, filesIn } from './listing.ts'
import { inodesByFirstLine, type Lives } from './lives.ts'
import { logName, unpackedName } from './names.ts'
import type { Registry } from './registry.ts'

/** Read once for each command. */
const INODES = new WeakMap<Destination, ReadonlyMap<string, string>>()

/** `log`: the name under which it was written. */
export async function enter(
  registry: Registry,
  info: FileInfo,
  head: Head,
  lives: Lives,
  log: string,
): Promise<Entry> {
  const { key, name } = info
  const own = registry.own(info, head)
  const isKnown = lives.isKnown()
  const seen = { name, head: [...head.checksums] }
  // The number of a device, by which lives are kept, may change at a reboot.
  if (own !== undefined && (own.life === null || !lives.hasMemory()))
    return registry.save(own, seen)

  const inode = own || isKnown ? undefined : inodeOf(registry, info, head, log)
  const ended = registry.entries.filter(
    (one) => one.key === key && one.isEmptied && one.head[0] === head.checksums[0],
  )
  const { source, fileId } = registry.destination.options
  const isUnchecked =
    fileId === null && source !== '' && inode === undefined && (!isKnown || lives.isUnchecked())
  const life = lives.begin(
    head.first.bytes,
    ended.map((one) => one.life),
    isUnchecked,
  )
  if (own?.life === life) return registry.save(own, seen)
  if (own !== undefined) registry.save(own, { isEmptied: true, name: own.log })
  const { destination } = registry
  const bareId = fileId ?? inode ?? life
  const topic = await topicOf(registry, bareId, head)
  const lookUp = { destination, topic, bareId, first: head.first }
  if (isUnchecked) lives.noteChecked((await takesSource(lookUp)) ? source : undefined)
  let suffix = fileId === null ? lives.source : undefined
  if (inode !== undefined && source !== '' && (await hasSource(lookUp))) suffix = source
  const ids = { topic, fileId: suffix === undefined ? bareId : `${bareId}@${suffix}` }
  return registry.save(entryOf(info, head, { ...ids, life, log }))
}

/** The file of a pod stays in the default topic if it has begun there. */
async function topicOf(registry: Registry, fileId: string, { first }: Head): Promise<string> {
  const { destination, topic } = registry
  if (destination.options.topic !== null || topic === DEFAULT_TOPIC) return topic
  const { id, shipId } = new LineIds(fileId).both(first)
  return (await destination.has(DEFAULT_TOPIC, id, shipId)) ? DEFAULT_TOPIC : topic
}

interface LookUp {
  readonly destination: Destination
  readonly topic: string
  readonly bareId: string
  readonly first: Head['first']
}

/** Whether the file has begun with this command's source in its ids. A tombstone proves that, too. */
async function hasSource({ destination, topic, bareId, first }: LookUp): Promise<boolean> {
  const { id, shipId } = new LineIds(`${bareId}@${destination.options.source}`).both(first)
  return (await destination.has(topic, id, shipId)) === true
}

/**
 * Machines that were made from one image give their files the same inode numbers, so the ids contain the source.
 * The exception is a file that this machine may have begun without it: with an older release, or with no source.
 */
async function takesSource(lookUp: LookUp): Promise<boolean> {
  if (await hasSource(lookUp)) return true
  const { destination, topic, bareId, first } = lookUp
  const stored = await destination.sourceOf(topic, bareId, first)
  return stored !== undefined && stored !== '' && stored !== destination.options.source
}

/** Of a rotated file without an original. Release be81193 has kept only the first line for each inode. */
function inodeOf(
  registry: Registry,
  { name }: FileInfo,
  { first, timeAt, checksums }: Head,
  log: string,
): string | undefined {
  const isRotated = unpackedName(name) !== name || (logName(name) !== name && log !== name)
  if (name === registry.family || timeAt !== 0) return undefined
  if (new FirstLine(registry.topic, checksums[0]!).matches().length > 0) return undefined
  const inodes = INODES.get(registry.destination) ?? inodesByFirstLine()
  INODES.set(registry.destination, inodes)
  const inode = inodes.get(hash('sha256', first.bytes).slice(0, 32))
  const isOfLog = filesIn(registry.directory, [registry.family])[0]?.key.startsWith(`${inode}-`)
  return isRotated || isOfLog ? inode : undefined
}
