// Finds out which client sent a request, by the token or the certificate of the request. The file
// CLIENTS_FILE lists all clients with their rights and limits. Without this file, everybody may do
// everything.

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
import { Client } from './client.ts'
import type { ClientCertificate } from './client-certificate.ts'
import { ShardGuard } from './shard-guard.ts'
import { Usage } from './usage.ts'

interface Grant {
  readonly client: Client
  readonly untilMs: number
}

interface Credentials {
  readonly authorization: string | undefined
  readonly certificate: Pick<ClientCertificate, 'nameAt' | 'refusal'> | null
}

export interface Clocks {
  readonly wallMs: () => number
  readonly monotonicMs: () => number
}

const recordOf = (name: string, patterns: string[], sources: string[], may: Role[]) => ({
  ...{ name, sources, may, limits: {}, forget: patterns },
  ...{ publish: patterns, read: patterns, work: patterns, lock: patterns, cache: patterns },
})

const EVERYBODY = recordOf('everybody', ['**'], [EVERY_SOURCE], [...ROLES])
const NOBODY = recordOf('nobody', [], [], [])

export class Access {
  readonly nobody: Caller
  /** Has all rights, within this shard. */
  readonly everybody: Caller
  readonly #clocks: Clocks
  readonly #shard: ShardGuard | null
  #byTokenHash: ReadonlyMap<string, Grant> | null = null
  #byName: ReadonlyMap<string, Client> = new Map()

  constructor(clocks: Clocks, shard: Shard | null = null) {
    this.#clocks = clocks
    this.#shard = shard && new ShardGuard(shard)
    const lasting = (record: typeof EVERYBODY) => {
      const client = new Client(record, new Usage(clocks.monotonicMs))
      return new Caller(client, () => client, this.#shard)
    }
    this.everybody = lasting(EVERYBODY)
    this.nobody = lasting(NOBODY)
  }

  refusals(): { labels: { client: string; code: string }; value: number }[] {
    return [...this.#byName.values()].flatMap(({ name, usage }) =>
      Object.entries(usage.refusals).map(([code, value]) => ({
        labels: { client: name, code },
        value,
      })),
    )
  }

  get knowsClients(): boolean {
    return this.#byTokenHash !== null
  }

  replace(records: readonly ClientRecord[]): void {
    const byToken = new Map<string, Grant>()
    const byName = new Map<string, Client>()
    for (const record of records) {
      const usage = this.#byName.get(record.name)?.usage ?? new Usage(this.#clocks.monotonicMs)
      const client = new Client(record, usage)
      byName.set(record.name, client)
      for (const { sha256, until } of record.tokens) {
        const untilMs = until === undefined ? Number.POSITIVE_INFINITY : Date.parse(until)
        byToken.set(sha256, { client, untilMs })
      }
    }
    this.#byTokenHash = byToken
    this.#byName = byName
  }

  /** If the token is wrong, the error does not say why, so that it cannot help an attacker. */
  identify(credentials: Credentials): Caller {
    if (this.#byTokenHash === null) return this.everybody
    const find = this.#finderOf(credentials)
    const client = find()
    if (client instanceof SekaliError) throw client
    return new Caller(client, find, this.#shard)
  }

  #finderOf({ authorization, certificate }: Credentials): () => Client | SekaliError {
    if (authorization === undefined && certificate !== null) {
      return () => {
        const name = certificate.nameAt(this.#clocks.wallMs())
        if (typeof name !== 'string') return name
        return this.#byName.get(name) ?? certificate.refusal('CLIENTS_FILE has no such client')
      }
    }
    const shown = readAuthorization(authorization ?? '')
    const sha256 = hashToken(shown?.token ?? '')
    return () => {
      const grant = this.#byTokenHash?.get(sha256)
      const isValid =
        shown !== null &&
        grant !== undefined &&
        grant.untilMs > this.#clocks.wallMs() &&
        (shown.name === null || shown.name === grant.client.name)
      if (isValid) return grant.client
      return new SekaliError('unauthenticated', 'this needs a valid token of a client')
    }
  }
}

interface ShownToken {
  readonly name: string | null
  readonly token: string
}

/** Tokens are long and random. So nobody can find a token from its hash, even without a salt. */
export function hashToken(token: string): string {
  return hash('sha256', token)
}

function readAuthorization(header: string): ShownToken | null {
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
