// Which nodes `compare` and `check` ask after the members have changed.

import { expect, test } from 'vitest'
import type { Cluster } from '../../../../client/contract/api/state.ts'
import { presentMembers } from '../../../../cluster/commands/compare/members.ts'

interface Scene {
  readonly members: string
  readonly waiting?: string
  readonly down?: string
  readonly isSelection?: boolean
  readonly says?: Partial<Cluster>
  readonly scheme?: string
}

async function asked(given: string, scene: Scene) {
  const { members, waiting, down, isSelection = false, says, scheme = 'http' } = scene
  const listed = [
    ...members.split(' ').map((id) => ({ node_id: id, url: `http://${id}`, membership: 'voter' })),
    ...(waiting ? [{ node_id: waiting, url: null, membership: 'waiting' }] : []),
  ]
  const ask = async (url: string) => {
    const id = new URL(url).host
    if (id === waiting) return { node_id: id, applied_index: 0, leader: null } as Cluster
    if (id === down || !members.includes(id)) return null
    const view = { node_id: id, applied_index: 9, leader: {}, may_fail: 0, members: listed }
    return { ...view, ...says } as Cluster
  }
  const told: string[] = []
  const urls = given.split(' ').map((id) => `${scheme}://${id}`)
  const found = await presentMembers(urls, isSelection, ask, (text) => told.push(text))
  return { ids: found.map((url) => new URL(url).host).join(' '), told }
}

test.each([false, true])(
  'a replaced node gives way to its successor (--nodes: %s)',
  async (isSelection) => {
    expect(await asked('n1 n2 n3', { members: 'n1 n2 n4', isSelection })).toEqual({
      ids: 'n1 n2 n4',
      told: ['http://n3 is left out: it is silent, and no member'],
    })
  },
)

test('added nodes are asked too, unless the user has picked nodes', async () => {
  const members = 'n1 n2 n3 n4'

  expect(await asked('n1 n2 n3', { members })).toEqual({ ids: members, told: [] })
  expect(await asked('n1 n2', { members, isSelection: true })).toEqual({
    ids: 'n1 n2',
    told: ['members left out: n3, n4'],
  })
})

test('a node that waits is left out, whether it was given or not', async () => {
  const scene = { members: 'n1 n2 n3', waiting: 'n4' }

  expect(await asked('n1 n2 n3', scene)).toEqual({ ids: 'n1 n2 n3', told: [] })
  expect(await asked('n4 n1 n2 n3', scene)).toEqual({
    ids: 'n1 n2 n3',
    told: ['http://n4 is left out: n4 waits to be added'],
  })
})

test('while a member is down, no silent URL passes as a removed node', async () => {
  expect((await asked('n1 n2 n3', { members: 'n1 n2 n3', down: 'n3' })).ids).toBe('n1 n2 n3')
  expect((await asked('n1 n2 n3', { members: 'n1 n2 n4', down: 'n4' })).ids).toBe('n1 n2 n3')
})

test.each([
  ['no node knows a leader', { says: { leader: null } }],
  ['the list has TLS, and the new address has not', { scheme: 'https' }],
])('the list stays as it is if %s', async (_, scene) => {
  expect((await asked('n1 n2 n3', { members: 'n1 n2 n4', ...scene })).ids).toBe('n1 n2 n3')
})
