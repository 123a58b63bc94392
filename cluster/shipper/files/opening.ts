// Opens a log file, or says why it cannot be published. One such file holds up no other.

import fs from 'node:fs'
import { devNull } from 'node:os'
import path from 'node:path'
import { SekaliError } from '../../../client/errors.ts'
import { meaningOf } from '../../../client/sdk/call/failures.ts'
import { CommandError } from '../../commands/common/args.ts'
import { NO_TEXT } from '../../commands/input/encoding.ts'
import { explained, FileError, unreadableFile } from '../../commands/input/file.ts'
import type { Destination } from '../lines/destination.ts'
import type { SourceItem } from '../outgoing.ts'
import { type Head, headOf } from './head.ts'
import { LogFile } from './log-file.ts'
import type { Match } from './patterns.ts'
import { descriptorAdvice } from './state-files.ts'

/** Indexed by user id, these can have terabytes of zeros. */
const SPARSE_TABLES = ['lastlog', 'faillog', 'tallylog']
/** For connections, listings and state. A log whose state cannot be read may get other ids, and be stored twice. */
const SPARE_DESCRIPTORS = 16

export async function openLog(match: Match): Promise<{ file: LogFile; head: Head | null }> {
  const noText = (): Error => unreadableFile(match.path, NO_TEXT)
  if (!match.isNamed && SPARSE_TABLES.includes(path.basename(match.realPath))) throw noText()
  requireDescriptors(match)
  const file = new LogFile(match.realPath, match.path)
  try {
    const head = await headOf(file)
    if (head?.isBinary && !match.isNamed) throw noText()
    return { file, head }
  } catch (error) {
    file.close()
    throw error
  }
}

function requireDescriptors(match: Match): void {
  const spares: number[] = []
  try {
    while (spares.length < SPARE_DESCRIPTORS) spares.push(fs.openSync(devNull, 'r'))
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const advice = descriptorAdvice(code)
    if (advice) throw new FileError(match.path, `cannot be read (${code}). ${advice}`, code!)
  } finally {
    for (const spare of spares) fs.closeSync(spare)
  }
}

export const faultOf = (error: unknown): FileError['fault'] | undefined =>
  error instanceof FileError ? error.fault : (error as NodeJS.ErrnoException).code

/** The cluster has not responded within the deadline. A refusal, such as that of a missing right, is no outage. */
export const isOutage = (error: unknown): boolean =>
  error instanceof SekaliError && meaningOf(error) === 'outage'

/** Throws if this is the only file of the command, unless the fault `mayPass`. A file that was merely found is no error if it is binary or not `isWanted`. */
export function refusalOf(
  error: unknown,
  { path: place, isNamed }: Match,
  destination: Destination,
  { mayPass, isWanted }: { readonly mayPass: boolean; readonly isWanted: boolean },
): SourceItem[] {
  const cause =
    error instanceof SekaliError
      ? new CommandError(`${error.code}: ${error.message}`)
      : explained(error, place)
  const isForAll = error instanceof SekaliError && error.code === 'unauthenticated'
  if (isForAll || !(cause instanceof CommandError) || (isNamed && !destination.hasMany && !mayPass))
    throw cause
  const reason = cause instanceof FileError ? cause.reason : cause.message
  if (isNamed || (isWanted && faultOf(cause) !== 'binary'))
    return [{ type: 'bad', place, reason, isFile: true }]
  destination.options.tell(`${place} ${reason}, and is skipped`)
  return []
}
