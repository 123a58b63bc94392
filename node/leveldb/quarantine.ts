// Where the files of a store go when it is rebuilt (node/README.md, rule 9).
//
//   state.damaged               the store that was given up last; only the operator deletes it
//   state.damaged.superseded-N  earlier ones; deleted once a replacement is verified and durable
//   state.discarded             an unfinished replacement, while it is being deleted

import { existsSync } from 'node:fs'
import { rename, rm } from 'node:fs/promises'

export const quarantineOf = (directory: string): string => `${directory}.damaged`
const discardedOf = (directory: string): string => `${directory}.discarded`

export function quarantinedStores(directory: string): string[] {
  return [quarantineOf(directory), ...olderCopies(directory)].filter(existsSync)
}

/** The node deletes these, so their name must be none that an operator gives to a copy, such as `.1`. */
const olderCopyOf = (directory: string, number: number): string =>
  `${quarantineOf(directory)}.superseded-${number}`

function olderCopies(directory: string): string[] {
  const copies: string[] = []
  const next = (): string => olderCopyOf(directory, copies.length + 1)
  while (existsSync(next())) copies.push(next())
  return copies
}

/** Never replaces an earlier copy. */
export async function quarantine(directory: string): Promise<void> {
  if (!existsSync(directory)) return
  const newest = quarantineOf(directory)
  if (existsSync(newest))
    await rename(newest, olderCopyOf(directory, olderCopies(directory).length + 1))
  await rename(directory, newest)
}

/** Renames first: after a crash, half of the files would pass for a damaged store. */
export async function discard(directory: string): Promise<void> {
  await remove(discardedOf(directory))
  await rename(directory, discardedOf(directory))
  await remove(discardedOf(directory))
}

/** The highest number first, so that a crash leaves no gap. */
export async function dropOlderCopies(directory: string): Promise<void> {
  for (const copy of olderCopies(directory).reverse()) await remove(copy)
  await remove(discardedOf(directory))
}

const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true })
