// The first messages between two nodes, without a network. Which node is accepted, what does a
// refused node learn, and can somebody use recorded messages?

import { Packr } from 'msgpackr'
import { describe, expect, test } from 'vitest'
import {
  BadFrameError,
  FRAME,
  FRAME_HEAD_BYTES,
  type FrameKind,
} from '../../../raft/transport/frame.ts'
import {
  Acceptor,
  type AcceptorStep,
  clusterOf,
  Dialler,
  type DiallerStep,
  NONCE_BYTES,
  refuse,
  type Self,
} from '../../../raft/transport/handshake.ts'
import fc from '../../properties.ts'

const members = ['n1', 'n2', 'n3']
const one: Self = {
  id: 'n1',
  members,
  store: '1'.repeat(32),
  life: 11,
  secret: 'quiet',
  about: 'http://one',
  formats: { min: 1, max: 4, served: 4 },
}
const two: Self = {
  id: 'n2',
  members,
  store: '2'.repeat(32),
  life: 22,
  secret: 'quiet',
  about: '',
  formats: { min: 1, max: 4, served: 4 },
}

const nonce = (fill: number): Buffer => Buffer.alloc(NONCE_BYTES, fill)
const dialler = (self: Self = one, target = 'n2', fill = 1) =>
  new Dialler(self, target, nonce(fill))
const acceptor = (self: Self = two, fill = 2) => new Acceptor(self, nonce(fill))

/** Returns the kind and the payload of a frame. */
const opened = (frame: Buffer): [FrameKind, Buffer] => [
  frame[8] as FrameKind,
  frame.subarray(FRAME_HEAD_BYTES),
]

const frameOf = (step: AcceptorStep | DiallerStep): Buffer => {
  if (!('frame' in step) || step.frame === undefined)
    throw new Error(`nothing to send: ${step.type}`)
  return step.frame
}

/** Lets two nodes talk to each other. Returns the last step of each. */
function meet(dial: Dialler, accept: Acceptor): { dialler: DiallerStep; acceptor: AcceptorStep } {
  const challenge = accept.step(...opened(dial.hello()))
  if (challenge.type === 'refused') {
    return { acceptor: challenge, dialler: dial.step(...opened(frameOf(challenge))) }
  }
  const proof = dial.step(...opened(frameOf(challenge)))
  const end = accept.step(...opened(frameOf(proof)))
  if (end.type === 'refused') return { acceptor: end, dialler: dial.step(...opened(frameOf(end))) }
  if (end.type === 'refusedByPeer') return { acceptor: end, dialler: proof }
  return { acceptor: end, dialler: dial.step(FRAME.welcome, Buffer.alloc(0)) }
}

