// The access control of several nodes, joined by their gossip and a manual clock.

import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { Access, hashToken } from '../../../../node/front/access/access.ts'
import type { Caller } from '../../../../node/front/access/caller.ts'
import { VoterFiles } from '../../../../node/front/access/voter-files.ts'
import { Gossip } from '../../../../node/peers/gossip.ts'
import type { PeerReport } from '../../../../node/peers/report.ts'
import { REPORT_BYTES_MAX } from '../../../../raft/transport/limits.ts'

/** That of an idle node, which is the slowest. */
const TICK_MS = 100
const REPORT: Omit<PeerReport, 'annexes'> = {
  ...{ role: 'follower', term: 1, leader_id: null, commit_index: 1, applied_index: 1 },
  ...{ received: 0, unique_processed: 0, duplicate_dropped: 0, conflicts: 0, last_position: 0 },
  ...{ uptime_seconds: 1, standing: 'member', rebuilding: false, fsync: true, lags: [] },
  digest: '0'.repeat(32),
  state_digest: '0'.repeat(32),
}
/** The other annexes of a real node take less. */
const OTHER_ANNEXES = { own: () => 'x'.repeat(800), heard: () => {} }

/** Null: the node has no CLIENTS_FILE. */
type File = readonly object[] | null

interface Member {
  readonly access: Access
  readonly gossip: Gossip
  readonly files: VoterFiles
  hookDigests: readonly string[]
}

/** Its token is its name. */
export const clientOf = (name: string, fields: object = { read: ['**'] }) => ({
  name,
  tokens: [{ sha256: hashToken(name) }],
  ...fields,
})

/** The nodes have run for a second. */
export function gossiping(files: Record<string, File>, voters = Object.keys(files)): World {
  const world = new World(voters)
  for (const [id, file] of Object.entries(files)) world.restart(id, file)
  world.pass(1_000)
  return world
}

class World {
  readonly down = new Set<string>()
  loses: (from: string, to: string) => boolean = () => false
  readonly #voters: readonly string[]
  readonly #nodes = new Map<string, Member>()
  #nowMs = 0

  constructor(voters: readonly string[]) {
    this.#voters = voters
  }

  node(id: string): Member {
    return this.#nodes.get(id)!
  }

  /** `isMute`: its reports lack the annex. */
  restart(id: string, file: File, { isMute = false } = {}): void {
    const monotonicMs = () => this.#nowMs
    const access = new Access({ monotonicMs, wallMs: () => Date.parse('2027-01-01T00:00:00Z') })
    const gossip = new Gossip({
      ...{ ownReport: () => REPORT, members: () => [...this.#nodes.keys()], monotonicMs },
      ...{ digestAt: () => null, linked: () => true, tell: (report) => this.#tell(id, report) },
      log: { warn: fail, error: fail },
    })
    const files = new VoterFiles({
      ...{ nodeId: id, access, monotonicMs, voters: () => this.#voters },
      hookDigests: () => this.node(id).hookDigests,
    })
    gossip.attach('others', OTHER_ANNEXES)
    if (!isMute) gossip.attach('files', files)
    this.#nodes.set(id, { access, gossip, files, hookDigests: ['none'] })
    if (file !== null) this.write(id, file)
  }

  write(id: string, clients: readonly object[]): void {
    this.node(id).access.replace(readClients(JSON.stringify({ clients })))
  }

  pass(ms: number, afterEachTick = (): void => {}): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      this.#nowMs += TICK_MS
      for (const [id, { gossip }] of this.#nodes) if (!this.down.has(id)) gossip.tick(this.#nowMs)
      afterEachTick()
    }
  }

  /** Null if the node refuses the token. */
  callerAt(id: string, token: string | null): Caller | null {
    const authorization = token === null ? undefined : `Bearer ${token}`
    try {
      return this.node(id).access.identify({ authorization, certificate: null })
    } catch (error) {
      if (error instanceof SekaliError && error.code === 'unauthenticated') return null
      throw error
    }
  }

  taking(token: string | null): string[] {
    const judging = [...this.#nodes.keys()].filter((id) => this.node(id).access.canJudge)
    return judging.filter((id) => this.callerAt(id, token) !== null)
  }

  differing(variable: 'CLIENTS_FILE' | 'HOOKS_FILE' = 'CLIENTS_FILE'): string[] {
    return [...this.#nodes.keys()].filter((id) => this.node(id).files.differing()[variable])
  }

  #tell(from: string, report: Uint8Array): void {
    if (report.length > REPORT_BYTES_MAX) fail(`a report has ${report.length} bytes`)
    for (const [id, { gossip }] of this.#nodes)
      if (id !== from && !this.down.has(id) && !this.loses(from, id)) gossip.hear(from, report)
  }
}

function fail(text: string): never {
  throw new Error(text)
}
