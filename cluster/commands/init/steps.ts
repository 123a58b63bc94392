// What is left to do after `sekali init`, as the lines of a shell script. Text for people is a comment,
// so that all of it can be pasted.

import path from 'node:path'
import type { Machine } from './machines.ts'
import type { Change, Renewal } from './maintain.ts'

const PREPARED = 'needs Node.js 26, and the package sekali in /opt/sekali'
const RESTORE_FROM = '/srv/restore'

export function stepsAfterCreation(dir: string, machines: readonly Machine[]): string[] {
  return [
    `# Keep ${dir}, and an encrypted copy of it: a backup has no clients and no hooks.`,
    `# Each machine ${PREPARED}. Start the nodes:`,
    ...installs(dir, machines),
    '# Found the cluster, which is done only once, and publish an event:',
    `. ${fileIn(dir, 'operator.env')}`,
    'npx sekali found',
    `echo '{"topic":"hello","event_id":"1"}' | npx sekali publish --ndjson -`,
    `# Then run Prometheus in ${path.join(dir, 'prometheus')}, and back up every hour: docs/operations/backup.md`,
  ]
}

export function stepsAfterChange(dir: string, { added, kept, removedIds }: Change): string[] {
  const starts = [
    `# A new machine ${PREPARED}. Check the settings in its folder, and start its node:`,
    ...installs(dir, added),
  ]
  if (kept.length === 0) {
    return [...starts, '# Then restore a backup: docs/operations/backup.md, "Restore"']
  }
  const removed = removedIds.join(', ')
  return [
    ...(added.length > 0 ? starts : []),
    '# Change the members:',
    `. ${fileIn(dir, 'operator.env')}`,
    ...added.map(({ id }) => `npx sekali members add ${id}`),
    ...removedIds.map((id) => `npx sekali members remove ${id}`),
    '# Give the other machines the new PEERS, which needs no restart:',
    ...installs(dir, kept),
    ...(removed ? [`# On ${removed}, disable the service sekali, and delete its data.`] : []),
    '# Update the lists of nodes in your load balancer, in your clients, and in copies of this folder.',
  ]
}

/** One chain, which ends at the first failure: only a machine that install.sh has accepted gets the data. */
export function stepsOfRestore(
  dir: string,
  machines: readonly Machine[],
  backup: string,
): string[] {
  const restore = [
    `mkdir -p ${RESTORE_FROM}`,
    `tar -xf - -C ${RESTORE_FROM}`,
    `chown -R sekali ${RESTORE_FROM}`,
    `printf "\\nRESTORE_FROM=%s\\n" ${RESTORE_FROM} >> /etc/sekali/settings`,
    'systemctl restart sekali',
  ].join(' && ')
  const copies = machines.map(
    ({ address }) =>
      `tar -cf - -C ${fileIn(backup, '.')} . | ssh root@${address.host} '${restore}'`,
  )
  return [
    `# Each machine ${PREPARED}. Do not found the cluster, but run:`,
    ...[...installs(dir, machines), ...copies.slice(0, -1)].map((step) => `${step} &&`),
    ...copies.slice(-1),
    '# When all nodes are ready, go on with docs/operations/backup.md, "Restore".',
  ]
}

export function stepsAfterRenewal(dir: string, renewal: Renewal): string[] {
  const { machines, validTo, hasNewAuthority } = renewal
  const trust = `# The CA is new. First make all clients and Prometheus trust ${path.join(dir, 'ca.pem')}.`
  return [
    ...(hasNewAuthority ? [trust] : []),
    `# The certificates are valid until ${validTo.toISOString()}. Install them, which needs no restart:`,
    ...installs(dir, machines),
  ]
}

const installs = (dir: string, machines: readonly Machine[]): string[] =>
  machines.map(({ id, address }) => `sh ${fileIn(dir, `${id}/install.sh`)} root@${address.host}`)

/** As one word of a shell. It has a slash, so `.` does not search PATH for it. */
function fileIn(dir: string, name: string): string {
  const joined = path.join(dir, name)
  const file = /^[^-].*\/|^\//.test(joined) ? joined : `./${joined}`
  return /^[\w./-]+$/.test(file) ? file : `'${file.replaceAll("'", `'\\''`)}'`
}
