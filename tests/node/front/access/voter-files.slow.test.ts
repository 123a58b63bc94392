// Nodes with different clients files, joined by the real gossip: what works where, and when.

import { describe, expect, test } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { readHooks } from '../../../../client/contract/files/hooks-file.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { hashToken } from '../../../../node/front/access/access.ts'
import type { Caller } from '../../../../node/front/access/caller.ts'
import { ClientList, partsOf } from '../../../../node/front/access/client-list.ts'
import { hookDigestsOf } from '../../../../node/front/access/hook-digests.ts'
import { ListDownload, ListSender } from '../../../../node/front/access/list-transfer.ts'
import { Usage } from '../../../../node/front/access/usage.ts'
import { STARTING_MS_MAX } from '../../../../node/front/access/voter-files.ts'
import { clientOf, gossiping } from './gossiping.ts'

const ADMIN = clientOf('admin')
const LEAKED = clientOf('leaked')
const ALL = ['n1', 'n2', 'n3']
const CANNOT_JUDGE = expect.objectContaining({ code: 'behind', retryable: true })

describe('a token that most voters have removed', () => {
  function withStale() {
    const world = gossiping({ n1: [ADMIN, LEAKED], n2: [ADMIN, LEAKED], n3: [ADMIN, LEAKED] })
    world.write('n1', [ADMIN])
    world.write('n2', [ADMIN])
    world.pass(1_000)
    return world
  }

  test('ends at the other node, also for an open stream, but not before they are a majority', () => {
    const world = gossiping({ n1: [ADMIN, LEAKED], n2: [ADMIN, LEAKED], n3: [ADMIN, LEAKED] })
    const stream = world.callerAt('n3', 'leaked')!

    world.write('n1', [ADMIN])
    world.pass(60_000)
    expect([world.taking('leaked'), world.differing()]).toEqual([['n2', 'n3'], ['n1']])
    world.write('n2', [ADMIN])
    world.pass(200)

    expect([world.taking('leaked'), world.differing()]).toEqual([[], ['n3']])
    expect(stream.stillMay('read', 'a')).toBe(false)
    expect(world.taking('admin')).toEqual(ALL)
  })

  test('ends although no two files are the same', () => {
    const world = gossiping({ n1: [ADMIN], n2: [ADMIN, clientOf('new')], n3: [ADMIN, LEAKED] })

    expect([world.taking('leaked'), world.taking('admin')]).toEqual([[], ALL])
    expect(world.differing()).toEqual(ALL)
  })

  test('ends if they have only let it expire, and so does a certificate of the client', () => {
    const tokens = [{ sha256: hashToken('leaked'), until: '2020-01-01T00:00:00Z' }]
    const ended = [{ ...LEAKED, tokens }]
    const world = gossiping({ n1: ended, n2: ended, n3: [LEAKED, ADMIN] })
    const refusal = (why: string) => new SekaliError('unauthenticated', why)
    const show = (name: string) =>
      world.node('n3').access.identify({
        authorization: undefined,
        certificate: { nameAt: () => name, refusal },
      })

    expect(world.taking('leaked')).toEqual([])
    expect(show('leaked').name).toBe('leaked')
    expect(() => show('admin')).toThrow('no such client')
  })

  test('ends again after a restart of that node', () => {
    const world = withStale()

    world.restart('n3', [ADMIN, LEAKED])
    world.pass(1_000)

    expect(world.taking('leaked')).toEqual([])
  })

  test('does not come back while one of them is down, starts, or gets yet another file', () => {
    const world = withStale()
    const staysOut = () => expect(world.taking('leaked')).toEqual([])

    world.down.add('n1')
    world.pass(120_000, staysOut)
    world.down.clear()
    world.restart('n1', [ADMIN], { isMute: true })
    world.pass(3_000, staysOut)
    world.restart('n1', [ADMIN, clientOf('new')])
    world.pass(3_000, staysOut)
  })

  test('ends at a learner, but learners have no vote', () => {
    const [old, next] = [[ADMIN, LEAKED], [ADMIN]]
    const stale = gossiping({ n1: next, n2: next, n3: old, l1: old, l2: old }, ALL)
    const ahead = gossiping({ n1: next, n2: old, n3: old, l1: next, l2: next }, ALL)

    expect([stale.taking('leaked'), stale.differing()]).toEqual([[], ['n3', 'l1', 'l2']])
    expect(ahead.taking('leaked')).toEqual(['n2', 'n3'])
  })

  test('ends within the minute even if their lists never arrive', () => {
    const world = gossiping({ n1: [LEAKED], n2: [LEAKED], n3: [LEAKED] })
    world.loses = (from) => from === 'n3'
    world.write('n1', [ADMIN])
    world.write('n2', [ADMIN])

    world.pass(10_000)
    expect(world.taking('leaked')).toEqual(['n3'])
    world.pass(40_000)

    expect(world.node('n3').access.canJudge).toBe(false)
    expect(() => world.callerAt('n3', 'leaked')).toThrow(CANNOT_JUDGE)
    world.loses = () => false
    world.pass(5_000)
    expect(world.taking('leaked')).toEqual([])
  })

  test.each(['n1', 'n2'])('ends, and no other, although %s does not hear that node', (deaf) => {
    const world = gossiping({ n1: [ADMIN, LEAKED], n2: [ADMIN, LEAKED], n3: [ADMIN, LEAKED] })
    world.loses = (from, to) => from === 'n3' && to === deaf
    for (const id of ['n1', 'n2']) world.write(id, [ADMIN])

    world.pass(5_000)
    expect(world.taking('leaked')).toEqual([])
    world.pass(120_000, () => expect(world.taking('admin')).toEqual(ALL))
  })

  test('does not work between a restart of that node and the arrival of their lists', () => {
    const world = withStale()
    world.restart('n3', [ADMIN, LEAKED])
    const { files } = world.node('n3')
    expect(files.isInformed()).toBe(false)

    world.loses = (from) => from === 'n3'
    world.pass(1_000)
    expect(files.isInformed()).toBe(false)
    expect(() => world.callerAt('n3', 'leaked')).toThrow(CANNOT_JUDGE)
    world.loses = () => false
    world.pass(1_000)

    expect([files.isInformed(), world.taking('leaked')]).toEqual([true, []])
  })

  test('does not come back if that node restarts while one of them is down', () => {
    const world = withStale()
    world.down.add('n1')

    world.restart('n3', [ADMIN, LEAKED])
    world.pass(2_000)

    expect([world.taking('leaked'), world.taking('admin')]).toEqual([[], ALL])
  })
})

