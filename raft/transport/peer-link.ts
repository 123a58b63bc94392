// The connection on which this node sends its messages to one other node. If the connection ends,
// all waiting messages are dropped, because Raft sends again what is needed.

import { randomBytes } from 'node:crypto'
import type { ClientRequest } from 'node:http'
import type { Duplex } from 'node:stream'

import type { NodeId, WireMessage } from '../core/types.ts'
import { encodeMessage } from './codec.ts'
import { Connection, type LinkSettings } from './connection.ts'
import { FRAME, type FrameBounds, type FrameKind, KEEPALIVE_FRAME } from './frame.ts'
import {
  DIALLER_BOUNDS,
  Dialler,
  type DiallerStep,
  NONCE_BYTES,
  PEER_PATH,
  PEER_PROTOCOL,
} from './handshake.ts'
import { http } from './node-http.ts'
import type { NoteDraft } from './notes.ts'
import { connectTo, type PeerKey } from './peer-tls.ts'
import { laneOf, SendQueue } from './send-queue.ts'

const ONLY_KEEPALIVES: FrameBounds = { [FRAME.keepalive]: 0 }

interface Attempt {
  readonly upgrade: ClientRequest
  readonly deadline: NodeJS.Timeout
  connection: Connection | null
  dialler: Dialler | null
  live: boolean
  isStranger: boolean
}

export class PeerLink {
  readonly url: string
  readonly #peer: NodeId
  readonly #tlsKey: PeerKey | null
  readonly #settings: LinkSettings
  readonly #random: () => number
  readonly #queue: SendQueue
  #attempt: Attempt | null = null
  #redialTimer: NodeJS.Timeout | null = null
  #failedTries = 0
  #flushPlanned = false
  #closed = false
  dropped = 0

  constructor(
    peer: NodeId,
    url: string,
    tlsKey: PeerKey | null,
    settings: LinkSettings,
    random: () => number,
  ) {
    this.#peer = peer
    this.url = url
    this.#tlsKey = tlsKey
    this.#settings = settings
    this.#random = random
    this.#queue = new SendQueue(settings.limits.queueBytesMax, settings.limits.queueMessagesMax)
  }

  get live(): boolean {
    return this.#attempt?.live === true
  }

  get isStranger(): boolean {
    return this.#attempt?.isStranger === true
  }

  get queuedBytes(): number {
    return this.#queue.bytes
  }

