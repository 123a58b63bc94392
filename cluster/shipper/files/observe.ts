// Gathers what decide.ts needs to know from the state directory, from other files and from the cluster.

import type { Destination } from '../lines/destination.ts'
import { LineIds } from '../lines/line.ts'
import { KINSHIPS, type Observed, type Opened, type Saved, type Standing } from './decide.ts'
import { areAlike, beginsWith, type Entry, SCOPE } from './entry.ts'
import { firstLifeOf, type Lives } from './lives.ts'
import { hasSuffix, isNamedAfter, logName } from './names.ts'
import type { Registry } from './registry.ts'

/** Of those that share a banner, so many are asked for a file. Its id does not depend on their answer. */
const FAMILIES_ASKED = 20

/** `isImport`: all of the file is sent, whatever earlier runs have stored. */
export async function observe(
  file: Opened,
  home: Registry,
  lives: Lives,
  isImport: boolean,
): Promise<Observed> {
  const { info, head } = file
  const { destination, topic, family } = home
  if (destination.options.state === 'unused') return { ...file, isKnown: true, relatives: [] }
  const verified = async (saved: Saved): Promise<Saved> => ({
    ...saved,
    standing: isImport ? 'unknown' : await standingOf(saved.entry, file, destination),
  })
  const entry = home.own(info, head)
  const life = lives.look()
  if (entry || life?.isKnown) {
    const own: Saved | undefined = entry
      ? { entry, registry: home, place: 'family', isThere: true }
      : beforeMove(file, home)
    const isRewritten =
      entry?.life === null
        ? isRewrittenCopy(entry, file)
        : life?.isRewritten && !home.wasEmptied(info)
    const known = { isKnown: true, isRewritten, relatives: [] }
    return { ...file, ...known, own: own && (await verified(own)) }
  }

  // Thousands of families can share a banner, so without a time only a moved copy is looked for.
  const others = home.sharing(head.checksums[0]!, head.timeAt === -1 ? info.key : undefined)
  const relatives: Saved[] = []
  for (const registry of new Set([home, ...others])) {
    const isBelow = `${home.directory}/`.startsWith(`${registry.directory}/`)
    const place = registry === home ? 'family' : isBelow ? 'below' : 'elsewhere'
    for (const entry of registry.entries) {
      const saved = (isThere: boolean): Saved => ({ entry, registry, place, isThere })
      // An open file may have been emptied unnoticed before it was renamed. Then `find` corrects the entry's name.
      const mayBeStale =
        registry === home && entry.status === 'followed' && entry.name !== entry.log
      const matters = () =>
        (mayBeStale && areAlike(entry.head, head.checksums)) ||
        KINSHIPS.some((is) => is(file, saved(true)) || is(file, saved(false)))
      if (entry.head[0] === head.checksums[0] && matters())
        relatives.push(await verified(saved(await registry.find(entry))))
    }
  }
  let isLikeItsLog = false
  for (const { name } of file.follows ? file.files : []) {
    const isItsLog = name !== info.name && (name === family || name === logName(info.name))
    const log = isItsLog ? await home.look(name) : null
    isLikeItsLog ||= log !== null && areAlike(log.checksums, head.checksums)
  }
  const mayBeCopy = info.name !== family
  const isOrphan = mayBeCopy && head.timeAt === 0 && others.length === 0
  const earlier = isOrphan ? firstLifeOf(head.first.bytes, destination) : undefined
  const hadEvents =
    !isImport && (destination.hasMany || mayBeCopy) && (await destination.hadEvents(topic))
  const likeness = { isLikeItsLog, isLikeOtherLog: isLikeOtherLog(file, home) }
  return { ...file, ...likeness, isKnown: false, relatives, earlier, hadEvents }
}

function isLikeOtherLog({ info: { name }, head }: Opened, home: Registry): boolean {
  if (!hasSuffix(name)) return false
  // Otherwise it may only have dots in its name, as `www.example.com.log`.
  const isRotated = logName(name) !== name
  const registries = home.sharing(head.checksums[0]!, undefined, FAMILIES_ASKED)
  // The memory of an inode outlasts its entry, but has only the first line.
  if (registries.length === 0)
    return isRotated && firstLifeOf(head.first.bytes, home.destination) !== undefined
  return registries
    .flatMap((registry) => (registry === home ? [] : registry.entries))
    .filter((entry) => isRotated || isNamedAfter(name, entry.log))
    .some((entry) => beginsWith(head.checksums, entry.head))
}

const isRewrittenCopy = ({ status, version }: Entry, { info }: Opened): boolean =>
  status === 'finished' && version !== info.version && version!.startsWith(`${info.size}-`)

function beforeMove({ info, head }: Opened, home: Registry): Saved | undefined {
  for (const registry of home.sharing(head.checksums[0]!, undefined, FAMILIES_ASKED)) {
    const entry = registry.own(info, head)
    if (entry) return { entry, registry, place: 'elsewhere', isThere: true }
  }
  return undefined
}

/** Invariant: no checkpoint spans a restore. So a cluster that has its last event has had all earlier ones. */
async function standingOf(
  { checkpoint, topic, fileId, finishedFor, status }: Entry,
  { head, follows }: Opened,
  destination: Destination,
): Promise<Standing> {
  const { nodesHash, history } = destination
  const unknown = (finishedFor ?? nodesHash) === nodesHash ? 'unknown' : 'elsewhere'
  const { id, shipId } = new LineIds(fileId).both(head.first)
  const hasLostStart = async (): Promise<boolean> =>
    (await destination.has(topic, id, shipId)) === false &&
    (await destination.forgottenTo(topic)) > 0
  if (checkpoint === undefined)
    return status === 'published' && (await hasLostStart()) ? 'doubtful' : unknown
  const resumes = follows && checkpoint.scope === SCOPE
  if (resumes && destination.trusted.get(checkpoint) === history) return 'stored'
  const { storedId, position, nodes, readTo } = checkpoint
  const has = await destination.has(topic, storedId)
  if (has === undefined) return unknown
  if (!has && position === undefined) {
    if (!(await hasLostStart())) return 'lacking'
    checkpoint.storedTo ??= { id: '', offset: readTo }
    return 'doubtful'
  }
  // A restore reuses positions. But if it has lost the event, retention has since forgotten younger ones.
  if (!has && (nodes !== nodesHash || (await destination.forgottenTo(topic)) < position!))
    return 'lacking'
  destination.trusted.set(checkpoint, destination.history)
  return !has || (!resumes && (await destination.forgottenTo(topic)) > 0) ? 'expiring' : 'stored'
}
