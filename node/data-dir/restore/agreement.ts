// Before a node restores a backup, it asks the other nodes what they have. Nodes with different data
// must never found a cluster together, because Raft compares only the numbers of log entries.
//
// The nodes use the same reports as for the web page. Each report has the applied index and both
// digests. So a node that has restored the backup already agrees, too. A node of the old cluster does
// not, even if it has the same events: it lacks the record of the restore.

import type { TransportEvents } from '../../../raft/ports.ts'
import { decodeReport, encodeReport, type PeerReport } from '../../peers/report.ts'
import type { Log } from '../../util/log.ts'

const REPORT_EVERY_MS = 500

/** 'restore': all nodes have the same backup. 'join': a cluster runs already, and has newer data. */
export type Agreement = 'restore' | 'join'

export interface Links {
  start(events: TransportEvents): Promise<void>
  tell(report: Uint8Array): void
  close(): Promise<void>
}

export type OnReport = (peer: string, report: Uint8Array) => void

export interface AgreementOptions {
  readonly peers: readonly string[]
  readonly own: PeerReport
  readonly openLinks: (onReport: OnReport) => Links
  readonly log: Pick<Log, 'info' | 'warn'>
}

/** The links stay open until `whenAgreed` has ended, because other nodes may still need the report. */
export async function agreeWithPeers(
  { peers, own, openLinks, log }: AgreementOptions,
  whenAgreed: (agreement: Agreement) => Promise<void>,
): Promise<void> {
  if (peers.length === 0) return whenAgreed('restore')
  const waitingFor = new Set(peers)
  const told = new Map<string, string>()
  const { promise: agreed, resolve } = Promise.withResolvers<Agreement>()
  const hear = (peer: string, bytes: Uint8Array): void => {
    const report = decodeReport(bytes)
    // A node of the old cluster may still dial this address, under a name that PEERS does not have.
    if (report === null || !peers.includes(peer)) return
    if (report.leader_id !== null) return resolve('join')
    const isSame = described(report) === described(own)
    if (isSame) waitingFor.delete(peer)
    else waitingFor.add(peer)
    if (waitingFor.size === 0) return resolve('restore')
    if (isSame || told.get(peer) === described(report)) return
    told.set(peer, described(report))
    log.warn('a node has other data than this backup, so no cluster can begin', {
      ...{ peer, has: described(report), backup: described(own) },
      remedy:
        'empty DATA_DIR on all nodes, and set the same RESTORE_FROM, RESTORE_TO and RESTORE_FORGOTTEN',
    })
  }
  const links = openLinks(hear)
  const lost = (peer: string) => void (peers.includes(peer) && waitingFor.add(peer))
  await links.start({ message: () => {}, met: () => {}, lost })
  const telling = setInterval(() => links.tell(encodeReport(own)), REPORT_EVERY_MS)
  log.info('waiting until all nodes have the same backup', { backup: described(own) })
  try {
    await whenAgreed(await agreed)
  } finally {
    clearInterval(telling)
    await links.close()
  }
}

function described({ last_position, applied_index, digest, state_digest }: PeerReport): string {
  return `position ${last_position}, index ${applied_index}, digests ${digest} and ${state_digest}`
}
