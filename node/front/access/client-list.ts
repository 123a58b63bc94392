// The clients of one node: those of its CLIENTS_FILE, or what a peer has told of its own.
//
// A list is kept as PARTS texts in a canonical form, so that two nodes can tell by a digest whether
// their files mean the same, and exchange only the parts that differ. It has no token, and only half of
// each token's hash.

import { crc32 } from 'node:zlib'
import { z } from 'zod'
import {
  type ClientRecord,
  PATTERN_RIGHTS,
  type PatternRight,
  ROLES,
} from '../../../client/contract/files/clients-file.ts'
import { shortHash } from '../../util/short-hash.ts'
import { Client } from './client.ts'
import type { ClientCertificate } from './client-certificate.ts'
import type { Usage } from './usage.ts'

/** Nodes of all releases must cut their lists alike, so never change this or the canonical form. */
export const PARTS = 32
/** 128 bits. */
const KEY_HEX_DIGITS = 32

const texts = z.array(z.string()).default([])

/** Not strict, because the file of a newer release may have other rights. */
const partSchema = z.array(
  z.object({
    name: z.string(),
    tokens: z.array(z.object({ key: z.string(), untilMs: z.number().optional() })),
    ...(Object.fromEntries(PATTERN_RIGHTS.map((right) => [right, texts])) as Record<
      PatternRight,
      typeof texts
    >),
    sources: texts,
    may: texts.transform((given) => ROLES.filter((role) => given.includes(role))),
    limits: z.object({ events_per_second: z.int().optional(), streams: z.int().optional() }),
  }),
)

/** What a request has shown. `name` is that of a user name and password. */
export type Shown =
  | { readonly certificate: Pick<ClientCertificate, 'nameAt' | 'refusal'> }
  | { readonly key: string | null; readonly name: string | null }

export class ClientList {
  readonly parts: readonly string[]
  readonly partDigests: readonly string[]
  readonly digest: string
  readonly byName: ReadonlyMap<string, Client>
  readonly #byKey = new Map<string, { readonly client: Client; readonly untilMs: number }>()

  /** Throws if a part is malformed. */
  constructor(parts: readonly string[], usageOf: (name: string) => Usage) {
    this.parts = parts
    this.partDigests = parts.map(shortHash)
    this.digest = shortHash(this.partDigests.join())
    const byName = new Map<string, Client>()
    for (const record of parts.flatMap((part) => partSchema.parse(JSON.parse(part)))) {
      const client = new Client(record, usageOf(record.name))
      byName.set(record.name, client)
      for (const { key, untilMs = Number.POSITIVE_INFINITY } of record.tokens)
        this.#byKey.set(key, { client, untilMs })
    }
    this.byName = byName
  }

  find(shown: Shown, wallMs: number): Client | null {
    if ('certificate' in shown) {
      const name = shown.certificate.nameAt(wallMs)
      return typeof name === 'string' ? (this.byName.get(name) ?? null) : null
    }
    const grant = shown.key === null ? undefined : this.#byKey.get(shown.key)
    if (grant === undefined || grant.untilMs <= wallMs) return null
    return shown.name === null || shown.name === grant.client.name ? grant.client : null
  }
}

/** Neither the order in the file nor a field with its default value makes a difference. */
export function partsOf(records: readonly ClientRecord[]): string[] {
  const parts = Array.from({ length: PARTS }, (): string[] => [])
  for (const record of records) {
    const { name, limits } = record
    const tokens = record.tokens
      .map(({ sha256, until }) => ({
        key: keyOf(sha256),
        untilMs: until === undefined ? undefined : Date.parse(until),
      }))
      .sort((one, other) => (one.key < other.key ? -1 : 1))
    const rights = ([...PATTERN_RIGHTS, 'sources', 'may'] as const)
      .filter((right) => record[right].length > 0)
      .map((right) => [right, [...new Set(record[right])].sort()])
    const canonical = { name, tokens, ...Object.fromEntries(rights), limits }
    parts[crc32(name) % PARTS]!.push(JSON.stringify(canonical))
  }
  return parts.map((clients) => `[${clients.sort().join()}]`)
}

export const keyOf = (sha256: string): string => sha256.slice(0, KEY_HEX_DIGITS)
