// The client that sent a request. Each route checks its rights before it reads or changes anything.

import type { PatternRight, Role } from '../../../client/contract/files/clients-file.ts'
import { SekaliError } from '../../../client/errors.ts'
import { showInput } from '../../util/show-input.ts'
import type { Rights } from './client.ts'
import type { ShardGuard } from './shard-guard.ts'

/**
 * What a client needs to call a route. A client may have a right for only some names of
 * topics, locks or cache keys. So the route must also check the names in the request.
 */
export type Need = 'nothing' | 'token' | PatternRight | Role

interface Searched {
  readonly topic?: string | undefined
  readonly readable?: boolean | undefined
}

const ACTIONS: Readonly<Record<PatternRight, string>> = {
  publish: 'publish to',
  read: 'read',
  work: 'work on',
  lock: 'lock',
  cache: 'use the cache for',
  forget: 'delete events of',
}

export class Caller {
  readonly #client: Rights
  readonly #findAgain: () => Rights | SekaliError
  readonly #shard: ShardGuard | null

  constructor(client: Rights, findAgain: () => Rights | SekaliError, shard: ShardGuard | null) {
    this.#client = client
    this.#findAgain = findAgain
    this.#shard = shard
  }

  get name(): string {
    return this.#client.name
  }

  may(right: PatternRight, nameOrPattern: string): boolean {
    return this.#client.may(right, nameOrPattern)
  }

  has(right: PatternRight | Role): boolean {
    return this.#client.has(right)
  }

  patternsOf(right: PatternRight): readonly string[] {
    return this.#client.patternsOf(right)
  }

  /** Also refuses names of other shards. */
  need(right: PatternRight, nameOrPattern: string, field: string, index?: number): void {
    if (this.#client.may(right, nameOrPattern)) {
      this.needShard(nameOrPattern, field, index)
      return
    }
    throw this.#forbidden(`${ACTIONS[right]} ${showInput(nameOrPattern)}`, field, index)
  }

  /**
   * The patterns to which a search must be narrowed, or undefined if the client may read all that it
   * asks for. Without `readable`, such a search is refused.
   */
  needToSearch({ topic = '**', readable }: Searched): readonly string[] | undefined {
    if (!readable || this.may('read', topic)) return void this.need('read', topic, 'topic')
    this.needShard(topic, 'topic')
    return this.#client.patternsOf('read')
  }

  /** For a name that the request gives only by a token. Tokens can be guessed, so no refusal shows it. */
  needByToken(right: PatternRight, name: string, field: string, index?: number): void {
    if (this.#client.may(right, name)) return
    throw this.#forbidden(`${ACTIONS[right]} what this token stands for`, field, index)
  }

  /** For routes whose right is a role, and so holds for all names. */
  needShard(nameOrPattern: string, field: string, index?: number): void {
    this.#shard?.need(nameOrPattern, field, index)
  }

  /**
   * If two clients sent CloudEvents with the same source and id, only one event would be stored. So
   * each client may use only its own sources.
   */
  needSource(source: string, index: number): void {
    if (this.#client.maySend(source)) return
    throw this.#forbidden(`send CloudEvents of the source ${showInput(source)}`, 'source', index)
  }

  needRoute(need: Need): void {
    if (need === 'nothing' || need === 'token' || this.#client.has(need)) return
    throw this.#forbidden(`do this, which needs the right "${need}"`)
  }

  countEvents(events: number): void {
    this.#client.usage.publish(events, this.#client.limits)
  }

  openStream(): () => void {
    this.#client.usage.openStream(this.#client.limits)
    let isOpen = true
    return () => {
      if (isOpen) this.#client.usage.closeStream()
      isOpen = false
    }
  }

  stillMay(right: PatternRight, nameOrPattern: string): boolean {
    const client = this.#findAgain()
    return !(client instanceof SekaliError) && client.may(right, nameOrPattern)
  }

  /** For a request that has waited: its token, certificate or right may be withdrawn by now. */
  needStill(right: PatternRight, nameOrPattern: string, field: string): void {
    const client = this.#findAgain()
    if (client instanceof SekaliError) throw client
    if (client.may(right, nameOrPattern)) return
    throw this.#forbidden(`${ACTIONS[right]} ${showInput(nameOrPattern)}`, field)
  }

  needStillRole(role: Role): void {
    const client = this.#findAgain()
    if (client instanceof SekaliError) throw client
    if (!client.has(role)) throw this.#forbidden(`do this, which needs the right "${role}"`)
  }

  #forbidden(action: string, field?: string, index?: number): SekaliError {
    return this.#client.usage.refusal('forbidden', `${this.name} may not ${action}`, {
      ...(field !== undefined && { field }),
      ...(index !== undefined && { index }),
    })
  }
}