test('a right that most voters have narrowed is as narrow at the other node', () => {
  const wide = clientOf('shop', { read: ['**'], sources: ['**'], may: ['operate', 'observe'] })
  const narrow = clientOf('shop', { read: ['orders.*'], sources: ['/shop'], may: ['observe'] })
  const world = gossiping({ n1: [narrow], n2: [narrow], n3: [{ ...wide, lock: ['a'] }] })

  const caller = world.callerAt('n3', 'shop')!

  expect([caller.may('read', 'orders.eu'), caller.may('read', 'stock')]).toEqual([true, false])
  expect(caller.needToSearch({ readable: true })).toEqual(['orders.*'])
  const rights = ['observe', 'operate', 'backup', 'lock'] as const
  expect(rights.filter((right) => caller.has(right))).toEqual(['observe'])
  caller.needSource('/shop', 0)
  expect(() => caller.needSource('/bank', 0)).toThrow('may not send')
})

test('a majority grants nothing that the file of a node does not', () => {
  const wide = [clientOf('shop', { read: ['**'] }), ADMIN]
  const world = gossiping({ n1: wide, n2: wide, n3: [clientOf('shop', { read: ['a'] })] })

  expect(world.taking('admin')).toEqual(['n1', 'n2'])
  expect(world.callerAt('n3', 'shop')!.needToSearch({ readable: true })).toEqual(['a'])
})

describe('a rollout', () => {
  const mayRead = (caller: Caller | null) => caller?.may('read', 'orders.eu') ?? false

  test.each([
    ['wider rights', ['orders.*'], ['**']],
    ['narrower rights', ['**'], ['orders.*']],
    ['a first file', null, ['orders.*']],
  ])('of %s never refuses what both files allow', (_, before, after) => {
    const old = before && [clientOf('shop', { read: before })]
    const world = gossiping({ n1: old, n2: old, n3: old })
    const worksEverywhere = () =>
      expect(ALL.filter((id) => mayRead(world.callerAt(id, 'shop')))).toEqual(ALL)

    for (const id of ALL) {
      const next = [clientOf('shop', { read: after }), ADMIN]
      if (before === null) world.restart(id, next)
      else world.write(id, next)
      world.pass(70_000, worksEverywhere)
    }

    expect([world.taking('admin'), world.differing()]).toEqual([ALL, []])
  })

  test('of a new token makes it work with the majority, and never earlier', () => {
    const world = gossiping({ n1: [], n2: [], n3: [] })

    world.write('n1', [ADMIN])
    world.pass(5_000, () => expect(world.taking('admin')).toEqual([]))
    world.write('n2', [ADMIN])
    world.pass(200)

    expect(world.taking('admin')).toEqual(['n1', 'n2'])
  })
})

test('a node without a file serves whom most voters serve, under their name', () => {
  const world = gossiping({ n1: null, n2: null, n3: null })
  const stream = world.callerAt('n3', null)!
  const file = [clientOf('shop', { read: ['orders'] })]

  world.restart('n1', file)
  world.pass(1_000)
  expect(world.taking(null)).toEqual(['n2', 'n3'])
  world.restart('n2', file)
  world.pass(1_000)

  expect([world.taking(null), world.taking('other'), world.differing()]).toEqual([[], [], ['n3']])
  expect(stream.stillMay('read', 'orders')).toBe(false)
  const shop = world.callerAt('n3', 'shop')!
  expect([shop.name, shop.may('read', 'orders'), shop.has('publish')]).toEqual([
    'shop',
    true,
    false,
  ])
  expect(world.node('n3').access.everybody.may('publish', 'hooks.code')).toBe(true)
})

