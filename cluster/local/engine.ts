// An engine starts, breaks and repairs the nodes of a chaos run. There is one for processes and one
// for containers. Both extend the class in this file.
//
// This class alone is the engine for `--attach`, when the nodes belong to somebody else. It never
// does anything to them.

import { failureText } from '../../client/sdk/platform/transport.ts'
import { CommandError } from '../commands/common/args.ts'
import { NodeClient } from '../commands/common/node-client.ts'

/** Every type of fault, and the part of a node that it breaks. */
export const FAULTS = {
  kill: 'process',
  restart: 'process',
  pause: 'process',
  partition: 'links',
  'one-way': 'links',
  flap: 'links',
  'slow-link': 'links',
  'slow-disk': 'disk',
  add: 'members',
  remove: 'members',
  replace: 'members',
  'lost-disk': 'members',
} as const
export type FaultType = keyof typeof FAULTS

/**
 * Each ends with as many members as before, and without the node that it is aimed at. `add` first grows
 * the cluster by two nodes, `remove` first shrinks it by one, and `replace` adds one and removes one.
 */
export const MEMBER_FAULTS = ['add', 'remove', 'replace'] as const
/** After a lost disk, the member keeps its id, and does not vote until it is rebuilt. */
export type MemberFault = (typeof MEMBER_FAULTS)[number] | 'lost-disk'
export const isMemberFault = (type: FaultType): type is MemberFault => FAULTS[type] === 'members'

/**
 * What happens to data on a cut link. `drop`: they disappear without a sign. `hold`: they are kept
 * and delivered after the repair, as TCP does after a short outage. `refuse`: connections are
 * reset, and no new one is accepted.
 */
export type CutMode = 'drop' | 'hold' | 'refuse'

/** What is wrong with the links between one node and all others. `{}`: nothing. */
export interface LinkFault {
  readonly cut?: CutMode
  /** Each piece of data arrives later by this time. The order does not change. */
  readonly delayMs?: number
  /** `in`: only the links towards the node have the fault. `out`: only those away from it. */
  readonly direction?: 'in' | 'out'
}

/** What chaos can do to the process of a node, and the word for such a node. */
const CONDITIONS = { kill: 'killed', stop: 'stopped', pause: 'paused' } as const
export type Harm = keyof typeof CONDITIONS
export type HarmedCondition = (typeof CONDITIONS)[Harm]

/** Docker has commands with the same names. */
export type Order = Harm | 'start' | 'unpause'

export class Engine {
  readonly name: string = 'attach'
  /** Called when a node has joined `urls`, or has left it. */
  onNodes: (id: string) => void = () => {}
  readonly #urls: Map<string, string>
  /** The faults that are not possible here, and why. */
  readonly lacking: ReadonlyMap<FaultType, string> = new Map()
  readonly #lives = new Map<string, number>()
  readonly #harmed = new Map<string, Harm>()

  constructor(urls: ReadonlyMap<string, string>) {
    this.#urls = new Map(urls)
  }

  /** Node → its URL for clients. It follows the members. */
  get urls(): ReadonlyMap<string, string> {
    return this.#urls
  }

  get ids(): readonly string[] {
    return [...this.urls.keys()]
  }

  /** How often this node was started. Null if somebody else starts it. */
  life(id: string): number | null {
    return this.#lives.get(id) ?? null
  }

  /** Null if chaos has not ended or paused this node. */
  condition(id: string): HarmedCondition | null {
    const harm = this.#harmed.get(id)
    return harm === undefined ? null : CONDITIONS[harm]
  }

  async startAll(): Promise<void> {}

  /** The nodes that ended by themselves, one sentence each. */
  async crashes(): Promise<readonly string[]> {
    return []
  }

  /**
   * `kill` ends the node at once, so that it cannot finish anything. `stop` ends it as an operator
   * would: it can finish its work and hand the leadership over.
   */
  async harm(id: string, harm: Harm): Promise<void> {
    this.#harmed.set(id, harm)
    await this.carryOut(id, harm)
  }

  /** `{}` repairs the links. */
  async setLinks(_id: string, _fault: LinkFault): Promise<void> {}

  /**
   * From now on, each write to the disk of this node takes longer by this time. 0: normal speed.
   */
  async slowDisk(_id: string, _delayMs: number): Promise<void> {}

  /** Resolves when the cluster is at rest again. It is at its other size for `holdMs`. */
  async changeMembers(_fault: MemberFault, _id: string, _holdMs: number): Promise<void> {}

  /** Ends every fault of this node. */
  async mend(id: string): Promise<void> {
    const harm = this.#harmed.get(id)
    if (harm !== undefined) await this.carryOut(id, harm === 'pause' ? 'unpause' : 'start')
    this.#harmed.delete(id)
    await this.setLinks(id, {})
    await this.slowDisk(id, 0)
  }

  /** With `keepData`, the data stay. Returns where they are, if there are any. */
  async close(_keepData: boolean): Promise<string | null> {
    return null
  }

  protected async carryOut(_id: string, _order: Order): Promise<void> {}

  /** Null: the node is gone. */
  protected setUrl(id: string, url: string | null): void {
    if (url === null) this.#urls.delete(id)
    else this.#urls.set(id, url)
    this.onNodes(id)
  }

  protected countLife(id: string): void {
    this.#lives.set(id, (this.#lives.get(id) ?? 0) + 1)
  }
}

/** Asks each URL for the id of its node. Every node must answer, and no two may be the same. */
export async function urlsById(urls: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const byId = new Map<string, string>()
  for (const url of urls) {
    const client = new NodeClient(url, { connections: 1, timeoutMs: 5_000 })
    const stats = await client.stats().catch((error: unknown) => {
      throw new CommandError(`${url} does not answer as a node: ${failureText(error)}`)
    })
    await client.close()
    const { node_id: id } = stats
    if (byId.has(id)) throw new CommandError(`${url} and ${byId.get(id)} are one node, ${id}`)
    byId.set(id, url)
  }
  return byId
}
