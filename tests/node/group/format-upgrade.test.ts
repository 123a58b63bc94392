// Formats: what a newer release adds is used only when all nodes know it. Below the formats in
// which nodes serve, the leader raises at once.

import { expect, test } from 'vitest'
import { openEntry, UnknownVersionError } from '../../../node/machine/formats/entry.ts'
import type { AddressedOp } from '../../../node/machine/records/contract.ts'
import type { Tenants } from '../../../node/machine/records/replicated-records.ts'
import { PUBLISH_DEADLINE_MS, startNode, startNodes, type TestNode } from '../harness.ts'
import { SEATS, type SeatOp } from '../machine/records/seats.ts'

/** To leave a seat is new in format 11. */
const tenants: Tenants = {
  seats: { ...SEATS.seats!, formatOf: (op: SeatOp) => (op.type === 'leave' ? 11 : 0) },
}
const newer = { tenants, newestFormat: 11 }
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
  const nodes = await startNodes(3, { ...newer, isLeaderless: true })
  nodes[0]!.sequencer.otherFormats.set('n3', 10)
  nodes[0]!.sequencer.heal()
  await ask(nodes[0]!, take)
  await pass(nodes, 100)
  return nodes
}

test('a new cluster begins with the newest format that all its nodes know', async () => {
  const nodes = await startNodes(3, newer)

  expect(formatsOf(nodes)).toEqual([11, 11, 11])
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
  expect(formatsOf(nodes)).toEqual([10, 10, 10])
  const { body } = await nodes[1]!.request('/cluster')
  expect(body.log_format).toBe(10)
  expect(
    body.members.map((member: { newest_log_format: number }) => member.newest_log_format),
  ).toEqual([11, 11, 10])
})

test('a minute after the last node is upgraded the cluster is raised, for good', async () => {
  const nodes = await startMixed()
  const { sequencer } = nodes[0]!

  sequencer.otherFormats.delete('n3')
  await pass(nodes, 59)
  await expect(ask(nodes[1]!, leave)).rejects.toMatchObject({ facts: { behind: [] } })
  await pass(nodes, 2)

  expect(formatsOf(nodes)).toEqual([11, 11, 11])
  await ask(nodes[1]!, leave)
  sequencer.otherFormats.set('n3', 10)
  await pass(nodes, 100)
  expect(formatsOf(nodes)).toEqual([11, 11, 11])
})

test.each([
  ['an older release comes back', 10],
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
  expect(formatsOf(nodes)).toEqual([10, 10, 10])
  await pass(nodes, 10)

  expect(formatsOf(nodes)).toEqual([11, 11, 11])
})

test('LOG_FORMAT_MAX on one node holds the cluster back', async () => {
  const nodes = await startNodes(3, { ...newer, logFormatMax: 10 })

  await pass(nodes, 100)

  expect(formatsOf(nodes)).toEqual([10, 10, 10])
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
      expect(formatsOf([await startNode({ ...newer, log })])).toEqual([11])
    }

    await expect(startNode({ tenants, newestFormat: 10, log })).rejects.toThrow(UnknownVersionError)
  },
)

/** No leader has raised their log, which is in format 1. */
const startOld = () => startNodes(3, { ...newer, isLeaderless: true })

test('an old format is left at once, without a member that is away, and a write waits for that', async () => {
  const nodes = await startOld()
  const { sequencer } = nodes[0]
  sequencer.otherFormats.set('n3', null)

  const taken = ask(nodes[1], take)
  sequencer.heal()
  await taken

  expect(openEntry(sequencer.entries[0].data)).toMatchObject({ type: 'raise', format: 10 })
  await pass(nodes, 100)
  expect(formatsOf(nodes)).toEqual([10, 10, 10])
})

test('under a leader that keeps an old format, a node is not ready and refuses writes', async () => {
  const [n1, n2] = await startOld()
  const { sequencer } = n1
  const other = await startNode()
  await other.publish({ topic: 'old', event_id: '1' })
  const { proposal, data } = other.sequencer.entries.at(-1)
  sequencer.propose(proposal, data)
  n1.backend.formats.tick = () => {}
  sequencer.otherFormats.set('n3', null)
  sequencer.heal()

  const refused = expect(ask(n2, take)).rejects.toMatchObject({
    code: 'upgrading',
    facts: { behind: ['n3'] },
  })
  await pass([n1, n2], PUBLISH_DEADLINE_MS / 1_000)

  await refused
  expect(n2.backend.unready()).toEqual(['behind'])
  expect(sequencer.entries).toHaveLength(1)
})
