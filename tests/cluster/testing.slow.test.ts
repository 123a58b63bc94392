// Uses startCluster() as the tests of a user do.

import { expect, test } from 'vitest'
import { Sekali } from '../../client/sekali.ts'
import { startCluster } from '../../cluster/testing.ts'

const event = (event_id: string) => ({ topic: 'orders', event_id })

test('one node keeps what it was told when it is killed', async () => {
  await using cluster = await startCluster()
  const sekali = new Sekali({ nodes: cluster.nodes })

  const before = await sekali.publish(event('1'))
  await cluster.kill()
  await cluster.restart('n1')
  const after = await sekali.publish(event('1'))
  await sekali.close()

  expect([before.outcome, after.outcome]).toEqual(['accepted', 'duplicate'])
})

test('three nodes go on without their leader, killed or cut off, and are healed', async () => {
  await using cluster = await startCluster({ nodes: 3 })
  const sekali = new Sekali({ nodes: cluster.nodes })

  const killed = await cluster.kill()
  await sekali.publish(event('1'))
  await cluster.heal()
  const lone = await cluster.partition()
  await sekali.publish(event('2'))
  const leader = await cluster.leader()
  await cluster.heal()
  await sekali.close()

  expect(killed).toMatch(/^n[123]$/)
  expect(leader).not.toBe(lone)
})

test('its nodes end with the block that uses it', async () => {
  let nodes: readonly string[]
  {
    using cluster = await startCluster()
    nodes = cluster.nodes
    await expect(cluster.kill('n2')).rejects.toThrow('there is no node n2, only n1')
  }

  await expect(fetch(`${nodes[0]}/livez`)).rejects.toThrow()
})
