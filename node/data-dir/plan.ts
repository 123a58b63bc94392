// Decides what a start does with DATA_DIR. It is pure.
//
// The first rule that has steps is carried out, and then the start looks again. So a start after a crash
// takes the same way as one that goes on. Keeps: no step deletes a last copy or an unknown entry.

import { join } from 'node:path'
import { parseSegmentName } from '../../raft/log/segment.ts'
import { discardStore, dropSuperseded, giveUpStore } from './copies.ts'
import { ENTRY, IN_STORE } from './entries.ts'
import type { Found, Listing } from './look.ts'
import { copyForRescue } from './rescue-copy.ts'
import { type Plan, type Purpose, removalOf, type Serve, type Step } from './steps.ts'

const { log, store, repairing, repaired, restoring, restoreFailed, converting, converted } = ENTRY

const RULES: Record<Purpose['type'], readonly ((found: Found) => Step[])[]> = {
  serve: [
    ...[keepTrace, dropLeftovers, finishRepair, finishUpgrade, beginUpgrade],
    ...[dropUnfinishedRestore, dropUnused],
  ],
  repair: [dropLeftovers, finishRepair, finishUpgrade, beginUpgrade],
  rescue: [dropLeftovers, finishRepair],
  fillCopy: [finishUpgrade, beginUpgrade],
}

export function plan(found: Found, purpose: Purpose): Plan {
  refuseDanglingLinks(found)
  for (const rule of RULES[purpose.type]) {
    const steps = rule(found)
    if (steps.length > 0) return { steps, next: purpose }
  }
  switch (purpose.type) {
    case 'serve':
      return { steps: [...markIfEmpty(found), ...restoreIfEmpty(found, purpose)] }
    case 'repair':
      return { steps: repair(found, purpose.damage) }
    case 'rescue':
      return copyForRescue(found, purpose)
    case 'fillCopy':
      return { steps: purpose.job === null ? markIfEmpty(found) : [['run', purpose.job]] }
  }
}

/** The data may be whole on a volume that is not mounted, so they are not lost. The cause gives the exit code. */
export function refuseDanglingLinks({ path, danglingLinks }: Listing): void {
  const link = danglingLinks.find(({ name }) => name === log || name === store)
  if (link === undefined) return
  throw new Error(
    `${join(path, link.name)} is a link that leads nowhere. Mount its volume, or delete the link if that is lost`,
    { cause: link.cause },
  )
}

/** A node deletes these entries by itself, and its next start would take the directory for a new one. */
function keepTrace({ names, log }: Found): Step[] {
  const isDoomed = [ENTRY.rescueCopy, repairing, ENTRY.discarded].some((one) => names.includes(one))
  const isDue = isDoomed && log.length === 0 && !names.includes(ENTRY.hadData)
  return isDue ? [['write', ENTRY.hadData, '']] : []
}

/** No purge would reach the events in them. */
function dropLeftovers({ names }: Found): Step[] {
  return removalOf(names, ENTRY.rescueCopy, repairing)
}

function repair({ names, path }: Found, damage: string): Step[] {
  const hint = `delete ${join(path, ENTRY.damaged)}, which no erasure reaches`
  const givingUp = giveUpStore(names)
  const after = [...names, ...givingUp.flatMap((step) => (step[0] === 'rename' ? step[2] : []))]
  return [
    ['run', { type: 'repair', damage }],
    ['rename', repairing, repaired],
    ...givingUp,
    ['rename', repaired, store],
    ...dropSuperseded(after),
    ['warn', 'the store was repaired from its events, and nothing is lost', { damage, hint }],
  ]
}

/** While the old store is in its place, it may have gone on, so it is the one that counts. */
function finishRepair({ names }: Found): Step[] {
  if (!names.includes(repaired)) return []
  return [['rename', repaired, names.includes(store) ? repairing : store]]
}

function beginUpgrade({ names, isOfFirstRelease }: Found): Step[] {
  if (!isOfFirstRelease) return []
  return [
    ...removalOf(names, converting),
    ['run', { type: 'convert' }],
    ['rename', converting, converted],
  ]
}

function finishUpgrade(found: Found): Step[] {
  if (!found.names.includes(converted)) return []
  const steps: Step[] = [['mkdir', ENTRY.firstRelease]]
  for (const part of [log, store].filter((name) => found.converted.includes(name))) {
    if (found.names.includes(part)) steps.push(['rename', part, join(ENTRY.firstRelease, part)])
    steps.push(['rename', join(converted, part), part])
  }
  const oldData = join(found.path, ENTRY.firstRelease)
  return [
    ...steps,
    ['remove', converted],
    ['info', 'the data of the first release are converted', { oldData }],
  ]
}

/** An operator may have put other data beside the mark: a log with another id, or a store that was in use. */
function dropUnfinishedRestore(found: Found): Step[] {
  if (!found.names.includes(restoring)) return []
  const isOther = (name: string): boolean =>
    (parseSegmentName(name)?.store ?? found.restoreId) !== found.restoreId
  if (found.log.some(isOther) || found.store.includes(IN_STORE.scrubbed))
    return [['remove', restoring]]
  return removalOf(found.names, store, log)
}

/** A node that has only waited to be founded has a log and a store, which must not stop a restore. */
function dropUnused({ names, isUnused }: Found): Step[] {
  if (!isUnused) return []
  if (names.includes(store)) return discardStore(names)
  const { discarded } = ENTRY
  return [...removalOf(names, discarded), ['rename', log, discarded], ['remove', discarded]]
}

function markIfEmpty(found: Found): Step[] {
  return found.log.length === 0 ? [['write', ENTRY.catchingUp, '']] : []
}

/** A restore writes only the log and the store, so no other entry is in its way. */
function restoreIfEmpty({ names, restoreId }: Found, purpose: Serve): Step[] {
  const from = purpose.restoreFrom
  const giveUp: Step = ['rename', restoring, restoreFailed]
  if (from === null) return names.includes(restoring) ? [giveUp] : []
  const data = [log, store].filter((name) => names.includes(name))
  if (data.length > 0)
    return [['info', 'RESTORE_FROM is not used: DATA_DIR has data', { found: data.join(', ') }]]
  // The other nodes remember the store id from the first connection on. So it must stay the same.
  const storeId = restoreId || purpose.storeId
  const steps: Step[] = [['run', { type: 'openBackup', from }]]
  if (names.includes(restoreFailed)) steps.push(['rename', restoreFailed, restoring])
  if (restoreId === '') steps.push(['write', restoring, storeId])
  const onFailure: Step[] = [['remove', store], ['remove', log], giveUp]
  return [...steps, ['run', { type: 'restore', storeId }, onFailure], ['remove', restoring]]
}
