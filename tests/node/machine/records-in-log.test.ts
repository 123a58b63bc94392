// Records through restarts, power cuts and snapshots: after each the node holds what the log says,
// and nothing else.

import { expect, test } from 'vitest'
import { DedupStateMachine } from '../../../node/machine/dedup-state-machine.ts'
import { encodeClockEntry, encodeRequests } from '../../../node/machine/formats/entry.ts'
import type { Tenants } from '../../../node/machine/records/replicated-records.ts'
import type { Checkpoint, Entry } from '../../../raft/core/types.ts'
import { StoreBehindError } from '../../../raft/ports.ts'
import { decodeMessage, encodeMessage } from '../../../raft/transport/codec.ts'
import { FRAME_HEAD_BYTES } from '../../../raft/transport/frame.ts'
import { DEFAULT_LIMITS } from '../../../raft/transport/limits.ts'
import { JournalStore } from './events/journal-store.ts'
import { SEATS, type SeatOp, Seats } from './records/seats.ts'

const TERM = 3

async function nodeOn(store: JournalStore, checkpoint: Checkpoint | null = null) {
  const machine = await DedupStateMachine.open(store, store.makeDurable, { tenants: SEATS })
  await machine.redoFrom(checkpoint)
  return machine
}

/** The ops of one entry each; a number is a clock entry of so many ms. */
function logOf(...steps: readonly (SeatOp | number)[]): Entry[] {
  return steps.map((step, place) => {
    const data =
      typeof step === 'number'
        ? encodeClockEntry({ term: TERM, elapsedMs: step, wallMs: 1_000 })
        : encodeRequests([{ ops: JSON.stringify([['seats', step]]), command: null }])
    return { index: place + 1, term: TERM, type: 'normal', proposal: null, data }
  })
}

const take = (client: string): SeatOp => ({ type: 'take', seat: 'a', client, ttlMs: 1_000 })
const LOG = logOf(take('x'), 250, take('y'), { type: 'leave', token: 1 }, 500, take('x'), 500, 500)

const said = (machine: DedupStateMachine) => ({
  line: machine.records.machine(Seats).line('a'),
  now: machine.records.store.now,
  number: machine.records.store.lastNumber,
  digest: machine.stats().stateDigest,
})

test.each(LOG.map(({ index }) => index))(
  'redone from a checkpoint at index %i, over a store that went on meanwhile',
  async (at) => {
    const store = new JournalStore()
    const first = await nodeOn(store)
    await first.apply(LOG.slice(0, at))
    const checkpoint = await first.checkpoint()
    await first.recorded(at)
    await first.apply(LOG.slice(at))

    const again = await nodeOn(store, checkpoint)
    await again.apply(LOG.slice(at))

    expect(said(again)).toEqual(said(first))
  },
)

test('a start reads the image of its own checkpoint, though a newer one stands there', async () => {
  const store = new JournalStore()
  const first = await nodeOn(store)
  await first.apply(LOG.slice(0, 3))
  const checkpoint = await first.checkpoint()
  await first.recorded(3)
  await first.apply(LOG.slice(3))
  await first.checkpoint() // the process dies before the log holds it

  const again = await nodeOn(store, checkpoint)
  await again.apply(LOG.slice(3))

  expect(said(again)).toEqual(said(first))
})

test('a store without the image of the checkpoint is behind the log', async () => {
  const store = new JournalStore()
  const first = await nodeOn(store)
  await first.apply(LOG.slice(0, 3))
  const checkpoint = await first.checkpoint()
  await store.clear({ gte: Buffer.from('a'), lte: Buffer.from('b') })

  await expect(nodeOn(store, checkpoint)).rejects.toThrow(StoreBehindError)
})

test('a snapshot brings the records of its own moment, however the sender goes on', async () => {
  const sender = await nodeOn(new JournalStore())
  await sender.apply(LOG.slice(0, 6))
  const offer = sender.offer()
  const expected = said(sender)
  await sender.apply(LOG.slice(6))
  const store = new JournalStore()
  const receiver = await nodeOn(store)

  let after = await receiver.beginInstall(offer)
  while (!receiver.installComplete()) {
    const { data } = await sender.readChunk(offer, after, 100)
    const damaged = Uint8Array.from(data)
    damaged[damaged.length - 1]! ^= 1
    expect(await receiver.installChunk(damaged)).toBe(after)
    after = await receiver.installChunk(data)
  }
  expect(await receiver.verifyInstall()).toBe(true)
  const restarted = await nodeOn(store, offer)
  await receiver.restore(offer)

  expect(said(receiver)).toEqual(expected)
  expect(said(restarted)).toEqual(expected)
})

