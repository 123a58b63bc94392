// A client stays with its cluster, and nothing of an old cluster counts in a new one.

import { describe, expect, test } from 'vitest'
import type { SekaliOptions } from '../../../../client/sekali.ts'
import { LockWorld } from '../locks/lock-world.ts'
import { A, B, C, eventNumber, json } from '../world.ts'

const REFUSED = Object.assign(new Error('connect'), { code: 'ECONNREFUSED' })

async function scene(
  options: Partial<SekaliOptions>,
  identities = { [A]: 'x', [B]: 'x', [C]: 'x' },
) {
  const world = new LockWorld()
  const down = new Set<string>()
  const warnings: string[] = []
  for (const [url, identity] of Object.entries(identities)) world.identities.set(url, identity)
  world.members = [A, B, C].map((url) => ({ node_id: url, url }))
  world.intercept = (url) => (down.has(url) ? Promise.reject(REFUSED) : null)
  const sekali = world.client({ ...options, onWarning: (text) => warnings.push(text) }, () => 0.2)
  await world.drive(sekali.publish(eventNumber(0)))
  const publishedAt = async (deadlineMs = 5_000) => {
    await world.drive(sekali.publish(eventNumber(1), { deadlineMs }))
    return world.asked.at(-1)!.url
  }
  const replace = (...urls: string[]) => {
    for (const url of urls) world.identities.set(url, 'y')
  }
  return { world, down, warnings, sekali, publishedAt, replace }
}

describe('a node of another cluster', () => {
  test('that was discovered gets nothing, however long the named one is down', async () => {
    const { world, down, warnings, publishedAt } = await scene(
      { nodes: A },
      { [A]: 'x', [B]: 'y', [C]: 'y' },
    )
    down.add(A)

    await expect(publishedAt()).rejects.toMatchObject({ code: 'unreachable' })
    down.clear()

    expect(await publishedAt()).toBe(A)
    expect(world.asked.map(({ url }) => url)).toEqual([A, A])
    expect(warnings).toContainEqual(expect.stringMatching(/a node of another cluster at http:..b/))
  })

  test('that has no identity yet is recognized, too', async () => {
    const { world, publishedAt } = await scene({ nodes: [A, B] })
    world.identities.delete(A)

    expect(await publishedAt()).toBe(B)
  })

  test('is passed over as long as one node of the own cluster responds', async () => {
    const { sekali, replace, publishedAt } = await scene({ nodes: [A, B, C] })
    replace(A, B)

    expect(await publishedAt()).toBe(C)
    expect(sekali.history).toBe('x')
  })

  test('at one address of three does not win while the other two are down', async () => {
    const { sekali, down, replace, publishedAt } = await scene({ nodes: [A, B, C] })
    replace(A)
    down.add(B).add(C)

    await expect(publishedAt()).rejects.toMatchObject({ code: 'unreachable' })
    expect(sekali.history).toBe('x')
  })

  test('behind the only address does not win while some connections reach the own cluster', async () => {
    const { world, sekali, publishedAt } = await scene({ nodes: A, token: 't' })
    let requests = 0
    world.identities.get = () => (++requests % 10 < 2 ? 'x' : 'y')

    for (let call = 0; call < 5; call++) await publishedAt(30_000)

    expect(sekali.history).toBe('x')
  })

  test('that refuses the token of a new client does not become its cluster', async () => {
    const world = new LockWorld()
    world.identities.set(A, 'y').set(B, 'x')
    world.script(A, { code: 'unauthenticated' })
    const sekali = world.client()

    await world.drive(sekali.publish(eventNumber(0)))

    expect(sekali.history).toBe('x')
  })
})

test('calls with short deadlines reach a new cluster, although the discovered addresses hang', async () => {
  const { world, sekali, replace, publishedAt } = await scene({ nodes: A })
  replace(A)
  for (const url of [B, C]) world.script(url, 'hangs')

  for (let call = 0; call < 4; call += 1) await publishedAt(2_000).catch(() => {})

  expect(sekali.history).toBe('y')
})

describe.each([[[A]], [[A, B, C]]])('when %j lead to a new cluster', (nodes) => {
  test('the next call goes there, with one warning', async () => {
    const { world, sekali, warnings, replace, publishedAt } = await scene({ nodes })
    replace(A, B, C)

    await publishedAt()

    expect(world.nowMs).toBeLessThan(1_000)
    expect(sekali.history).toBe('y')
    expect(warnings).toEqual([expect.stringMatching(/^the client finds another cluster/)])
  })

  test('a call for one node goes there, too', async () => {
    const { world, sekali, replace } = await scene({ nodes })
    replace(A, B, C)
    world.script(A, { code: 'not_found' })

    expect(await world.failure(sekali.stats(A))).toMatchObject({ code: 'not_found' })
    expect(sekali.history).toBe('y')
  })

  test('a lock is lost, and its token is never sent there', async () => {
    const { world, sekali, replace } = await scene({ nodes })
    const lock = await world.drive(sekali.lock('invoices'))
    const before = world.asked.length
    replace(A, B, C)

    const guarded = [
      sekali.publish(eventNumber(2), { ifHeld: lock }),
      sekali.cache().set('k', 1, { ifHeld: lock }),
    ]
    const errors = await world.drive(
      Promise.all(guarded.map((call) => call.catch((error) => error))),
    )
    await lock.release()
    await world.pass(10_000)

    expect(errors).toMatchObject([{ code: 'not_held' }, { code: 'not_held' }])
    expect(lock.signal.reason.message).toMatch(/replaced/)
    expect(world.asked.slice(before)).toEqual([])
  })

  test('a read does not wait for a position of the old one', async () => {
    const { world, sekali, replace } = await scene({ nodes })
    const page = () => json(200, { events: [], next: null }, { 'sekali-position': '70' })
    for (const url of nodes) world.script(url, page)
    await world.drive(sekali.get('orders', 'o-1'))
    replace(A, B, C)

    await world.drive(sekali.get('orders', 'o-1'))

    expect(world.asked.at(-1)!.path).not.toContain('min_position')
  })
})
