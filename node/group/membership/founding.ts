// The founding of a cluster (raft/README.md, rule 17). Raft only makes sure that no promise is broken.
// This annex adds that all founders are connected at this moment, and that none has a trace of earlier data.

import { z } from 'zod'
import { SekaliError } from '../../../client/errors.ts'
import type { Replica } from '../../../raft/replica.ts'
import type { Annex } from '../../peers/annex.ts'
import { REPORT_FRESH_MS } from '../../peers/gossip.ts'

export interface FoundingOptions {
  readonly nodeId: string
  readonly monotonicMs: () => number
  /** The peer has an inbound link. */
  readonly linked: (peer: string) => boolean
  /** The entries of DATA_DIR that show earlier data or an unfinished operation. */
  readonly traces?: () => readonly string[]
}

type Source = Pick<Replica<unknown>, 'glance' | 'status' | 'found'>

/** Only a node without a log and without a vote sends this. */
const emptySchema = z.object({ trace: z.string().nullable() })

/** Null for a node that has data, restores a backup, or runs a release that founds by itself. */
type Told = z.infer<typeof emptySchema> | null

export class Founding implements Annex {
  readonly #options: FoundingOptions
  readonly #replica: Source
  readonly #heard = new Map<string, { readonly told: Told; readonly atMs: number }>()

  constructor(options: FoundingOptions, replica: Source) {
    this.#options = options
    this.#replica = replica
  }

  own(): Told {
    const { last, standing, awaitsFounding } = this.#replica.glance()
    if (last.index > 0 || (standing === 'member' && !awaitsFounding)) return null
    return { trace: this.#options.traces?.()[0] ?? null }
  }

  heard(peer: string, message: unknown): void {
    if (!this.#replica.glance().founders.includes(peer)) return
    const told = message ? (emptySchema.safeParse(message).data ?? null) : null
    this.#heard.set(peer, { told, atMs: this.#options.monotonicMs() })
  }

  /**
   * Null if this call has begun the cluster. Otherwise it had no effect: `no_leader` says that there
   * is or was a cluster, and `not_connected` that another try may succeed.
   */
  begin(): SekaliError | null {
    const { nodeId, monotonicMs, linked } = this.#options
    const { founders, leader, contestedBy } = this.#replica.glance()
    const witness = leader ?? contestedBy
    if (witness !== null) return new SekaliError('no_leader', hasDataText(witness))
    const told = new Map([[nodeId, this.own()]])
    for (const [peer, heard] of this.#heard)
      if (linked(peer) && monotonicMs() - heard.atMs <= REPORT_FRESH_MS) told.set(peer, heard.told)
    const refusal = refusalOf(founders, told)
    if (refusal !== null) return refusal
    if (this.#replica.found()) return null
    const { standing, peers } = this.#replica.status()
    const isReplaced = standing === 'suspect' || peers.some(({ counts }) => !counts)
    return new SekaliError(
      'not_connected',
      isReplaced ? REPLACED : 'the nodes are still connecting',
    )
  }
}

function refusalOf(
  founders: readonly string[],
  told: ReadonlyMap<string, Told>,
): SekaliError | null {
  for (const [id, state] of told) {
    if (state === null) return new SekaliError('no_leader', hasDataText(id))
    if (state.trace !== null) return new SekaliError('no_leader', traceText(id, state.trace))
  }
  const absent = founders.filter((id) => !told.has(id))
  if (absent.length === 0) return null
  return new SekaliError(
    'not_connected',
    `all nodes of PEERS must run, with the same names in PEERS and the same secret; not connected: ${absent.join(', ')}`,
  )
}

const REPLACED =
  'a DATA_DIR was replaced after the nodes had met; ask another node. If all refuse, and none has ever had data, stop all nodes, empty each DATA_DIR, and start them again'

const hasDataText = (id: string): string =>
  `${id} has data or restores a backup, so no new cluster is founded, but its cluster has no leader. ` +
  'Start its other nodes, or follow "When the majority is lost" in docs/operations/members.md'

const traceText = (id: string, trace: string): string =>
  `the DATA_DIR of ${id} has ${trace}, a trace of earlier data or of an unfinished operation, so no new cluster is founded. ` +
  `Restore a backup with RESTORE_FROM. To begin without data, move ${trace} out of DATA_DIR, and run \`sekali found\``

export const awaitsFoundingText = (id: string, trace?: string): string =>
  trace === undefined
    ? 'this node is empty, and has met no cluster. For a new cluster, run `sekali found` once. ' +
      'If the cluster has lost its disks, restart all nodes with RESTORE_FROM set to a backup. ' +
      `To add this node to a running cluster, run \`sekali members add ${id}\``
    : traceText(id, trace)
