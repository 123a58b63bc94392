// Writes the folder of a new cluster.

import { existsSync, readdirSync } from 'node:fs'
import path from 'node:path'
import { CommandError } from '../common/args.ts'
import type { Address } from './addresses.ts'
import { newAuthority } from './authority.ts'
import { clusterTree } from './contents.ts'
import { asCluster, firstSettings, type Machine, newMachine } from './machines.ts'
import { writeTree } from './tree.ts'

/** `names`: further names of all machines. */
export async function createFolder(
  dir: string,
  addresses: readonly Address[],
  names: readonly string[],
  now: Date,
): Promise<Machine[]> {
  if (existsSync(dir) && readdirSync(dir).length > 0) {
    throw new CommandError(
      `${dir} is not empty, and nothing is overwritten. Name a new folder, or change this one with --add, --remove or --renew`,
    )
  }
  // The new folder takes the place of an empty one, and the user's shell would stay in the old one.
  if (path.resolve(dir) === process.cwd()) {
    throw new CommandError('DIR must not be the current directory: name a folder in it')
  }
  const settings = firstSettings(names)
  const machines = asCluster(
    addresses.map((address, place) => newMachine(`n${place + 1}`, address, settings)),
  )
  writeTree(path.resolve(dir), await clusterTree(machines, await newAuthority(now), now))
  return machines
}
