// Gives a file that is no copy the id from which the ids of its lines are made.

import { hash } from 'node:crypto'
import { DEFAULT_TOPIC, type Destination } from '../lines/destination.ts'
import { LineIds } from '../lines/line.ts'
import { type Entry, entryOf } from './entry.ts'
import { FirstLine } from './first-lines.ts'
import type { Head } from './head.ts'
import { type FileInfo, filesIn } from './listing.ts'
import { type FirstLife, inodesByFirstLine, type Lives } from './lives.ts'
import { logName, unpackedName } from './names.ts'
import type { Registry } from './registry.ts'

/** Read once for each command. */
const INODES = new WeakMap<Destination, ReadonlyMap<string, FirstLife>>()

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

  const earlier = own || isKnown ? undefined : inodeOf(registry, info, head, log)
  const ended = registry.entries.filter(
    (one) => one.key === key && one.isEmptied && one.head[0] === head.checksums[0],
  )
  const { source, fileId } = registry.destination.options
  const isUnchecked =
    fileId === null && source !== '' && earlier === undefined && (!isKnown || lives.isUnchecked())
  const life = lives.begin(
    head.first.bytes,
    ended.map((one) => one.life),
    isUnchecked,
  )
  if (own?.life === life) return registry.save(own, seen)
  if (own !== undefined) registry.save(own, { isEmptied: true, name: own.log })
  const bareId = fileId ?? earlier?.inode ?? life
  const file = { destination: registry.destination, bareId, first: head.first }
  const remembered = fileId === null ? (earlier ?? lives).source : undefined
  const topic = await topicOf(registry, file, remembered ?? source)
  let inIds = ''
  if (remembered !== undefined) inIds = await sourceInTopic(file, topic, remembered)
  else if (fileId === null && source !== '') {
    const isOpen = earlier?.isUnchecked ?? isUnchecked
    if ((await hasBegun(file, topic, source)) || (isOpen && (await needsSource(file, topic))))
      inIds = source
    if (earlier === undefined) lives.noteChecked(inIds || undefined)
  }
  return registry.save(entryOf(info, head, { fileId: idOf(file, inIds), topic, life, log }))
}

interface NewFile {
  readonly destination: Destination
  /** Its id without a source. */
  readonly bareId: string
  readonly first: Head['first']
}

const idOf = ({ bareId }: NewFile, source: string): string =>
  source === '' ? bareId : `${bareId}@${source}`

/** Whether the cluster has the first line with this source in its id. A tombstone counts, too. */
async function hasBegun(file: NewFile, topic: string, source: string): Promise<boolean> {
  const { id, shipId } = new LineIds(idOf(file, source)).both(file.first)
  return (await file.destination.has(topic, id, shipId)) === true
}

/** The file of a pod stays in the default topic if it has begun there. */
async function topicOf({ topic }: Registry, file: NewFile, source: string): Promise<string> {
  if (file.destination.options.topic !== null || topic === DEFAULT_TOPIC) return topic
  for (const one of new Set(['', source]))
    if (await hasBegun(file, DEFAULT_TOPIC, one)) return DEFAULT_TOPIC
  return topic
}

/** The source was chosen for one topic. In another, this machine may have begun the file without it. */
async function sourceInTopic(file: NewFile, topic: string, remembered: string): Promise<string> {
  if (await hasBegun(file, topic, remembered)) return remembered
  const stored = await file.destination.sourceOf(topic, file.bareId, file.first)
  return stored === null || isOfOther(stored, remembered) ? remembered : ''
}

/** Machines that were made from one image give their files the same inode numbers. */
async function needsSource(
  { destination, bareId, first }: NewFile,
  topic: string,
): Promise<boolean> {
  const { source, isShip = false } = destination.options
  const stored = await destination.sourceOf(topic, bareId, first)
  // A clone may be asking at this moment. `publish` must keep the ids that its releases give a new file.
  if (stored === null) return isShip
  return isOfOther(stored, source)
}

/** A line without a source, or a forgotten one, may be this machine's, and must not be stored again. */
const isOfOther = (stored: string | undefined, source: string): boolean =>
  stored !== undefined && stored !== '' && stored !== source

/** Of a rotated file without an original. Release be81193 has kept only the first line for each inode. */
function inodeOf(
  registry: Registry,
  { name }: FileInfo,
  { first, timeAt, checksums }: Head,
  log: string,
): FirstLife | undefined {
  const isRotated = unpackedName(name) !== name || (logName(name) !== name && log !== name)
  if (name === registry.family || timeAt !== 0) return undefined
  if (new FirstLine(registry.topic, checksums[0]!).matches().length > 0) return undefined
  const inodes = INODES.get(registry.destination) ?? inodesByFirstLine()
  INODES.set(registry.destination, inodes)
  const life = inodes.get(hash('sha256', first.bytes).slice(0, 32))
  const isOfLog = filesIn(registry.directory, [registry.family])[0]?.key.startsWith(
    `${life?.inode}-`,
  )
  return isRotated || isOfLog ? life : undefined
}