  dial(): void {
    if (this.#closed || this.#attempt !== null) return
    if (this.#redialTimer !== null) clearTimeout(this.#redialTimer)
    this.#redialTimer = null

    const url = new URL(PEER_PATH, this.url)
    const userAgent = `sekali/${encodeURIComponent(this.#settings.id)}`
    const upgrade = http.request(url, {
      // The user agent is for proxies on the way. The acceptor believes only the handshake.
      headers: { connection: 'upgrade', upgrade: PEER_PROTOCOL, 'user-agent': userAgent },
      createConnection: () => connectTo(url, this.#tlsKey),
    })
    const attempt: Attempt = {
      upgrade,
      deadline: setTimeout(
        () => this.#end(attempt, 'dialFailed', 'timeout'),
        this.#settings.limits.handshakeTimeoutMs,
      ),
      connection: null,
      dialler: null,
      live: false,
      isStranger: false,
    }
    this.#attempt = attempt
    const failed = (reason: string, detail: string): void => {
      if (attempt === this.#attempt) this.#end(attempt, 'dialFailed', reason, detail)
    }
    upgrade.on('error', (error) => failed(codeOf(error), error.message))
    upgrade.on('response', ({ statusCode }) => failed('notUpgraded', `status ${statusCode}`))
    upgrade.on('upgrade', (_, socket, head) => {
      if (attempt !== this.#attempt) {
        socket.destroy()
        return
      }
      socket.unshift(head)
      this.#shakeHands(attempt, socket)
    })
    upgrade.end()
  }

  send(message: WireMessage): void {
    if (!this.live || (this.#attempt!.isStranger && message.type !== 'Invite')) {
      this.dropped++ // normal while a peer is down or not yet invited, so it is not reported
      return
    }
    const frame = encodeMessage(message, this.#settings.limits.frameBytesMax)
    if (frame === null) {
      this.#drop('oversized', message.type)
      return
    }
    if (!this.#queue.offer(laneOf(message), frame)) {
      this.#drop('queueFull', message.type)
      return
    }
    // A Commit tells a follower which entries are committed. This is not urgent, so this node
    // answers its clients first.
    if (message.type === 'Commit') setImmediate(() => this.#flush())
    else this.#flushSoon()
  }

  sendReport(report: Buffer): void {
    if (this.live && this.#queue.offer('urgent', report)) this.#flushSoon()
  }

  #flushSoon(): void {
    if (this.#flushPlanned) return
    this.#flushPlanned = true
    queueMicrotask(() => {
      this.#flushPlanned = false
      this.#flush()
    })
  }

  reconnect(): void {
    if (this.#attempt !== null) this.#end(this.#attempt, 'linkDown', 'renewed')
    this.dial()
  }

  sweep(): void {
    const attempt = this.#attempt
    if (attempt === null || !attempt.live) return
    const connection = attempt.connection!
    connection.sweep(this.#settings.limits)
    if (connection.ready) connection.write(KEEPALIVE_FRAME)
  }

  close(): void {
    this.#closed = true
    if (this.#attempt !== null) this.#end(this.#attempt, 'linkDown', 'closing')
    if (this.#redialTimer !== null) clearTimeout(this.#redialTimer)
  }

  #shakeHands(attempt: Attempt, socket: Duplex): void {
    const self = this.#settings.self(socket)
    attempt.dialler = new Dialler(self, this.#peer, randomBytes(NONCE_BYTES))
    attempt.connection = new Connection(socket, DIALLER_BOUNDS, {
      onFrame: (kind, payload) => this.#onFrame(attempt, kind, payload),
      onClosed: (reason, detail) => this.#onClosed(attempt, reason, detail),
      onDrain: () => this.#flush(),
    })
    attempt.connection.write(attempt.dialler.hello())
  }

  #onFrame(attempt: Attempt, kind: FrameKind, payload: Buffer): void {
    if (!attempt.live) this.#onStep(attempt, attempt.dialler!.step(kind, payload))
  }

  #onStep(attempt: Attempt, step: DiallerStep): void {
    const connection = attempt.connection!
    if (step.type === 'send') {
      connection.write(step.frame)
    } else if ('reason' in step) {
      this.#note(step.type, step.reason, step.detail)
      connection.close('refused', '', step.frame)
      if (step.reason === 'removed') this.#settings.onRemoved(this.#peer, step.detail || null)
    } else {
      clearTimeout(attempt.deadline)
      connection.expect(ONLY_KEEPALIVES)
      attempt.live = true
      attempt.isStranger = step.type === 'welcomedAsStranger'
      this.#failedTries = 0
      this.#note('linkUp', attempt.isStranger ? 'stranger' : 'up')
    }
  }

  #flush(): void {
    if (this.live) this.#attempt!.connection!.writeAll(() => this.#queue.next())
  }

  #onClosed(attempt: Attempt, reason: string, detail: string): void {
    if (attempt !== this.#attempt) return
    if (reason === 'badFrame') this.#end(attempt, 'badFrame', reason, detail)
    else this.#end(attempt, attempt.live ? 'linkDown' : 'dialFailed', reason, detail)
  }

  #end(attempt: Attempt, type: NoteDraft['type'], reason: string, detail = ''): void {
    this.#attempt = null
    clearTimeout(attempt.deadline)
    attempt.connection?.close(reason)
    if (attempt.connection === null) attempt.upgrade.destroy()
    this.dropped += this.#queue.messages
    this.#queue.clear()
    if (reason !== 'refused') this.#note(type, reason, detail) // #onStep() reports refusals
    if (!this.#closed) this.#redialLater()
  }

  #redialLater(): void {
    const { redialMinMs, redialMaxMs } = this.#settings.limits
    const backoffMs = Math.min(redialMaxMs, redialMinMs * 2 ** Math.min(this.#failedTries++, 16))
    this.#redialTimer = setTimeout(
      () => this.dial(),
      Math.ceil(backoffMs * (0.5 + this.#random() / 2)),
    )
  }

  #drop(reason: string, detail: string): void {
    this.dropped++
    this.#note('dropped', reason, detail)
  }

  #note(type: NoteDraft['type'], reason: string, detail = ''): void {
    this.#settings.notes.add({ type, direction: 'out', peer: this.#peer, reason, detail })
  }
}

function codeOf(error: Error): string {
  return (error as NodeJS.ErrnoException).code ?? error.name
}