test('voters of a release without the annex refuse nothing, also after a rollback', () => {
  const world = gossiping({ n1: [], n2: [], n3: [ADMIN] })
  expect(world.taking('admin')).toEqual([])

  for (const id of ['n1', 'n2']) world.restart(id, [], { isMute: true })
  world.pass(STARTING_MS_MAX + 2_000)

  expect([world.taking('admin'), world.differing()]).toEqual([['n3'], []])
})

test('the last node that runs takes a new token for its rescue', () => {
  const world = gossiping({ n1: [], n2: [], n3: [] })
  world.down.add('n1').add('n2')
  world.pass(5_000)

  world.write('n3', [ADMIN])
  world.pass(200)

  expect(world.taking('admin')).toEqual(['n3'])
})

test('the order in a file makes no difference, but a limit does', () => {
  const shop = (read: string[], more = {}) => clientOf('shop', { read, ...more })
  const world = gossiping({
    n1: [ADMIN, shop(['a', 'b'])],
    n2: [shop(['b', 'a'], { lock: [] }), ADMIN],
    n3: [ADMIN, shop(['a', 'b'], { limits: { streams: 1 } })],
  })

  expect(world.differing()).toEqual(['n3'])
})

describe('with 1,000 clients and 10,000 tokens', () => {
  const many = Array.from({ length: 1_000 }, (_, n) =>
    clientOf(`c${n}`, {
      tokens: Array.from({ length: 10 }, (_, t) => ({ sha256: hashToken(`c${n}-${t}`) })),
      publish: [`team${n}.**`],
    }),
  )

  test('a removal takes less than two seconds', () => {
    const world = gossiping({ n1: many, n2: many, n3: many })

    for (const id of ['n1', 'n2']) world.write(id, many.slice(1))
    world.pass(2_000)

    expect([world.taking('c0-0'), world.taking('c1-0')]).toEqual([[], ALL])
  })

  test('a node without a file has them all within 20 seconds, and no report has a hash', () => {
    const world = gossiping({ n1: many, n2: many, n3: null })

    world.pass(19_000)

    expect([world.taking(null), world.taking('c999-9')]).toEqual([[], ALL])
    expect(JSON.stringify(world.node('n1').access.list!.parts)).not.toContain(hashToken('c0-0'))
  })
})

test('a list arrives although reports are lost', () => {
  const some = Array.from({ length: 300 }, (_, n) => clientOf(`c${n}`))
  const world = gossiping({ n1: null, n2: null, n3: null })
  let count = 0
  world.loses = (from, to) => from === 'n1' && to === 'n3' && ++count % 5 === 0

  for (const id of ['n1', 'n2']) world.restart(id, some)
  world.pass(10_000)

  expect([world.taking(null), world.taking('c299')]).toEqual([[], ALL])
})

test('a list that is garbled, or not the one that was asked for, is dropped', () => {
  const usage = new Usage(() => 0)
  const listOf = (clients: object[]) =>
    new ClientList(partsOf(readClients(JSON.stringify({ clients }))), () => usage)
  const wanted = listOf([ADMIN])
  const download = new ListDownload('n1', wanted.digest, listOf([]))
  const pieceOf = (list: ClientList) => {
    const sender = new ListSender()
    sender.asked({ ...download.request, digest: list.digest }, list)
    return sender.next(4_000)!
  }
  const good = pieceOf(wanted)

  expect(download.take({ ...good, text: 'A'.repeat(good.length) }, usage)).toBeNull()
  expect(download.take({ ...pieceOf(listOf([LEAKED])), id: good.id }, usage)).toBeNull()
  expect(download.take(good, usage)?.digest).toBe(wanted.digest)
})

describe('hooks', () => {
  const digestsOf = (secret: string, ...keys: string[]) => {
    const hooks = [{ name: 'code', kind: 'github', secrets: [secret] }]
    return hookDigestsOf(readHooks(JSON.stringify({ hooks })), keys)
  }

  test('a node with another secret is named, but not one that rotates the secret of the cluster', () => {
    const world = gossiping({ n1: null, n2: null, n3: null })
    world.node('n1').hookDigests = digestsOf('new', 'key')
    world.node('n2').hookDigests = digestsOf('new', 'next key', 'key')
    world.node('n3').hookDigests = digestsOf('old', 'key')

    world.pass(1_000)

    expect([world.differing('HOOKS_FILE'), world.differing()]).toEqual([['n3'], []])
  })

  test('a digest cannot be checked against a guess without the secret of the cluster', () => {
    expect(digestsOf('guess', 'key')).not.toEqual(digestsOf('guess', ''))
  })
})
