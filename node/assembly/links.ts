// The links of a node to its peers, and what the peers tell over them beside Raft's messages.

import type { TransportNote } from '../../raft/transport/notes.ts'
import { TcpTransport } from '../../raft/transport/tcp-transport.ts'
import { FIRST_LOG_FORMAT, NEWEST_LOG_FORMAT } from '../machine/log-format.ts'
import type { ClusterView } from '../operate/overview/cluster-view.ts'
import type { OnReport } from '../restore/agreement.ts'
import type { Assembly } from './assembly.ts'

type Formats = () => { readonly min: number; readonly max: number }

export class Links {
  /** The incarnation of this process. */
  readonly life: number
  /** Null until the node is a member of the Raft group. */
  view: ClusterView | null = null
  readonly #assembly: Assembly
  readonly #clientUrls = new Map<string, string>()

  constructor(assembly: Assembly) {
    const { nodeId, advertiseUrl, certificates, host, port } = assembly.config
    const scheme = certificates === null ? 'http' : 'https'
    this.#assembly = assembly
    this.#clientUrls.set(nodeId, advertiseUrl ?? `${scheme}://${host}:${port}`)
    this.life = assembly.around.drawLife()
  }

  clientUrl(node: string): string | null {
    return this.#clientUrls.get(node) ?? null
  }

  forRestore(store: string, onReport: OnReport): TcpTransport {
    const formats = () => ({ min: FIRST_LOG_FORMAT, max: NEWEST_LOG_FORMAT })
    return new TcpTransport({ ...this.#options(), store, onReport, formats })
  }

  forRaft(formats: Formats): TcpTransport {
    return new TcpTransport({
      ...this.#options(),
      store: '',
      formats,
      onAbout: (peer, about) => this.#clientUrls.set(peer, about),
      onReport: (peer, report) => this.view?.hear(peer, report),
    })
  }

  #options() {
    const { config, around } = this.#assembly
    return {
      id: config.nodeId,
      peers: Object.fromEntries(config.peers.map((peer) => [peer.id, peer.url])),
      listenHost: config.peerHost,
      secret: config.clusterSecret ?? '',
      alsoSecret: config.clusterSecretAlso,
      tls: config.peerTls,
      life: this.life,
      random: around.random,
      about: this.clientUrl(config.nodeId)!,
      limits: { frameBytesMax: config.limits.frameBytesMax },
      onNote: (note: TransportNote) => {
        const usual = note.type === 'linkUp' || note.type === 'linkDown'
        around.log[usual ? 'info' : 'warn']('peer link', { ...note })
        if (note.type === 'linkUp') this.view?.reportSoon()
      },
    }
  }
}
