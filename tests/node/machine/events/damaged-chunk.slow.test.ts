// A chunk is written before the digest of its snapshot is checked, so its damage must go with its events.

import { expect, test } from 'vitest'
import { IS_DEFERRED, KEY_SPACE_AT, openCommand } from '../../../../node/machine/formats/command.ts'
import { SEED, volume } from '../../../volume.ts'
import { ForgettingNode } from './forgetting-node.ts'
import { contentsOf } from './journal-store.ts'
import { logOf } from './logs.ts'

const RUN_AT = '2030-01-01T00:00:00Z'
/** Behind the position and the size. A node stops at a version that it does not know. */
const VERSION_AT = 10
/** The small volume still reaches each byte. */
const STRIDE = volume(7, 1)

/** Each entry has a plain event of one topic, and a deferred event of another. */
async function newSender() {
  const sender = await ForgettingNode.open()
  await sender.raise()
  for (const event_id of ['1', '2']) {
    const events = [
      { topic: 'a', event_id },
      { topic: 'b', event_id, run_at: RUN_AT },
    ]
    const [entry] = logOf([events], sender.log.length + 1)
    for (const event = openCommand(entry.data); event.next();)
      if (event.runAtMs !== null) event.bytes[event.start + KEY_SPACE_AT] |= IS_DEFERRED
    await sender.apply(entry)
  }
  return sender
}

/** For each bit of the chunk with the last entry: a node that has received it with this bit flipped. */
async function* receiversOf(sender) {
  const offer = sender.machine.offer()
  const { data } = await sender.machine.readChunk(offer, 2, 1)
  for (let bit = SEED % STRIDE; bit < 8 * data.length; bit += STRIDE) {
    if (bit >> 3 === VERSION_AT) continue
    const damaged = Buffer.from(data)
    damaged[bit >> 3] ^= 1 << (bit & 7)
    const receiver = await ForgettingNode.open()
    await receiver.apply(...sender.log.slice(0, -1))
    expect(await receiver.machine.beginInstall(offer)).toBe(2)
    await receiver.machine.installChunk(damaged)
    yield { receiver, bit }
  }
}

const eventKeysOf = async ({ store }) =>
  (await contentsOf(store)).filter((pair) => /^[degnqrtu]/.test(pair))

test('an abandoned snapshot leaves no trace of a flipped bit', async () => {
  const sender = await newSender()
  const expected = await eventKeysOf(sender)

  for await (const { receiver, bit } of receiversOf(sender)) {
    await receiver.apply(sender.log.at(-1))

    expect(await receiver.machine.deferringTopics(), `bit ${bit}`).toEqual(['b'])
    expect(await eventKeysOf(receiver), `bit ${bit}`).toEqual(expected)
  }
})

test('no snapshot with a flipped bit is accepted', async () => {
  const accepted = []

  for await (const { receiver, bit } of receiversOf(await newSender())) {
    const { machine } = receiver
    if (machine.installComplete() && (await machine.verifyInstall())) accepted.push(bit)
  }

  expect(accepted).toEqual([])
})
