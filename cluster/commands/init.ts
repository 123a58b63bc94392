// `sekali init DIR`: prepares a production cluster in a folder, and keeps that folder up to date when
// machines come and go, or certificates end. It contacts no machine: it prints the commands that do.

import { statSync } from 'node:fs'
import { CommandError, runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { LockedError } from './common/file-lock.ts'
import { print } from './common/terminal.ts'
import { addressesOf, namesOf } from './init/addresses.ts'
import { createFolder } from './init/create.ts'
import { changeMachines, machinesForRestore, renewCertificates } from './init/maintain.ts'
import {
  stepsAfterChange,
  stepsAfterCreation,
  stepsAfterRenewal,
  stepsOfRestore,
} from './init/steps.ts'

await runCommand('init', async (values) => {
  const { dir } = values
  if (!dir) throw new UsageError('DIR is missing: where should the files of the cluster be?')
  try {
    print(...(await carryOut(dir, values)))
    return 0
  } catch (error) {
    if (error instanceof LockedError) {
      throw new CommandError(`another command is changing ${dir} (${error.message}): try again`)
    }
    const { syscall, message } = error as NodeJS.ErrnoException
    throw syscall === undefined ? error : new CommandError(`${dir} cannot be used: ${message}`)
  }
})

/** Returns what is left to do, as the lines of a shell script. */
async function carryOut(dir: string, values: ValuesOf<'init'>): Promise<string[]> {
  const { hosts, names, add, remove, renew, restore } = values
  const asked = [(hosts ?? restore) !== undefined, add !== undefined || remove !== undefined, renew]
  if (asked.filter(Boolean).length !== 1) {
    throw new UsageError(
      'say one of these: --hosts for a new cluster, --add or --remove, --renew, --restore',
    )
  }
  const now = new Date()
  if (hosts !== undefined && restore === undefined) {
    const shared = names === undefined ? [] : namesOf('--names', names)
    const machines = await createFolder(dir, addressesOf('--hosts', hosts), shared, now)
    return stepsAfterCreation(dir, machines)
  }
  if (names !== undefined) {
    throw new UsageError('--names needs --hosts. Later, change ALLOWED_HOSTS, and use --renew')
  }
  if (restore !== undefined) {
    if (!statSync(restore, { throwIfNoEntry: false })?.isDirectory())
      throw new UsageError(`--restore: ${restore} is not a folder`)
    const addresses = hosts === undefined ? null : addressesOf('--hosts', hosts)
    return stepsOfRestore(dir, await machinesForRestore(dir, addresses, now), restore)
  }
  if (renew) return stepsAfterRenewal(dir, await renewCertificates(dir, now))
  const added = add === undefined ? [] : addressesOf('--add', add)
  const removed = remove?.split(',').map((id) => id.trim()) ?? []
  return stepsAfterChange(dir, await changeMachines(dir, added, removed, now))
}
