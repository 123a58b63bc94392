// The first messages on a connection between two nodes. Both prove that they know the secret of the
// cluster. The dialler is the node that has opened the connection.
//
//   dialler  → hello      formats, from, to, members, store, life, about, nonce1
//   acceptor → challenge  id, nonce2, HMAC(secret, 'acceptor', hello, id, nonce2)
//   dialler  → proof      HMAC(secret, 'dialler', hello, id, nonce2)
//   acceptor → welcome    empty, or one byte for a stranger
//
//   formats   the log format that the cluster uses, and the newest one that the dialler knows
//   from      the id of the dialler
//   to        the id of the node that the dialler wants to reach
//   members   a checksum of the ids of the founders, which identifies the cluster
//   store     the id of the dialler's data directory
//   life      a new number for each start of the dialler
//   about     the dialler's address for clients
//   id        the id of the acceptor, which must be the same as `to`
//   nonce1/2  random numbers, so that nobody can record a proof and use it again
//
// Half of nonce1 carries a marker and the dialler's *claim*: settings that the acceptor compares
// with its own. Release 0.8 refuses a hello with more fields.
//
// A *stranger* proves the secret, but has other founders: a new node, before it is invited. It is
// admitted only if one side is a cluster that serves. An invited node has the founders' checksum,
// and may have any id.
//
// Without TLS, nothing protects the messages after the handshake.

import { createHmac, hash, timingSafeEqual } from 'node:crypto'

import type { Bytes, NodeId, StoreId } from '../core/types.ts'
import { readNodeId, STORE_ID_PATTERN } from './codec.ts'
import { BadFrameError, FRAME, type FrameBounds, type FrameKind } from './frame.ts'
import { HANDSHAKE_BYTES_MAX } from './limits.ts'
import { packFrame, packTuple, unpackTuple } from './tuple.ts'

export const PEER_PATH = '/raft'
export const PEER_PROTOCOL = 'sekali-raft/1'

export interface Formats {
  /** The log format that the cluster uses now. A node that knows only older ones cannot connect. */
  readonly min: number
  /** The newest log format that this node can read. */
  readonly max: number
  /** The oldest log format in which this node serves. A peer must know it, or a later one. */
  readonly served: number
}

export const NONCE_BYTES = 32
const CLAIM_MARKER = Buffer.from('sekali c')
const CLAIM_BYTES = 8

export interface Self {
  readonly id: NodeId
  /** The founders. */
  readonly members: readonly NodeId[]
  /** Refuses every dialler. */
  readonly isClosed?: boolean
  readonly store: StoreId
  readonly life: number
  readonly secret: string
  readonly about: string
  readonly formats: Formats
  /** CLAIM_BYTES long. */
  readonly claim?: Bytes | undefined
}

export interface PeerIdentity {
  readonly peer: NodeId
  readonly store: StoreId
  readonly life: number
  readonly about: string
  readonly newestFormat: number
  /** See clusterOf(). */
  readonly cluster: string
  /** Absent if its release sends none. */
  readonly claim?: Bytes
}

export const ABOUT_LENGTH_MAX = 512

// Nodes send the index of a reason in this list, not its name. So never change the order.
const REFUSAL_REASONS = [
  'format',
  'wrong_target',
  'unknown_node',
  'other_members',
  'wrong_secret',
  'duplicate_identity',
  'removed',
  'too_many_links',
] as const

export type RefusalReason = (typeof REFUSAL_REASONS)[number]

interface Send {
  readonly type: 'send'
  readonly frame: Buffer
}

export interface Refusal {
  readonly type: 'refused' | 'refusedByPeer'
  readonly reason: RefusalReason
  readonly detail: string
  readonly peer: NodeId | null
  readonly frame?: Buffer
}

export type DiallerStep = Send | Refusal | { readonly type: 'welcomed' | 'welcomedAsStranger' }
export type AcceptorStep =
  Send | Refusal | { readonly type: 'proven'; readonly identity: PeerIdentity }

