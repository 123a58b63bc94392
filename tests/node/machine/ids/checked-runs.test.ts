// The ids of `ship` share their keys, and still are exact. Their tombstones are short.

import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { estimateDisk } from '../../../../node/capabilities/retention/disk-estimate.ts'
import { firstOf } from '../../../../node/leveldb/sorted-store.ts'
import { Scope } from '../../../../node/machine/erasures/scope.ts'
import { COMMAND_HEAD_BYTES, FINGERPRINT_AT } from '../../../../node/machine/formats/command.ts'
import { CONTENT_RANGES } from '../../../../node/machine/formats/keys.ts'
import { CONFLICT, DUPLICATE } from '../../../../node/machine/formats/results.ts'
import { checkedExtentsOf, checkedMembersIn } from '../../../../node/machine/ids/checked-runs.ts'
import fc from '../../../properties.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'

const lineOf = (number, text = `line ${number}`) => ({
  topic: 'logs',
  event_id: `${hash('md5', `${number >> 8}`)}-${number % 256}-${hash('md5', text).slice(0, 8)}`,
  payload: { text },
})
const lines = (length) => Array.from({ length }, (_, number) => lineOf(number))
const stored = ({ store }, kind) => firstOf(store, CONTENT_RANGES[kind], 9_999)
const bytesOf = async (node, kind) => Buffer.concat((await stored(node, kind)).flat()).length

async function opened(format?) {
  const node = await ForgettingNode.open()
  await node.raise(format)
  return node
}

test('any members survive their encoding', async () => {
  const member = fc
    .tuple(fc.nat(3), fc.constantFrom(0, 7, 2 ** 32 - 1))
    .map(([n, check]) => n * 2 ** 32 + check)
  const position = fc.oneof(
    fc.integer({ min: 1, max: 4 }),
    fc.integer({ min: 1, max: 2 ** 48 - 1 }),
  )

  await fc.assert(
    fc.property(fc.array(fc.tuple(member, position)), (pairs) => {
      expect(checkedMembersIn(checkedExtentsOf(new Map(pairs)))).toEqual(new Map(pairs))
    }),
  )
})

test('lines that come one by one share a key, which takes one place in the filter', async () => {
  const node = await opened()
  await node.publish([lineOf(0)])
  const fill = node.machine.idFilterFill

  for (const line of lines(64)) await node.publish([line])

  expect(await stored(node, 'dedup')).toHaveLength(1)
  expect(node.machine.idFilterFill).toBe(fill)
})

test('while a rollback is possible, each id has its key, and these still count afterwards', async () => {
  const node = await opened(7)
  await node.publish(lines(10))
  await node.raise()

  expect(await node.publish(lines(20))).toMatchObject([{ accepted: 10 }])
  expect(await stored(node, 'dedup')).toHaveLength(11)
})

test('many checks for one number are as many ids, and do not make a run long', async () => {
  const node = await opened()
  const rivals = Array.from({ length: 200 }, (_, variant) => lineOf(3, `${variant}`))
  const { event_id } = rivals[0]
  const unlike = [
    event_id.replace('-3-', '-03-'),
    event_id.replace(/.{8}$/, (check) => check.toUpperCase()),
  ]

  expect(await node.publish(rivals, rivals)).toMatchObject([{ accepted: 200 }, { accepted: 0 }])
  expect(await node.machine.positionsOf(rivals, true)).toEqual(rivals.map((_, place) => place + 1))
  expect(
    await node.machine.positionsOf(unlike.map((event_id) => ({ topic: 'logs', event_id }))),
  ).toEqual([null, null])
  expect(await stored(node, 'dedup')).toHaveLength(1 + 200 - 128)
})

test('a deleted line keeps under 20 bytes, as the preview says, and still tells a conflict', async () => {
  const node = await opened()
  const count = 2_048
  await node.publish(lines(count))
  const forgotten = { scope: new Scope('logs'), after: 0, to: count, events: count, bytes: 1 }
  const { id_bytes } = await estimateDisk(node.machine, forgotten)

  await node.forgetIds('logs', count, 0)
  await node.purge()

  const bytes = (await bytesOf(node, 'dedup')) + (await bytesOf(node, 'entry'))
  const [{ flags }] = await node.publish([lineOf(5), { ...lineOf(6), payload: {} }])
  expect(bytes / count).toBeLessThan(20)
  expect(Math.abs(id_bytes / bytes - 1)).toBeLessThan(0.2)
  expect([...flags]).toEqual([DUPLICATE, CONFLICT])
})

test.each([
  [8, lineOf(0), DUPLICATE],
  [7, lineOf(0), CONFLICT],
  [8, { ...lineOf(0), event_id: 'order-1' }, CONFLICT],
])(
  'in log format %i, fingerprints that differ only at their ends decide alike before and after the purge: %#',
  async (format, event, flag) => {
    const node = await opened(format)
    await node.publish([event])
    const entry = node.log.at(-1)
    const data = Uint8Array.from(entry.data)
    data[COMMAND_HEAD_BYTES + FINGERPRINT_AT + 15] ^= 1
    const again = async () =>
      (await node.apply({ ...entry, data, index: node.log.length + 1 }))[0].flags[0]

    expect(await again()).toBe(flag)
    await node.forgetIds('logs', 1, 0)
    await node.purge()
    expect(await again()).toBe(flag)
  },
)
