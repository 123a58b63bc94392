// One of three nodes is down while an event is acknowledged. Another is put back to an old copy of its disk,
// and those two go on without the event. The third has its last copy, and must keep it.

import { cpSync, existsSync, renameSync, rmSync } from 'node:fs'
import { expect } from 'vitest'
import { until } from '../cluster/follow-world.ts'
import { compare } from '../cluster/load.ts'
import { SHORT_LOG, test } from '../fixture.ts'
import { idsIn } from '../node/capabilities/retention/tools.ts'
import { drawn } from '../volume.ts'
import { nodeOf } from './last-copy.ts'

const order = (node, event_id) => node.post('/publish', { topic: 'orders', event_id })

/** `isSameTerm`: both histories go on with an election after the copy, so their terms are usually equal. */
async function forked(newCluster, isSameTerm) {
  const cluster = await newCluster({ env: { ...SHORT_LOG, ELECTION_TIMEOUT_MS: '1200' } })
  const keeper = nodeOf(cluster, await cluster.waitForAll())
  const others = cluster.ids.filter((id) => id !== keeper.id).map((id) => nodeOf(cluster, id))
  const [reverted, absent] = others
  await keeper.compactLog()
  for (const node of others) await node.untilOk('/events?topic=none&consistency=linearizable')
  for (const { id } of isSameTerm ? [...others, keeper] : others) await cluster.stop(id)
  cpSync(reverted.folder, `${reverted.folder}.old`, { recursive: true })
  for (const { id } of isSameTerm ? [reverted, keeper] : [reverted]) cluster.start(id)
  await keeper.untilOk('/events?topic=none&consistency=linearizable')
  await order(keeper, 'paid')
  const { term } = await keeper.json('/stats')
  await keeper.untilOk('/events/orders/paid')
  await Promise.all([keeper, reverted].map(({ id }) => cluster.kill(id, 'SIGKILL')))

  rmSync(reverted.folder, { recursive: true })
  renameSync(`${reverted.folder}.old`, reverted.folder)
  await until('the new history has reached its term', async () => {
    for (const { id } of others) if (cluster.pid(id) !== null) await cluster.stop(id)
    for (const { id } of others) cluster.start(id)
    await absent.untilOk('/readyz')
    return (await absent.json('/stats')).term >= (isSameTerm ? term : term + 1)
  })
  for (let number = 0; number < 5; number++) await order(absent, `later-${number}`)
  return { cluster, keeper, others }
}

test.for(
  drawn(
    [
      { what: 'entries of a later term', isSameTerm: false, isCompacted: false },
      { what: 'entries of its own term', isSameTerm: true, isCompacted: false },
      { what: 'a snapshot', isSameTerm: false, isCompacted: true },
    ],
    1,
  ),
)(
  'a node that gets $what from another history keeps its events, and says how to save them',
  async ({ isSameTerm, isCompacted }, { newCluster }) => {
    const { cluster, keeper, others } = await forked(newCluster, isSameTerm)
    if (isCompacted) for (const node of others) await node.compactLog()

    cluster.start(keeper.id)

    await until('it has diverged', async () =>
      Boolean((await keeper.json('/stats'))?.node.diverged_from),
    )
    expect(keeper.output()).toContain('old copy')
    expect((await keeper.get('/readyz')).status).toBe(503)
    expect(await compare(cluster.urls)).toEqual({
      code: 1,
      text: expect.stringContaining(`FORKED: ${keeper.id}`),
    })
    expect(await idsIn(await keeper.savedAndRestored(), '?topic=orders')).toContain('paid')
    await order(others[0], 'the majority goes on')
    await cluster.kill(keeper.id, 'SIGKILL')
    if (keeper.output().includes('the digests differ, and no store is damaged')) {
      for (const { id } of others) await cluster.stop(id)
      cluster.start(keeper.id)
      await keeper.untilOk('/livez')
      expect((await keeper.json('/stats')).node).toHaveProperty('diverged_from')
      await cluster.kill(keeper.id, 'SIGKILL')
    }
    cluster.start(keeper.id, { RESCUE: 'on' })
    await keeper.untilOk('/events/orders/paid')
    expect(existsSync(`${keeper.state}.damaged`)).toBe(false)
  },
)
