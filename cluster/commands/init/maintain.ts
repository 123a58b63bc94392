// Changes the folder of an existing cluster: its machines, or their certificates.
//
// Everything is checked before the first write, and each write is one rename. So an interrupted
// command can be repeated. No key, token or secret is ever replaced.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs'
import path from 'node:path'
import { CommandError } from '../common/args.ts'
import { replaceFile } from '../common/durable.ts'
import { type Address, textOf } from './addresses.ts'
import { AUTHORITY_NAME, drawKey, issue, newAuthority } from './authority.ts'
import { machineTree, nodesForShell, SHELL_CLIENTS, scrapeTargets } from './contents.ts'
import { authorityIn, idsIn, numberOf, REMOVED, readPem, withMachines } from './folder.ts'
import { asCluster, certifiedNames, type Machine, newMachine, withValues } from './machines.ts'
import { FOLDER_MODE, PUBLIC_MODE, SECRET_MODE, writeTree } from './tree.ts'

export interface Change {
  readonly added: readonly Machine[]
  readonly kept: readonly Machine[]
  readonly removedIds: readonly string[]
}

export interface Renewal {
  readonly machines: readonly Machine[]
  readonly validTo: Date
  readonly hasNewAuthority: boolean
}

export function changeMachines(
  dir: string,
  addresses: readonly Address[],
  removedIds: readonly string[],
  now: Date,
): Promise<Change> {
  return withMachines(dir, async (before) => {
    const removed = path.join(dir, REMOVED)
    const machines = planned(before, idsIn(removed), addresses, removedIds)
    const fresh = machines.filter(({ id }) => !before.some((machine) => machine.id === id))
    for (const machine of fresh) {
      const tree = await machineTree(machine, authorityIn(dir, now), now)
      writeTree(path.resolve(dir, machine.id), tree)
    }
    for (const { id } of before.filter((machine) => removedIds.includes(machine.id))) {
      mkdirSync(removed, { recursive: true, mode: FOLDER_MODE })
      renameSync(path.join(dir, id), path.join(removed, id))
    }
    listEverywhere(dir, machines)
    const isAdded = ({ address }: Machine) => addresses.map(textOf).includes(textOf(address))
    const kept = machines.filter((machine) => !isAdded(machine))
    return { added: machines.filter(isAdded), kept, removedIds }
  })
}

/** With `addresses`, the folder gets exactly these machines. One whose address stays keeps its id. */
export async function machinesForRestore(
  dir: string,
  addresses: readonly Address[] | null,
  now: Date,
): Promise<readonly Machine[]> {
  const before = await withMachines(dir, async (machines) => machines)
  if (addresses === null) return before
  const gone = before.filter(({ address }) => !addresses.map(textOf).includes(textOf(address)))
  const removedIds = gone.map(({ id }) => id)
  return (await changeMachines(dir, addresses, removedIds, now)).added
}

/** The machines after the change. One that is there already is not added again. */
function planned(
  before: readonly Machine[],
  formerIds: readonly string[],
  addresses: readonly Address[],
  removedIds: readonly string[],
): Machine[] {
  const usedIds = [...before.map(({ id }) => id), ...formerIds]
  const unknown = removedIds.find((id) => !usedIds.includes(id))
  if (unknown !== undefined) {
    const known = before.map(({ id }) => id).join(', ')
    throw new CommandError(`there is no machine ${JSON.stringify(unknown)}, only ${known}`)
  }
  const at = (wanted: Address) => before.find(({ address }) => textOf(address) === textOf(wanted))
  const both = addresses.map(at).find((machine) => machine && removedIds.includes(machine.id))
  if (both !== undefined) {
    throw new CommandError(
      `${textOf(both.address)} is ${both.id} already. If it has lost its disk, only run its install.sh again`,
    )
  }
  const kept = before.filter(({ id }) => !removedIds.includes(id))
  const { settings } = kept[0] ?? before[0]!
  const last = Math.max(...usedIds.map(numberOf))
  const fresh = addresses
    .filter((address) => at(address) === undefined)
    .map((address, place) => newMachine(`n${last + 1 + place}`, address, settings))
  return asCluster([...kept, ...fresh])
}

/** A file that the operator has moved elsewhere is not written again. */
function listEverywhere(dir: string, machines: readonly Machine[]): void {
  const update = (name: string, changed: (text: string) => string): void => {
    const file = path.join(dir, name)
    if (existsSync(file)) replaceFile(file, changed(readFileSync(file, 'utf8')))
  }
  for (const { id, settings } of machines) update(`${id}/settings`, () => settings)
  for (const client of SHELL_CLIENTS)
    update(`${client}.env`, (text) => withValues(text, { SEKALI_NODES: nodesForShell(machines) }))
  update('prometheus/targets.json', () => scrapeTargets(machines))
}

/**
 * A node keeps its key, so that it never reads a certificate and a key that do not match. A key or a
 * CA that the operator has removed, because it has leaked, is made anew.
 */
export function renewCertificates(dir: string, now: Date): Promise<Renewal> {
  return withMachines(dir, async (machines) => {
    const keys = machines.map(({ id }) => keyToCertify(path.join(dir, id)))
    const hasNewAuthority = !['ca.key', 'ca.pem'].some((name) => existsSync(path.join(dir, name)))
    if (hasNewAuthority) {
      const { key, certificate } = await newAuthority(now)
      replaceFile(path.join(dir, 'ca.key'), key, SECRET_MODE)
      replaceFile(path.join(dir, 'ca.pem'), certificate, PUBLIC_MODE)
    }
    const authority = authorityIn(dir, now)
    let certificate = ''
    for (const [place, machine] of machines.entries()) {
      const subject = {
        id: machine.id,
        names: certifiedNames(machine),
        key: keys[place] ?? drawKey(),
      }
      certificate = await issue(authority, subject, now)
      if (keys[place] === null)
        replaceFile(path.join(dir, machine.id, 'node.key'), subject.key, SECRET_MODE)
      replaceFile(path.join(dir, machine.id, 'node.pem'), certificate, PUBLIC_MODE)
    }
    return { machines, validTo: new X509Certificate(certificate).validToDate, hasNewAuthority }
  })
}

/** Null if the machine has no key. Throws if its certificate is not ours to replace. */
function keyToCertify(folder: string): string | null {
  const [certificate, key] = [path.join(folder, 'node.pem'), path.join(folder, 'node.key')]
  const issuerOf = (text: string) => new X509Certificate(text).issuer
  if (
    existsSync(certificate) &&
    !readPem(certificate, issuerOf).parsed.startsWith(AUTHORITY_NAME)
  ) {
    throw new CommandError(
      `${certificate} is from another CA, and is not overwritten: renew it there`,
    )
  }
  return existsSync(key) ? readPem(key, createPrivateKey).text : null
}
