// Finds out which client sent a request, by the token or the certificate of the request. The file
// CLIENTS_FILE lists all clients with their rights and limits. Without this file, everybody may do
// everything. But in either case, a node grants nothing that a majority of the voters refuses.

import { hash } from 'node:crypto'
import type { Shard } from '../../../client/contract/api/shards.ts'
import {
  type ClientRecord,
  EVERY_SOURCE,
  ROLES,
  type Role,
} from '../../../client/contract/files/clients-file.ts'
import { SekaliError } from '../../../client/errors.ts'
import { Caller } from './caller.ts'
import { Client, type Rights } from './client.ts'
import type { ClientCertificate } from './client-certificate.ts'
import { ClientList, keyOf, partsOf, type Shown } from './client-list.ts'
import { ShardGuard } from './shard-guard.ts'
import { Usage } from './usage.ts'
import { afterVeto } from './veto.ts'

interface Credentials {
  readonly authorization: string | undefined
  readonly certificate: Pick<ClientCertificate, 'nameAt' | 'refusal'> | null
}

export interface Clocks {
  readonly wallMs: () => number
  readonly monotonicMs: () => number
}

/** The lists of the other voters, as far as they have one. */
export interface VoterLists {
  readonly lists: readonly ClientList[]
  /** How many further voters have a list that differs from this node's, and that it lacks. */
  readonly unknown: number
  /** How many of these voters must refuse something, so that this node refuses it. */
  readonly majority: number
}

const recordOf = (name: string, patterns: string[], sources: string[], may: Role[]) => ({
  ...{ name, sources, may, limits: {}, forget: patterns },
  ...{ publish: patterns, read: patterns, work: patterns, lock: patterns, cache: patterns },
})

const EVERYBODY = recordOf('everybody', ['**'], [EVERY_SOURCE], [...ROLES])
const NOBODY = recordOf('nobody', [], [], [])
const CANNOT_JUDGE =
  'the voters have another CLIENTS_FILE than this node, and it has not received their clients: ask another node'

export class Access {
  readonly nobody: Caller
  /** Has all rights, within this shard, whatever the voters say. */
  readonly everybody: Caller
  readonly #clocks: Clocks
  readonly #shard: ShardGuard | null
  /** The client of each request while this node has no list. */
  readonly #anybody: Client
  #list: ClientList | null = null
  #voters: VoterLists = { lists: [], unknown: 0, majority: 1 }
  /** Those of the voters' lists that differ from this node's. Empty unless they are a majority. */
  #opposing: readonly ClientList[] = []
  #canJudge = true

  constructor(clocks: Clocks, shard: Shard | null = null) {
    this.#clocks = clocks
    this.#shard = shard && new ShardGuard(shard)
    this.#anybody = new Client(EVERYBODY, new Usage(clocks.monotonicMs))
    const lasting = (client: Client) => new Caller(client, () => client, this.#shard)
    this.everybody = lasting(this.#anybody)
    this.nobody = lasting(new Client(NOBODY, new Usage(clocks.monotonicMs)))
  }

  refusals(): { labels: { client: string; code: string }; value: number }[] {
    return [...(this.#list?.byName.values() ?? [])].flatMap(({ name, usage }) =>
      Object.entries(usage.refusals).map(([code, value]) => ({
        labels: { client: name, code },
        value,
      })),
    )
  }

  get knowsClients(): boolean {
    return this.#list !== null
  }

  /** False while a majority might refuse what this node would grant. */
  get canJudge(): boolean {
    return this.#canJudge
  }

  /** A new object after each replace(). */
  get list(): ClientList | null {
    return this.#list
  }

  replace(records: readonly ClientRecord[]): void {
    const usageOf = (name: string) =>
      this.#list?.byName.get(name)?.usage ?? new Usage(this.#clocks.monotonicMs)
    this.#list = new ClientList(partsOf(records), usageOf)
    this.heed(this.#voters)
  }

  heed(voters: VoterLists): void {
    const differing = voters.lists.filter(({ digest }) => digest !== this.#list?.digest)
    this.#voters = voters
    this.#opposing = differing.length >= voters.majority ? differing : []
    this.#canJudge = voters.unknown === 0 || differing.length + voters.unknown < voters.majority
  }

  identify(credentials: Credentials): Caller {
    let shown: Shown | undefined
    const find = (): Rights | SekaliError => {
      if (!this.#canJudge) return new SekaliError('behind', CANNOT_JUDGE)
      if (this.#list === null && this.#opposing.length === 0) return this.#anybody
      shown ??= shownBy(credentials)
      const wallMs = this.#clocks.wallMs()
      return this.#rightsOf(shown, wallMs) ?? refusalOf(shown, wallMs)
    }
    const rights = find()
    if (rights instanceof SekaliError) throw rights
    return new Caller(rights, find, this.#shard)
  }

  #rightsOf(shown: Shown, wallMs: number): Rights | null {
    const own = this.#list === null ? this.#anybody : this.#list.find(shown, wallMs)
    if (own === null || this.#opposing.length === 0) return own
    const others = this.#opposing.map((list) => list.find(shown, wallMs))
    const { name } = (this.#list === null && others.find((other) => other !== null)) || own
    return afterVeto(name, own, others, this.#voters.majority)
  }
}

/** Tokens are long and random. So nobody can find a token from its hash, even without a salt. */
export function hashToken(token: string): string {
  return hash('sha256', token)
}

function shownBy({ authorization, certificate }: Credentials): Shown {
  if (authorization === undefined && certificate !== null) return { certificate }
  const given = readAuthorization(authorization ?? '')
  return { key: given && keyOf(hashToken(given.token)), name: given?.name ?? null }
}

/** If the token is wrong, the error does not say why, so that it cannot help an attacker. */
function refusalOf(shown: Shown, wallMs: number): SekaliError {
  if (!('certificate' in shown))
    return new SekaliError('unauthenticated', 'this needs a valid token of a client')
  const name = shown.certificate.nameAt(wallMs)
  if (typeof name !== 'string') return name
  return shown.certificate.refusal('CLIENTS_FILE has no such client')
}

function readAuthorization(header: string): { name: string | null; token: string } | null {
  const [, scheme = '', value = ''] = /^(\S+) +(\S+) *$/.exec(header) ?? []
  switch (scheme.toLowerCase()) {
    case 'bearer':
      return { name: null, token: value }
    case 'basic': {
      const text = Buffer.from(value, 'base64').toString()
      const colon = text.indexOf(':')
      return colon === -1 ? null : { name: text.slice(0, colon), token: text.slice(colon + 1) }
    }
    default:
      return null
  }
}
