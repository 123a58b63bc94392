// Where the files of a store go when it is rebuilt (node/README.md, rule 9).
//
//   state.damaged     the store that was given up last; only the operator deletes it
//   state.damaged.N   earlier ones; deleted once a replacement is verified and durable
//   state.discarded   an unfinished replacement, while it is being deleted

import { existsSync } from 'node:fs'
import { readdir, rename, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'

export const quarantineOf = (directory: string): string => `${directory}.damaged`
const discardedOf = (directory: string): string => `${directory}.discarded`

/** Never replaces an earlier copy. */
export async function quarantine(directory: string): Promise<void> {
  if (!existsSync(directory)) return
  const newest = quarantineOf(directory)
  if (existsSync(newest)) {
    let number = 1
    while (existsSync(`${newest}.${number}`)) number += 1
    await rename(newest, `${newest}.${number}`)
  }
  await rename(directory, newest)
}

/** Renames first: after a crash, half of the files would pass for a damaged store. */
export async function discard(directory: string): Promise<void> {
  await remove(discardedOf(directory))
  await rename(directory, discardedOf(directory))
  await remove(discardedOf(directory))
}

export async function dropOlderCopies(directory: string): Promise<void> {
  const prefix = `${basename(quarantineOf(directory))}.`
  for (const name of await readdir(dirname(directory))) {
    const isOlder = name.startsWith(prefix) && /^\d+$/.test(name.slice(prefix.length))
    if (isOlder) await remove(join(dirname(directory), name))
  }
  await remove(discardedOf(directory))
}

const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true })
