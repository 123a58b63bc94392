// Three real nodes that know their clients by token, and the network in front of them.

import { renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createServer } from 'node:tls'
import { pathToFileURL } from 'node:url'
import { PATTERN_RIGHTS } from '../../client/contract/files/clients-file.ts'
import type { PortLease } from '../../cluster/local/ports.ts'
import { hashToken } from '../../node/front/access/access.ts'
import type { Cluster, NewCluster } from '../fixture.ts'
import { type Issued, Pki } from '../pki.ts'
import { listen, Network } from './network.ts'

const FULL_DISK = pathToFileURL(path.join(import.meta.dirname, 'programs', 'full-disk.mjs'))

/** The name in the addresses that the nodes tell. */
export const INNER_HOST = 'inside'
export const TOKENS = { test: 'of-the-test', old: 'old', present: 'present', next: 'next' }

interface Fixtures {
  readonly directory: string
  readonly ports: PortLease
  readonly newCluster: NewCluster
}

export class Stage {
  cluster!: Cluster
  /** Another cluster, if the fault has one. */
  foreign: Cluster | null = null
  readonly network = new Network()
  /** A client sends its token to a discovered node only over https. */
  readonly advertised = new Map<string, string>()
  readonly certificate: Issued
  readonly ports: PortLease
  readonly #fixtures: Fixtures

  constructor(fixtures: Fixtures) {
    this.#fixtures = fixtures
    this.ports = fixtures.ports
    this.certificate = new Pki(fixtures.directory).leaf('/CN=nodes', { host: INNER_HOST })
  }

  async start(victim: 'leader' | 'follower'): Promise<void> {
    const { network } = this
    this.write('token', TOKENS.present)
    for (const id of ['n1', 'n2', 'n3']) {
      this.admit(id, TOKENS.present, TOKENS.next)
      const server = createServer(this.certificate, (socket) =>
        network.relay('typescript-discovery', socket, () => id),
      )
      this.advertised.set(id, `https://${INNER_HOST}:${await listen(server)}`)
    }
    const envOf = (id: string) => ({
      ADVERTISE_URL: this.advertised.get(id)!,
      CLIENTS_FILE: this.file(`${id}.json`),
      NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --import ${FULL_DISK}`,
      FULL_WHILE: this.file(`${id}.full`),
    })
    const options = { ports: this.ports, hasLinks: true, envOf, isStarted: false }
    this.cluster = await this.#fixtures.newCluster(options)
    this.cluster.startAll()
    for (const id of this.cluster.ids) network.ports.set(id, portOf(this.cluster.url(id)))
    const leader = await this.cluster.waitForAll()
    network.victim = this.cluster.ids.find((id) => (id === leader) === (victim === 'leader'))!
  }

  /** It admits everybody, so only its identity keeps the clients out. */
  async startForeign(): Promise<void> {
    this.foreign = await this.#fixtures.newCluster({ count: 1 })
  }

  /** Writes the clients file of one node. */
  admit(id: string, ...tokens: string[]): void {
    const rights = Object.fromEntries(PATTERN_RIGHTS.map((right) => [right, ['**']]))
    const hashes = [TOKENS.test, ...tokens].map((token) => ({ sha256: hashToken(token) }))
    const client = { name: 'shop', tokens: hashes, ...rights, sources: ['**'], may: ['observe'] }
    this.write(`${id}.json`, JSON.stringify({ clients: [client] }))
  }

  file(name: string): string {
    return path.join(this.#fixtures.directory, name)
  }

  /** Nobody sees half a file. */
  write(name: string, text: string): void {
    writeFileSync(this.file('next'), text)
    renameSync(this.file('next'), this.file(name))
  }

  /** Past the network. Resolves with the status and the body. */
  async ask(id: string, path: string, token = TOKENS.test): Promise<string> {
    const headers = { authorization: `Bearer ${token}` }
    const response = await fetch(this.cluster.url(id) + path, { headers })
    return `${response.status} ${await response.text()}`
  }
}

export const portOf = (url: string): number => Number(new URL(url).port)
