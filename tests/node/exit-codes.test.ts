// How a node ends tells its supervisor whether starting it again can help.

import { expect, test } from 'vitest'
import { adviceFor, EXIT, exitCodeOf } from '../../node/exit-codes.ts'
import { StoreLockedError, UnreadableRecordsError } from '../../node/leveldb/store-errors.ts'
import { UnknownVersionError } from '../../node/machine/formats/entry.ts'
import { InvariantError } from '../../raft/core/invariant.ts'
import { FoundedAnewError } from '../../raft/core/sole-voter.ts'
import { LastCopyError, LogDamageError } from '../../raft/ports.ts'

const systemError = (code: string) => Object.assign(new Error(code), { code })

test.each([
  [new LogDamageError('x'), EXIT.damagedLog],
  [new FoundedAnewError('n1', 'n2'), EXIT.foreignDirectory],
  [new StoreLockedError('x'), EXIT.directoryInUse],
  [new UnknownVersionError('x'), EXIT.newerFormat],
  [new UnreadableRecordsError('x'), EXIT.unreadableRecords],
  [systemError('EADDRINUSE'), EXIT.addressInUse],
  [new Error('cannot listen', { cause: systemError('EADDRINUSE') }), EXIT.addressInUse],
  [systemError('EADDRNOTAVAIL'), EXIT.addressMissing],
  [new LastCopyError(systemError('EIO')), EXIT.lastCopyDamaged],
  [systemError('EROFS'), EXIT.directoryUnusable],
  [systemError('ENOSPC'), EXIT.diskFull],
  [new Error('IO error: 000003.log: No space left on device'), EXIT.diskFull],
  // The same refusals as musl says them, for example in a container with Alpine.
  [new Error('IO error: 000003.log: Quota exceeded'), EXIT.diskFull],
  [new Error('IO error: 000003.log: No file descriptors available'), EXIT.directoryUnusable],
  [new Error('IO error: 000003.log: Out of memory'), EXIT.directoryUnusable],
  [
    new Error('open', { cause: new Error('IO error: LOCK: Permission denied') }),
    EXIT.directoryUnusable,
  ],
  [new InvariantError('x'), EXIT.bug],
  ['not even an error', EXIT.bug],
])('%s ends with %i', (error, code) => {
  expect(exitCodeOf(error)).toBe(code)
})

test.each([
  [systemError('EMFILE'), 'LimitNOFILE'],
  [new Error('cannot append', { cause: systemError('EMFILE') }), 'LimitNOFILE'],
  [new Error('IO error: 000003.log: Too many open files'), 'LimitNOFILE'],
  [new Error('IO error: 000003.log: No file descriptors available'), 'LimitNOFILE'],
  [systemError('ENFILE'), 'fs.file-max'],
  [new Error('IO error: 000003.log: Too many open files in system'), 'fs.file-max'],
  [systemError('EACCES'), 'DATA_DIR'],
])('the advice for %s names %s', (error, remedy) => {
  expect(adviceFor(error).match(/LimitNOFILE|fs.file-max|DATA_DIR/g)).toEqual([remedy])
})