describe('handshake', () => {
  test.each(['quiet', ''])('two members with the secret %j meet', (secret) => {
    const met = meet(dialler({ ...one, secret }), acceptor({ ...two, secret }))

    expect(met.dialler).toEqual({ type: 'welcomed' })
    expect(met.acceptor).toEqual({
      type: 'proven',
      identity: {
        peer: 'n1',
        store: one.store,
        life: 11,
        about: one.about,
        newestFormat: 4,
        cluster: clusterOf(members),
      },
    })
  })

  test('the order in which the members were configured does not matter', () => {
    const met = meet(dialler({ ...one, members: members.toReversed() }), acceptor())

    expect(met.acceptor.type).toBe('proven')
  })

  test('with another secret the dialler refuses first, and both know why, without detail', () => {
    const met = meet(dialler({ ...one, secret: 'loud' }), acceptor())

    expect(met.dialler).toMatchObject({ type: 'refused', reason: 'wrong_secret', detail: '' })
    expect(met.acceptor).toMatchObject({
      type: 'refusedByPeer',
      reason: 'wrong_secret',
      detail: '',
    })
  })

  test.each([
    ['wrong_target', dialler(one, 'n3'), 'this is n2'],
    ['duplicate_identity', dialler({ ...one, id: 'n2' }, 'n2'), 'this is n2 too'],
    ['unknown_node', dialler({ ...one, id: 'n9', members: ['n2', 'n9'] }), ''],
    ['other_members', dialler({ ...one, members: ['n1', 'n2'] }), ''],
    ['other_members', dialler({ ...one, members: [...members, 'n4'] }), ''],
  ])('%s is told to the other side', (reason, dial, detail) => {
    const met = meet(dial, acceptor())

    expect(met.acceptor).toMatchObject({ type: 'refused', reason, detail })
    expect(met.dialler).toMatchObject({ type: 'refusedByPeer', reason, detail })
  })

  test.each([
    ['the dialler', { min: 4, max: 4 }, { min: 1, max: 4, served: 4 }],
    ['the acceptor', { min: 1, max: 4 }, { min: 4, max: 4, served: 4 }],
  ])('a stranger is admitted if %s serves, but only with the secret', (_, dials, accepts) => {
    const stranger = { ...one, id: 'n9', members: ['n2', 'n9'], formats: dials }
    const member = { ...two, formats: accepts }

    expect(meet(dialler(stranger), acceptor(member)).acceptor).toMatchObject({
      type: 'proven',
      identity: { peer: 'n9', cluster: clusterOf(['n9', 'n2']) },
    })
    expect(meet(dialler({ ...stranger, secret: 'loud' }), acceptor(member)).acceptor).toMatchObject(
      {
        reason: 'wrong_secret',
      },
    )
  })

  test('an invited node is admitted before either side serves', () => {
    expect(meet(dialler({ ...one, id: 'n9' }), acceptor()).acceptor.type).toBe('proven')
  })

  test('a closed node refuses even a founder', () => {
    const met = meet(dialler(), acceptor({ ...two, isClosed: true }))

    expect(met.dialler).toMatchObject({ type: 'refusedByPeer', reason: 'unknown_node' })
  })

  test('a dialler believes that it was removed only after the proof of the acceptor', () => {
    const removed = opened(frameOf(refuse('removed', '', 'n1')))
    const dial = dialler()
    dial.step(...opened(frameOf(acceptor().step(...opened(dial.hello())))))

    expect(() => dialler().step(...removed)).toThrow(BadFrameError)
    expect(dial.step(...removed)).toMatchObject({ type: 'refusedByPeer', reason: 'removed' })
  })

  test('a dialler that reached another node than it meant refuses', () => {
    const dial = dialler()
    const step = acceptor({ ...two, id: 'n3' }).step(...opened(dialler(one, 'n3').hello()))

    expect(dial.step(...opened(frameOf(step)))).toMatchObject({
      type: 'refused',
      reason: 'wrong_target',
    })
  })

  test.each([
    ['the dialler', { min: 1, max: 1 }, { min: 2, max: 3 }],
    ['the acceptor', { min: 2, max: 3 }, { min: 1, max: 1 }],
  ])('if %s does not know the format of the cluster, both hear why', (_, dials, accepts) => {
    const met = meet(dialler({ ...one, formats: dials }), acceptor({ ...two, formats: accepts }))

    const detail = 'the cluster uses format 2, and the older release knows only up to 1'
    expect(met.acceptor).toMatchObject({ type: 'refused', reason: 'format', detail })
    expect(met.dialler).toMatchObject({ type: 'refusedByPeer', reason: 'format', detail })
  })

  test.each([
    ['is newer', { min: 1, max: 3 }, 3],
    ['is older', { min: 1, max: 1 }, 1],
  ])('a peer that %s is let in while the cluster uses what both know', (_, formats, newest) => {
    const met = meet(
      dialler({ ...one, formats }),
      acceptor({ ...two, formats: { min: 1, max: 2 } }),
    )

    expect(met.acceptor).toMatchObject({ type: 'proven', identity: { newestFormat: newest } })
  })

  test('a peer that knows no format in which this node serves is told so, whatever the cluster uses', () => {
    const met = meet(dialler({ ...one, formats: { min: 3, max: 3 } }), acceptor())

    const detail = 'n2 needs format 4 or a later one, and the older release knows only up to 3'
    expect(met.dialler).toMatchObject({ type: 'refusedByPeer', reason: 'format', detail })
  })

  test('the formats are judged before the rest is read, which another release may have changed', () => {
    const packr = new Packr({ useRecords: false })
    const hello = packr.pack([packr.pack([5, 7, 'something', 'else'])])

    expect(acceptor().step(FRAME.hello, hello)).toMatchObject({ type: 'refused', reason: 'format' })
  })

  test('a recorded proof is worth nothing against another nonce', () => {
    const dial = dialler()
    const recordedHello = opened(dial.hello())
    const recordedProof = opened(
      frameOf(dial.step(...opened(frameOf(acceptor().step(...recordedHello))))),
    )
    const later = acceptor(two, 3)

    later.step(...recordedHello)
    const end = later.step(...recordedProof)

    expect(end).toMatchObject({ type: 'refused', reason: 'wrong_secret' })
  })

  test("the acceptor's own proof, sent back, is no proof", () => {
    const packr = new Packr({ useRecords: false })
    const accept = acceptor()
    const [, challenge] = opened(frameOf(accept.step(...opened(dialler().hello()))))
    const mac = (packr.unpack(challenge) as [Buffer, Buffer])[1]

    const end = accept.step(FRAME.proof, packr.pack([mac]))

    expect(end).toMatchObject({ type: 'refused', reason: 'wrong_secret' })
  })

  test('a proof made for one identity does not serve another', () => {
    const dial = dialler()
    const accept = acceptor()
    accept.step(...opened(dialler({ ...one, id: 'n3' }).hello()))
    const proof = dial.step(...opened(frameOf(acceptor().step(...opened(dial.hello())))))

    expect(accept.step(...opened(frameOf(proof)))).toMatchObject({ reason: 'wrong_secret' })
  })

  test('frames out of turn are refused', () => {
    const greeted = acceptor()
    greeted.step(...opened(dialler().hello()))

    expect(() => greeted.step(...opened(dialler().hello()))).toThrow(BadFrameError)
    expect(() => acceptor().step(FRAME.proof, Buffer.alloc(0))).toThrow(BadFrameError)
    expect(() => acceptor().step(FRAME.message, Buffer.alloc(0))).toThrow(BadFrameError)
    expect(() => dialler().step(FRAME.welcome, Buffer.alloc(0))).toThrow(BadFrameError)
    expect(() => dialler().step(FRAME.hello, Buffer.alloc(0))).toThrow(BadFrameError)
  })

  test('any bytes in any handshake frame give a refusal or BadFrameError, never a welcome', async () => {
    const packr = new Packr({ useRecords: false })
    const kinds = fc.constantFrom(
      FRAME.hello,
      FRAME.challenge,
      FRAME.proof,
      FRAME.welcome,
      FRAME.refused,
    )
    const bytes = fc.oneof(
      fc.uint8Array({ maxLength: 300 }),
      fc.uint8Array({ maxLength: 300 }).map((inner) => packr.pack([inner])),
    )
    await fc.assert(
      fc.property(kinds, bytes, fc.boolean(), (kind, payload, greeted) => {
        const accept = acceptor()
        if (greeted) accept.step(...opened(dialler().hello()))
        for (const side of [accept, dialler()]) {
          try {
            const step = side.step(kind, Buffer.from(payload))
            expect(['refused', 'refusedByPeer']).toContain(step.type)
          } catch (error) {
            expect(error).toBeInstanceOf(BadFrameError)
          }
        }
      }),
      { numRuns: 1_000 },
    )
  })
})
