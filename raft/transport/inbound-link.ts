// A connection that another node has opened, and on which it sends its messages. The messages of
// this node go through another connection (peer-link.ts).

import { randomBytes } from 'node:crypto'
import type { Duplex } from 'node:stream'

import type { Bytes, NodeId, StoreId, WireMessage } from '../core/types.ts'
import { decodeMessage } from './codec.ts'
import { Connection, type LinkSettings } from './connection.ts'
import {
  FRAME,
  type FrameKind,
  KEEPALIVE_FRAME,
  STRANGER_WELCOME_FRAME,
  WELCOME_FRAME,
} from './frame.ts'
import {
  ACCEPTOR_BOUNDS,
  Acceptor,
  type AcceptorStep,
  NONCE_BYTES,
  type PeerIdentity,
  type RefusalReason,
  refuse,
} from './handshake.ts'
import { MESSAGE_BYTES_MAX, REPORT_BYTES_MAX } from './limits.ts'
import type { NoteDraft } from './notes.ts'

export interface InboundEvents {
  isStranger(identity: PeerIdentity): boolean
  /** Why this node must share no log with that one. Null if it may. */
  conflictWith(identity: PeerIdentity): string | null
  met(identity: PeerIdentity, isStranger: boolean): void
  message(message: WireMessage): void
  report(peer: NodeId, report: Bytes, isStranger: boolean): void
}

interface InboundHost extends InboundEvents {
  /** Null if the link is admitted. */
  claim(link: InboundLink, identity: PeerIdentity): RefusalReason | null
  ended(link: InboundLink): void
}

export class InboundLink {
  readonly connection: Connection
  identity: PeerIdentity | null = null
  isStranger = false
  /** A stranger whose `Invite` does not arrive either. */
  conflict: string | null = null
  readonly #settings: LinkSettings
  readonly #host: InboundHost
  readonly #acceptor: Acceptor
  readonly #id: NodeId
  readonly #store: StoreId

  constructor(socket: Duplex, settings: LinkSettings, host: InboundHost) {
    const self = settings.self(socket)
    this.#settings = settings
    this.#host = host
    this.#acceptor = new Acceptor(self, randomBytes(NONCE_BYTES))
    this.#id = self.id
    this.#store = self.store
    this.connection = new Connection(socket, ACCEPTOR_BOUNDS, {
      onFrame: (kind, payload) => this.#onFrame(kind, payload),
      onClosed: (reason, detail) => this.#onClosed(reason, detail),
      onDrain: () => {},
    })
  }

  #onFrame(kind: FrameKind, payload: Buffer): void {
    if (this.identity === null) this.#onStep(this.#acceptor.step(kind, payload))
    else if (kind === FRAME.message) this.#onMessage(decodeMessage('message', payload))
    else if (kind === FRAME.entries) this.#onMessage(decodeMessage('entries', payload))
    else if (kind === FRAME.report) this.#host.report(this.identity.peer, payload, this.isStranger)
    // Answers a keepalive, but only while the other node reads the answers. Unread answers would
    // fill the memory.
    else if (this.connection.ready) this.connection.write(KEEPALIVE_FRAME)
  }

  #onMessage(message: WireMessage): void {
    const { type, from, to } = message
    const { peer } = this.identity!
    if (this.conflict !== null) return
    if (this.isStranger && type !== 'Invite') this.#note('dropped', peer, 'stranger', type)
    else if (from === peer && to === this.#id) this.#host.message(message)
    else this.#note('dropped', peer, 'wrongAddress', `${type} from ${from} to ${to}`)
  }

  #onStep(step: AcceptorStep): void {
    if (step.type === 'send') {
      this.connection.write(step.frame)
    } else if (step.type !== 'proven') {
      this.#note(step.type, step.peer, step.reason, step.detail)
      this.connection.close('refused', '', step.frame)
    } else {
      this.conflict = this.#host.conflictWith(step.identity)
      this.isStranger = this.conflict !== null || this.#host.isStranger(step.identity)
      const refusal = this.#host.claim(this, step.identity)
      if (refusal === null) this.#admit(step.identity)
      else
        this.#onStep(refuse(refusal, refusal === 'removed' ? this.#store : '', step.identity.peer))
    }
  }

  #admit(identity: PeerIdentity): void {
    this.identity = identity
    this.connection.expect({
      [FRAME.keepalive]: 0,
      [FRAME.message]: MESSAGE_BYTES_MAX,
      [FRAME.entries]: this.#settings.limits.frameBytesMax,
      [FRAME.report]: REPORT_BYTES_MAX,
    })
    this.connection.write(this.isStranger ? STRANGER_WELCOME_FRAME : WELCOME_FRAME)
    if (this.conflict !== null) this.#note('refused', identity.peer, 'conflict', this.conflict)
    else this.#note('linkUp', identity.peer, this.isStranger ? 'stranger' : 'up')
    this.#host.met(identity, this.isStranger)
  }

  #onClosed(reason: string, detail: string): void {
    const peer = this.identity?.peer ?? null
    if (reason === 'badFrame') this.#note('badFrame', peer, reason, detail)
    else if (peer !== null) this.#note('linkDown', peer, reason, detail)
    else if (reason !== 'refused') this.#note('strayConnection', peer, reason, detail)
    this.#host.ended(this)
  }

  #note(type: NoteDraft['type'], peer: NodeId | null, reason: string, detail = ''): void {
    this.#settings.notes.add({ type, direction: 'in', peer, reason, detail })
  }
}
