// Writes files so that neither a reader nor a power cut ever finds half of one.

import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  chownSync,
  closeSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'

/** SMB, many FUSE drivers and the shared folders of virtual machines refuse to sync a directory. */
const CANNOT_SYNC = new Set<unknown>([
  ...['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'],
  ...['EPERM', 'EACCES', 'EISDIR', 'EBADF'],
])

/** The new file keeps the mode of the old one and, if this user may set it, its owner. */
export function replaceFile(file: string, text: string, newMode = 0o666): void {
  const directory = path.dirname(file)
  const next = path.join(directory, `.${path.basename(file)}.${randomBytes(8).toString('hex')}`)
  const old = statSync(file, { throwIfNoEntry: false })
  try {
    writeFileSync(next, text, { flag: 'wx', flush: true, mode: old?.mode ?? newMode })
    if (old !== undefined) {
      unless(CANNOT_OWN, () => chownSync(next, old.uid, old.gid))
      unless(CANNOT_OWN, () => chmodSync(next, old.mode))
    }
    renameSync(next, file)
  } finally {
    rmSync(next, { force: true })
  }
  syncDirectory(directory)
}

const CANNOT_OWN = new Set<unknown>(['EPERM', 'EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'])

/** Makes new names in the directory durable, where the file system can. */
export function syncDirectory(directory: string): void {
  unless(CANNOT_SYNC, () => {
    const descriptor = openSync(directory, 'r')
    try {
      fsyncSync(descriptor)
    } finally {
      closeSync(descriptor)
    }
  })
}

function unless(unsupported: ReadonlySet<unknown>, call: () => void): void {
  try {
    call()
  } catch (error) {
    if (!unsupported.has((error as NodeJS.ErrnoException).code)) throw error
  }
}
