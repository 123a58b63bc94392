// The exit codes of a node. If the code is below 64, somebody must solve the problem before the
// next start. If it is 64 or higher, a restart may help.

import { BrokenBackupError } from '../client/contract/files/backup.ts'
import { InvariantError } from '../raft/core/invariant.ts'
import { FoundedAnewError, OutdatedCopyError } from '../raft/core/sole-voter.ts'
import { ForeignDirectoryError, NewerFormatError } from '../raft/log/errors.ts'
import { LastCopyError, LogDamageError } from '../raft/ports.ts'
import { ConfigError } from './config/config.ts'
import { RemovedError } from './data-dir/removed-error.ts'
import {
  isDiskFull,
  isRefusalOfTheSystem,
  StoreFormatError,
  StoreLockedError,
  StoreUnusableError,
  UnreadableRecordsError,
} from './leveldb/store-errors.ts'
import { UnknownVersionError } from './machine/formats/entry.ts'
import { descriptorAdvice } from './util/descriptors.ts'

export const EXIT = {
  ok: 0,
  configuration: 2,
  damagedLog: 3,
  foreignDirectory: 4,
  directoryInUse: 5,
  newerFormat: 6,
  directoryUnusable: 7,
  addressInUse: 8,
  unreadableRecords: 9,
  lastCopyDamaged: 10,
  addressMissing: 69,
  bug: 70,
  diskFull: 75,
} as const

/** What to do after the message of a node that did not start. Other messages say it themselves. */
const ADVICE: Readonly<Record<number, string>> = {
  [EXIT.directoryInUse]: 'Stop that process, or set DATA_DIR to another folder.',
  [EXIT.directoryUnusable]:
    'DATA_DIR must be a folder that this user may write to, on a disk with free space.',
  [EXIT.addressInUse]: 'Stop the other program, or choose another port.',
  [EXIT.lastCopyDamaged]:
    'Its files were left as they are. Keep them, and restore a backup into an empty DATA_DIR (RESTORE_FROM). First start it with RESCUE=on, with RESCUE_FROM set to the newest backup if you have one, and save what can be read with `sekali backup --local`.',
  [EXIT.diskFull]:
    'Free some space on the disk of DATA_DIR. The next start then recovers by itself.',
  [EXIT.addressMissing]:
    'This machine does not have that address now: check HOST, PEER_HOST, OPS_HOST and HOOKS_HOST, or start again when the network is up.',
}

export function adviceFor(error: unknown): string {
  const advice = descriptorAdvice(error) ?? ADVICE[exitCodeOf(error)]
  return advice === undefined ? '' : `. ${advice}`
}

const UNUSABLE = new Set(['EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'EMFILE'])

export function exitCodeOf(error: unknown): number {
  if (error instanceof ConfigError) return EXIT.configuration
  if (error instanceof RemovedError) return EXIT.foreignDirectory
  if (error instanceof LogDamageError) return EXIT.damagedLog
  if (error instanceof LastCopyError) return EXIT.lastCopyDamaged
  if (error instanceof BrokenBackupError) return EXIT.damagedLog
  if (error instanceof ForeignDirectoryError) return EXIT.foreignDirectory
  if (error instanceof FoundedAnewError || error instanceof OutdatedCopyError)
    return EXIT.foreignDirectory
  if (error instanceof StoreLockedError) return EXIT.directoryInUse
  if (error instanceof NewerFormatError || error instanceof UnknownVersionError)
    return EXIT.newerFormat
  if (error instanceof StoreFormatError) return EXIT.newerFormat
  if (error instanceof UnreadableRecordsError) return EXIT.unreadableRecords
  if (isDiskFull(error)) return EXIT.diskFull
  if (error instanceof StoreUnusableError || isRefusalOfTheSystem(error))
    return EXIT.directoryUnusable
  if (error instanceof InvariantError) return EXIT.bug
  const code = systemCodeOf(error)
  if (code === 'EADDRINUSE') return EXIT.addressInUse
  if (code === 'EADDRNOTAVAIL') return EXIT.addressMissing
  if (code !== null && UNUSABLE.has(code)) return EXIT.directoryUnusable
  return EXIT.bug
}

function systemCodeOf(error: unknown): string | null {
  if (!(error instanceof Error)) return null
  const { code, cause } = error as NodeJS.ErrnoException
  return typeof code === 'string' && code.startsWith('E') ? code : systemCodeOf(cause)
}
