// Gets the verdict of decide.ts for one file of a family, and enters it in the registry.

import path from 'node:path'
import { CommandError } from '../../commands/common/args.ts'
import { decide, decideUnopened, type Verdict } from './decide.ts'
import type { Family } from './family.ts'
import { enter } from './file-ids.ts'
import type { Head } from './head.ts'
import type { FileInfo } from './listing.ts'
import { Lives } from './lives.ts'
import type { LogFile } from './log-file.ts'
import { logName, unpackedName } from './names.ts'
import { observe } from './observe.ts'
import { openLog } from './opening.ts'
import { Shipment } from './shipment.ts'
import { OF_HISTORY } from './warnings.ts'

export interface Judged {
  /** The caller passes its warning on. */
  readonly verdict: Verdict
  /** Of a file that is to be read. The caller closes it. */
  readonly shipment?: Shipment
}

/** Throws if the file cannot be read. */
export async function judge(family: Family, info: FileInfo): Promise<Judged> {
  const listed = family.factsOf(info)
  const unopened = decideUnopened(listed)
  const judged = unopened ? { verdict: unopened } : await open(family, info)
  const { action } = judged.verdict
  if (listed.isOld && (action === 'old' || action === 'history')) noteHistory(family, info)
  return judged
}

async function open(family: Family, { name, key }: FileInfo): Promise<Judged> {
  const { destination, mode } = family.options
  const match = family.matchOf(name)
  if (mode === 'follow') family.registry.load()
  const { file, head } = await openLog(match)
  let judged: Judged | undefined
  try {
    if (mode === 'follow' && file.isPacked && match.isNamed && !destination.hasMany)
      throw new CommandError(`${file.name} is compressed, so it cannot be followed`)
    if (file.info.key !== key) return { verdict: { action: 'later' } }
    if (head === null) family.registry.own(file.info, head)
    else judged = await judgeLines(family, file, head)
    return judged ?? { verdict: { action: 'empty' } }
  } finally {
    if (judged?.shipment === undefined) file.close()
  }
}

async function judgeLines(family: Family, file: LogFile, head: Head): Promise<Judged> {
  const { registry, losses, options } = family
  const { info } = file
  const lives = new Lives(file, options)
  const isComplete = file.isPacked || options.complete
  const observed = await observe(
    { ...family.factsOf(info), head, isComplete },
    registry,
    lives,
    options.mode === 'matched',
  )
  const verdict = decide(observed)

  if (observed.own) family.judged.set(observed.own.entry, options.destination.history)
  if (verdict.action === 'unbegun') losses.unread.set(info.key, { ...info, isHalf: true })
  else if (losses.unread.get(info.key)?.isHalf) losses.unread.delete(info.key)
  if (!('log' in verdict)) return { verdict }
  const entry = await enter(registry, observed, verdict, lives)
  if (verdict.action === 'history') {
    registry.save(entry, { status: 'skipped', version: info.version })
    return { verdict }
  }

  // Once its event is sent again, the checkpoint would vouch for earlier ones that have failed.
  const checkpoint = verdict.warning === 'lacking' ? undefined : entry.checkpoint
  if (entry.status !== 'followed' || checkpoint !== entry.checkpoint)
    registry.save(entry, { status: 'followed', checkpoint })
  losses.closed.delete(entry)
  const beside = path.join(family.matchOf(info.name).path, '..', entry.log)
  const shipment = new Shipment({
    ...{ file, entry, lives, registry },
    logPath: family.matches.get(entry.log)?.path ?? beside,
    follows: options.mode === 'follow',
    resumes: verdict.from === checkpoint,
  })
  return { verdict, shipment }
}

/** Single runs say it only the first time, because cron mails whatever they print. */
function noteHistory(family: Family, { name }: FileInfo): void {
  const { mode, destination } = family.options
  const isRotated = family.matches.has(logName(name)) || unpackedName(name) !== name
  const isNews = () => mode === 'follow' || family.entries.every(({ checkpoint }) => !checkpoint)
  if (isRotated && isNews()) destination.options.tell(OF_HISTORY)
}
