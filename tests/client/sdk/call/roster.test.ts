// Which node is asked next, and what a client keeps of what it is told about nodes.

import { describe, expect, test } from 'vitest'
import { Roster } from '../../../../client/sdk/call/roster.ts'
import { A, B, C, World } from '../world.ts'

const fresh = (...urls: string[]): Roster => new Roster(urls, () => 0)

describe('the next node', () => {
  test('is the one that failed longest ago', () => {
    const roster = fresh(A, B, C)

    const asked = Array.from({ length: 7 }, () => {
      const node = roster.pick()
      roster.failed(node)
      return node.url
    })

    expect(asked).toEqual([A, B, C, A, B, C, A])
  })

  test('stays when it answers, and its failures are forgotten', () => {
    const roster = fresh(A, B, C)
    roster.failed(roster.pick())
    roster.answered(roster.pick(), 'b')

    expect(roster.pick().url).toBe(B)
  })

  test('is left only once when several calls fail at it together', () => {
    const roster = fresh(A, B, C)
    const node = roster.pick()

    for (let call = 0; call < 4; call += 1) roster.failed(node)

    expect(roster.pick().url).toBe(B)
  })

  test('is the leader, among those learned that never failed', () => {
    const roster = fresh(A)
    roster.learn([
      { node_id: 'b', url: B },
      { node_id: 'c', url: C },
    ])
    roster.leads('c')
    roster.failed(roster.pick())

    expect(roster.pick().url).toBe(C)
  })

  test('is one that the user named rather than one learned', () => {
    const roster = fresh(A, B)
    roster.learn([{ node_id: 'c', url: C }])
    roster.leads('c')
    roster.failed(roster.pick())

    expect(roster.pick().url).toBe(B)
  })
})

describe('the leader', () => {
  const led = (...urls: string[]): Roster => {
    const roster = fresh(...urls)
    roster.answered(roster.nodes[0]!, 'a')
    roster.learn([
      { node_id: 'b', url: B },
      { node_id: 'c', url: C },
    ])
    roster.leads('b')
    return roster
  }
  const picked = (roster: Roster) => [roster.pick(true).url, roster.pick().url]

  test('is asked for what only it can do, and reads stay where they are', () => {
    const roster = led(A, B, C)
    expect(picked(roster)).toEqual([B, A])
    roster.leads('c')
    expect(picked(roster)).toEqual([C, A])
    roster.leads('')
    expect(picked(roster)).toEqual([A, A])
  })

  test('is left alone after a failure until it is elected again', () => {
    const roster = led(A, B, C)
    roster.failed(roster.nodes[1]!)
    expect(picked(roster)).toEqual([A, A])
    roster.leads('c')
    roster.leads('b')

    expect(picked(roster)).toEqual([B, A])
  })

  test('is that of the newest term, whatever nodes that lag say', () => {
    const roster = led(A, B, C)
    roster.leads('c', 7)
    roster.leads('b', 6)

    expect(picked(roster)).toEqual([C, A])
  })

  test('is not looked for behind the only address that the user has given', () => {
    expect(picked(led(A))).toEqual([A, A])
  })

  test('may be one whose address is not the one that it tells', () => {
    const roster = led(A, 'http://localhost:8002')
    expect(picked(roster)).toEqual([A, A])
    const [unnamed] = roster.unnamed
    roster.answered(unnamed!, 'b')

    expect(picked(roster)).toEqual(['http://localhost:8002', A])
    expect(roster.unnamed).toEqual([])
  })
})

describe('what is known of nodes', () => {
  test('one node is kept once, whatever its addresses', () => {
    const roster = fresh('http://localhost:8001/', 'http://localhost:8002')
    roster.answered(roster.pick(), 'n1')
    roster.learn([
      { node_id: 'n1', url: 'http://10.0.0.1:8001' },
      { node_id: 'n2', url: 'http://10.0.0.2:8001' },
      { node_id: 'n2', url: 'http://10.0.0.2:8001/' },
    ])
    expect(roster.nodes.map(({ url }) => url)).toEqual([
      'http://localhost:8001',
      'http://localhost:8002',
      'http://10.0.0.2:8001',
    ])
    roster.answered(roster.nodes[1]!, 'n2')

    expect(roster.nodes.map(({ url }) => url)).toEqual([
      'http://localhost:8001',
      'http://localhost:8002',
    ])
  })

  test('a learned node that moved is found at its new address', () => {
    const roster = fresh(A)
    roster.learn([{ node_id: 'b', url: B }])
    roster.learn([{ node_id: 'b', url: C }])

    expect(roster.nodes.map(({ url }) => url)).toEqual([A, C])
  })

  test('with a token, a learned node is used only over https', () => {
    const roster = new Roster(['http://a.test:8001'], () => 0, true)

    roster.learn([
      { node_id: 'n1', url: 'http://a.test:8001' },
      { node_id: 'n2', url: 'http://b.test:8001' },
      { node_id: 'n3', url: 'https://c.test:8001' },
    ])

    const urls = roster.nodes.map(({ url }) => url)
    expect(urls).toEqual(['http://a.test:8001', 'https://c.test:8001'])
  })

  test('a cluster that claims thousands of members is not believed', () => {
    const roster = fresh(A)
    roster.learn(
      Array.from({ length: 5_000 }, (_, at) => ({ node_id: `n${at}`, url: `http://n${at}.test` })),
    )

    expect(roster.nodes.length).toBeLessThan(100)
  })

  test('a node can be named by id or URL; an id that is not known cannot', () => {
    const roster = fresh(A)
    roster.learn([{ node_id: 'b', url: B }])

    expect(roster.find('b')?.url).toBe(B)
    expect(roster.find(`${A}/`)?.url).toBe(A)
    expect(roster.find(C)?.url).toBe(C)
    expect(roster.find('z')).toBeNull()
  })

  test('a list that is not there is named', () => {
    const nodes = process.env.NO_SUCH_VARIABLE as string

    expect(() => new World().client({ nodes })).toThrow(/^nodes is undefined; it must be the URL/)
  })

  test.each([[[]], [['']], [['localhost:8001']], [['ftp://a']]])('%j is refused', (urls) => {
    expect(() => fresh(...urls)).toThrow(TypeError)
  })
})