test('a fault of a capability costs its own request only, and changes nothing', async () => {
  const faults: unknown[] = []
  const store = new JournalStore()
  const machine = await DedupStateMachine.open(store, store.makeDurable, {
    tenants: SEATS,
    onFault: (error) => faults.push(error),
  })
  await machine.redoFrom(null)
  await machine.apply(LOG.slice(0, 1))
  const before = said(machine)

  // The second op refuses after the first one has changed something.
  const ops = [take('y'), { type: 'sits', token: 9 }].map((op) => ['seats', op] as const)
  const data = encodeRequests([{ ops: JSON.stringify(ops), command: null }])
  const [result] = await machine.apply([
    { index: 2, term: TERM, type: 'normal', proposal: null, data },
  ])

  expect(result).toMatchObject([{ code: 'internal' }])
  expect(faults).toHaveLength(1)
  expect(said(machine)).toEqual(before)
})

test('a record whose end meets a fault stays as it was, and is tried again a minute later', async () => {
  class Faulty extends Seats {
    isBroken = true
    override expire(...given: Parameters<Seats['expire']>): void {
      super.expire(...given)
      if (this.isBroken) throw new Error('a bug')
    }
  }
  const faults: unknown[] = []
  const store = new JournalStore()
  const machine = await DedupStateMachine.open(store, store.makeDurable, {
    tenants: { seats: { ...SEATS.seats!, create: (records) => new Faulty(records) } },
    onFault: (error) => faults.push(error),
  })
  await machine.redoFrom(null)
  const clockEntries = (count: number) => Array.from({ length: count }, () => 500)
  const log = logOf(take('x'), take('y'), ...clockEntries(200))
  const clients = () =>
    machine.records
      .machine(Faulty)
      .line('a')
      .map(({ place }) => place.client)

  await machine.apply(log.slice(0, 6)) // 2,000 ms, and both are due
  expect(faults).toHaveLength(2)
  expect(clients()).toEqual(['x', 'y'])

  machine.records.machine(Faulty).isBroken = false
  await machine.apply(log.slice(6, 120))
  expect(clients()).toEqual(['x', 'y'])
  await machine.apply(log.slice(120, 130))
  expect(clients()).toEqual([])
  expect(faults).toHaveLength(2)
})

test('a capability that cannot load its records is named', async () => {
  class Unreadable extends Seats {
    override load(): void {
      throw new Error('a bug')
    }
  }
  const store = new JournalStore()
  const tenants: Tenants = {
    seats: { ...SEATS.seats!, create: (records) => new Unreadable(records) },
  }
  const machine = await DedupStateMachine.open(store, store.makeDurable, { tenants })

  await expect(machine.redoFrom(null)).rejects.toThrow('cannot read the records of seats')
})

test('a record larger than a chunk is transferred, through the frames of the peers too', async () => {
  const client = 'x'.repeat(300_000)
  const sender = await nodeOn(new JournalStore())
  await sender.apply(logOf(take('first'), take(client), take('last')))
  const offer = sender.offer()
  const store = new JournalStore()
  const receiver = await nodeOn(store)

  let after = await receiver.beginInstall(offer)
  while (!receiver.installComplete()) {
    const chunk = await sender.readChunk(offer, after, 192 * 1024)
    const message = {
      type: 'Piece',
      from: 'n1',
      to: 'n2',
      term: 1,
      session: 1,
      stream: 1,
      number: 0,
    }
    const frame = encodeMessage({ ...message, ...chunk }, DEFAULT_LIMITS.frameBytesMax)!
    const received = decodeMessage('entries', frame.subarray(FRAME_HEAD_BYTES))
    after = await receiver.installChunk((received as typeof message & typeof chunk).data)
  }
  expect(await receiver.verifyInstall()).toBe(true)
  await receiver.restore(offer)

  expect(said(receiver)).toEqual(said(sender))
  expect(said(await nodeOn(store, offer))).toEqual(said(sender))
})

test('a clock entry of another term than its entry counts for nothing', async () => {
  const machine = await nodeOn(new JournalStore())
  const data = encodeClockEntry({ term: TERM - 1, elapsedMs: 500, wallMs: 9 })

  await machine.apply([{ index: 1, term: TERM, type: 'normal', proposal: null, data }])

  expect(machine.records.store.now).toEqual({ run: 0, wall: 0 })
})