export const ACCEPTOR_BOUNDS: FrameBounds = {
  [FRAME.hello]: HANDSHAKE_BYTES_MAX,
  [FRAME.proof]: HANDSHAKE_BYTES_MAX,
  [FRAME.refused]: HANDSHAKE_BYTES_MAX,
}

export const DIALLER_BOUNDS: FrameBounds = {
  [FRAME.challenge]: HANDSHAKE_BYTES_MAX,
  [FRAME.welcome]: 1,
  [FRAME.refused]: HANDSHAKE_BYTES_MAX,
}

const DETAIL_LENGTH_MAX = 200
const DIGEST_BYTES = 32

export class Dialler {
  readonly #self: Self
  readonly #target: NodeId
  readonly #hello: Buffer
  #proved = false

  constructor(self: Self, target: NodeId, nonce: Bytes) {
    this.#self = self
    this.#target = target
    this.#hello = packTuple([
      self.formats.min,
      self.formats.max,
      self.id,
      target,
      Buffer.from(clusterOf(self.members), 'hex'),
      self.store,
      self.life,
      self.about === '' ? null : self.about,
      self.claim ? Buffer.concat([CLAIM_MARKER, self.claim, nonce], NONCE_BYTES) : nonce,
    ])
  }

  hello(): Buffer {
    return packFrame(FRAME.hello, [this.#hello])
  }

  step(kind: FrameKind, payload: Buffer): DiallerStep {
    if (kind === FRAME.refused) return this.#onRefusal(readRefusal(payload))
    if (kind === FRAME.challenge && !this.#proved) return this.#onChallenge(payload)
    if (kind !== FRAME.welcome || !this.#proved) throw outOfTurn(kind)
    return { type: payload.length === 0 ? 'welcomed' : 'welcomedAsStranger' }
  }

  /** `removed` ends a node for good, so it counts only after the acceptor's proof. */
  #onRefusal(refusal: Refusal): Refusal {
    if (refusal.reason === 'removed' && !this.#proved) throw outOfTurn(FRAME.refused)
    return refusal
  }

  #onChallenge(payload: Buffer): DiallerStep {
    const fields = unpackTuple(payload)
    const challenge = fields.bytes() as Buffer
    const mac = fields.bytes(DIGEST_BYTES)
    fields.end()

    const offer = unpackTuple(challenge)
    const id = readNodeId(offer)
    offer.bytes(NONCE_BYTES)
    offer.end()

    if (id !== this.#target) return refuse('wrong_target', '', this.#target)
    const { secret } = this.#self
    if (!timingSafeEqual(mac, proof(secret, 'acceptor', this.#hello, challenge))) {
      return refuse('wrong_secret', '', this.#target)
    }
    this.#proved = true
    const own = proof(secret, 'dialler', this.#hello, challenge)
    return { type: 'send', frame: packFrame(FRAME.proof, [own]) }
  }
}

export class Acceptor {
  readonly #self: Self
  readonly #nonce: Bytes
  #identity: PeerIdentity | null = null
  #expected: Buffer | null = null

  constructor(self: Self, nonce: Bytes) {
    this.#self = self
    this.#nonce = nonce
  }

  step(kind: FrameKind, payload: Buffer): AcceptorStep {
    if (kind === FRAME.refused) return readRefusal(payload)
    if (kind === FRAME.hello && this.#identity === null) return this.#onHello(payload)
    if (kind === FRAME.proof && this.#identity !== null) return this.#onProof(payload)
    throw outOfTurn(kind)
  }

  #onHello(payload: Buffer): AcceptorStep {
    const outer = unpackTuple(payload)
    const hello = outer.bytes() as Buffer
    outer.end()

    // Another version of sekali may send fields that this node cannot read. So compare the log
    // formats before reading the other fields.
    const fields = unpackTuple(hello)
    const theirs = { min: fields.count(), max: fields.count() }
    const { formats } = this.#self
    if (theirs.max < formats.min) {
      return refuse('format', tooOld(formats.min, theirs), null)
    }
    if (theirs.max < formats.served) {
      const detail = `${this.#self.id} needs format ${formats.served} or a later one, and the older`
      return refuse('format', `${detail} release knows only up to ${theirs.max}`, null)
    }
    if (formats.max < theirs.min) {
      return refuse('format', tooOld(theirs.min, formats), null)
    }

    const from = readNodeId(fields)
    const to = readNodeId(fields)
    const cluster = Buffer.from(fields.bytes(DIGEST_BYTES)).toString('hex')
    const store = fields.matching(STORE_ID_PATTERN)
    const life = fields.count()
    const about = fields.none() ? '' : fields.text(ABOUT_LENGTH_MAX)
    const claim = claimIn(fields.bytes(NONCE_BYTES))
    fields.end()

    const { id, members, secret, isClosed } = this.#self
    if (to !== id) return refuse('wrong_target', `this is ${id}`, from)
    if (from === id) return refuse('duplicate_identity', `this is ${id} too`, from)
    if (isClosed) return refuse('unknown_node', '', from)
    if (cluster !== clusterOf(members) && Math.max(formats.min, theirs.min) < formats.served) {
      return refuse(members.includes(from) ? 'other_members' : 'unknown_node', '', from)
    }

    const challenge = packTuple([id, this.#nonce])
    this.#identity = { peer: from, store, life, about, newestFormat: theirs.max, cluster, ...claim }
    this.#expected = proof(secret, 'dialler', hello, challenge)
    const mac = proof(secret, 'acceptor', hello, challenge)
    return { type: 'send', frame: packFrame(FRAME.challenge, [challenge, mac]) }
  }

  #onProof(payload: Buffer): AcceptorStep {
    const fields = unpackTuple(payload)
    const mac = fields.bytes(DIGEST_BYTES)
    fields.end()
    const identity = this.#identity!
    return timingSafeEqual(mac, this.#expected!)
      ? { type: 'proven', identity }
      : refuse('wrong_secret', '', identity.peer)
  }
}

export function refuse(reason: RefusalReason, detail: string, peer: NodeId | null): Refusal {
  const text = detail.slice(0, DETAIL_LENGTH_MAX)
  const code = REFUSAL_REASONS.indexOf(reason)
  const frame = packFrame(FRAME.refused, [code, text === '' ? null : text])
  return { type: 'refused', reason, detail: text, peer, frame }
}

/** The identity of a cluster on its links. */
export function clusterOf(founders: readonly NodeId[]): string {
  return hash('sha256', JSON.stringify([...founders].sort()), 'hex')
}

function claimIn(nonce: Bytes): Pick<PeerIdentity, 'claim'> {
  const { length } = CLAIM_MARKER
  if (!CLAIM_MARKER.equals(nonce.subarray(0, length))) return {}
  return { claim: Uint8Array.from(nonce.subarray(length, length + CLAIM_BYTES)) }
}

function proof(
  secret: string,
  role: 'acceptor' | 'dialler',
  hello: Bytes,
  challenge: Bytes,
): Buffer {
  return createHmac('sha256', secret)
    .update(`sekali-raft ${role} ${hello.length} `)
    .update(hello)
    .update(challenge)
    .digest()
}

function readRefusal(payload: Buffer): Refusal {
  const fields = unpackTuple(payload)
  const reason = fields.one(REFUSAL_REASONS)
  const detail = fields.none() ? '' : fields.text(DETAIL_LENGTH_MAX)
  fields.end()
  return { type: 'refusedByPeer', reason, detail, peer: null }
}

function tooOld(format: number, { max }: Pick<Formats, 'max'>): string {
  return `the cluster uses format ${format}, and the older release knows only up to ${max}`
}

function outOfTurn(kind: FrameKind): BadFrameError {
  return new BadFrameError('kind', `handshake frame ${kind} out of turn`)
}
