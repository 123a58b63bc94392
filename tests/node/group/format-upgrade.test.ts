// Formats: what a newer release adds is used only when all nodes know it. Format 2 exists in this
// test alone.

import { expect, test } from 'vitest'
import { UnknownVersionError } from '../../../node/machine/formats/entry.ts'
import type { AddressedOp } from '../../../node/machine/records/contract.ts'
import type { Tenants } from '../../../node/machine/records/replicated-records.ts'
import { PUBLISH_DEADLINE_MS, startNode, startNodes, type TestNode } from '../harness.ts'
import { SEATS, type SeatOp } from '../machine/records/seats.ts'

/** To leave a seat is new in format 2. */
const tenants: Tenants = {
  seats: { ...SEATS.seats!, formatOf: (op: SeatOp) => (op.type === 'leave' ? 2 : 1) },
}
const newer = { tenants, newestFormat: 2 }
const take: AddressedOp = ['seats', { type: 'take', seat: 'a', client: 'x', ttlMs: 5_000 }]
const leave: AddressedOp = ['seats', { type: 'leave', token: 1 }]

const ask = ({ backend, clock }: TestNode, op: AddressedOp) =>
  backend.request([op], clock.monotonicMs() + PUBLISH_DEADLINE_MS)
const formatsOf = (nodes: readonly TestNode[]) =>
  nodes.map(({ backend }) => backend.process().log_format)

async function pass(nodes: readonly TestNode[], seconds: number): Promise<void> {
  for (let passed = 0; passed < seconds; passed += 1) {
    nodes[0]!.clock.advance(1_000)
    for (const node of nodes) await node.replica.settle()
  }
}

/** A cluster in use, in which n3 runs the older release. */
async function startMixed(): Promise<TestNode[]> {
  const nodes = await startNodes(3, newer)
  nodes[0]!.sequencer.otherFormats.set('n3', 1)
  await ask(nodes[0]!, take)
  await pass(nodes, 100)
  return nodes
}

test('a new cluster begins with the newest format that all its nodes know', async () => {
  const nodes = await startNodes(3, newer)

  await ask(nodes[0]!, take)
  await pass(nodes, 1)

  expect(formatsOf(nodes)).toEqual([2, 2, 2])
})

test('while one node is behind, what needs the format is refused and names it; all else works', async () => {
  const nodes = await startMixed()

  for (const node of nodes.slice(0, 2)) {
    await expect(ask(node, leave)).rejects.toMatchObject({
      code: 'upgrading',
      facts: { behind: ['n3'] },
    })
    await ask(node, take)
  }
  expect(formatsOf(nodes)).toEqual([1, 1, 1])
  const { body } = await nodes[1]!.request('/cluster')
  expect(body.log_format).toBe(1)
  expect(
    body.members.map((member: { newest_log_format: number }) => member.newest_log_format),
  ).toEqual([2, 2, 1])
})

test('a minute after the last node is upgraded the cluster is raised, for good', async () => {
  const nodes = await startMixed()
  const { sequencer } = nodes[0]!

  sequencer.otherFormats.delete('n3')
  await pass(nodes, 59)
  await expect(ask(nodes[1]!, leave)).rejects.toMatchObject({ facts: { behind: [] } })
  await pass(nodes, 2)

  expect(formatsOf(nodes)).toEqual([2, 2, 2])
  await ask(nodes[1]!, leave)
  sequencer.otherFormats.set('n3', 1)
  await pass(nodes, 100)
  expect(formatsOf(nodes)).toEqual([2, 2, 2])
})

test.each([
  ['an older release comes back', 1],
  ['the link to a node is lost', null],
])('the minute begins again when %s', async (_, format) => {
  const nodes = await startMixed()
  const { sequencer } = nodes[0]!
  sequencer.otherFormats.delete('n3')
  await pass(nodes, 50)

  sequencer.otherFormats.set('n3', format)
  await pass(nodes, 5)
  sequencer.otherFormats.delete('n3')
  await pass(nodes, 55)
  expect(formatsOf(nodes)).toEqual([1, 1, 1])
  await pass(nodes, 10)

  expect(formatsOf(nodes)).toEqual([2, 2, 2])
})

test('LOG_FORMAT_MAX on one node holds the cluster back', async () => {
  const nodes = await startNodes(3, { ...newer, logFormatMax: 1 })

  await pass(nodes, 100)

  expect(formatsOf(nodes)).toEqual([1, 1, 1])
  await expect(ask(nodes[0]!, leave)).rejects.toMatchObject({ code: 'upgrading' })
})

test.each(['from its log', 'from its checkpoint'])(
  'a restart keeps the format, and an older release does not start %s',
  async (from) => {
    const node = await startNode(newer)
    await ask(node, take)
    await pass([node], 1)
    const { checkpoint, entries } = await node.stop()
    const log = { checkpoint: from === 'from its log' ? null : checkpoint, entries }
    if (from === 'from its log') {
      expect(formatsOf([await startNode({ ...newer, log })])).toEqual([2])
    }

    await expect(startNode({ tenants, newestFormat: 1, log })).rejects.toThrow(UnknownVersionError)
  },
)
