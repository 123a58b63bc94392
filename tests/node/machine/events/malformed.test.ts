// The conversion of an old store gives checksums to values without parsing them. Whoever meets such a value
// must report damage, which starts a rebuild. Any other error would end the node, again at each start.

import { describe, expect, test } from 'vitest'
import { StoreDamagedError } from '../../../../node/leveldb/store-errors.ts'
import { PASS_READER } from '../../../../node/machine/cold/pass.ts'
import { entryKey } from '../../../../node/machine/formats/keys.ts'
import { ForgettingNode } from './forgetting-node.ts'

const MALFORMED = expect.stringContaining('a stored event is malformed')
/** These ids form a run, so a retry reads their group. */
const RECORDS = [0, 1, 2, 3].map((at) => ({ topic: 'logs', event_id: `${'a'.repeat(32)}-${at}` }))

async function damagedNode(damage) {
  const found = []
  const onDamage = (error) => found.push(error.message)
  const node = await ForgettingNode.open(undefined, null, [], { onDamage })
  await node.raise()
  await node.publish(RECORDS)
  const value = damage((await node.store.getMany([entryKey(1)]))[0])
  const batch = node.store.batch()
  batch.put(entryKey(1), value)
  await batch.write()
  return { node, found, value }
}

const cut = (value) => value.subarray(0, -1)
const zeroed = (value) => new Uint8Array(value.length)

describe.each(Object.entries({ cut, zeroed }))('a %s value with a right checksum', (_, damage) => {
  test.each([
    ['the scrubber', (machine) => machine.maintenance.scrub()],
    ['an audit', (machine) => machine.maintenance.audit()([4])],
    ['a read', (machine) => machine.at([4])],
  ])('starts a rebuild when %s meets it', async (_, meet) => {
    const { node, found } = await damagedNode(damage)

    await expect(meet(node.machine)).rejects.toMatchObject({ code: 'rebuilding' })
    expect(found).toEqual([MALFORMED])
  })

  test.each([
    ['a snapshot', (node) => node.snapshot()],
    ['a retry', (node) => node.publish(RECORDS)],
  ])('is damage for the replica when %s meets it', async (_, meet) => {
    const { node } = await damagedNode(damage)

    await expect(meet(node)).rejects.toThrow(StoreDamagedError)
  })

  test('is damage for the packing thread', async () => {
    const { value } = await damagedNode(damage)
    const pack = { from: 1, to: 4 }
    const task = { pack, segment: { ...pack, openSpanSize: 0 }, sizes: [[1, value.length]] }

    expect(await PASS_READER.read(value, task)).toEqual({ damage: MALFORMED })
  })
})

test('a start takes a zeroed value at its checkpoint for damage, not for a newer format', async () => {
  const { node } = await damagedNode(zeroed)

  const start = ForgettingNode.open(node.store, await node.record(), node.log)

  await expect(start).rejects.toThrow(StoreDamagedError)
})
