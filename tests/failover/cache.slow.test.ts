// The cache on real nodes: programs with copies in their memory read and write a few keys while leaders are killed, sleep,
// or are cut off. Versions rise with each write, so a read is linearizable if its version is not below what anybody
// had seen when it began.

import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { SekaliError } from '../../client/errors.ts'
import { Sekali } from '../../client/sekali.ts'
import { test } from '../fixture.ts'
import { IS_FULL, volume } from '../volume.ts'

const PROGRAMS = volume(5, 30)
const CROWD = 1_000
const KEYS = ['flags', 'prices', 'texts']
const LEADERS = volume(3, 9)
const LONGER_THAN_A_LEASE_MS = 7_000
/** Reads from memory come in rows, so that other programs get their turn. */
const READS_IN_A_ROW = 100

test(`${PROGRAMS} programs never read an old value, whatever happens to ${LEADERS} leaders`, async ({
  newCluster,
}) => {
  const cluster = await newCluster({ hasLinks: true })
  const newest = new Map(KEYS.map((key) => [key, 0]))
  const faults: string[] = []
  const counts = { reads: 0, writes: 0, conflicts: 0 }
  let isOver = false

  const saw = (key: string, version: number, before: number) => {
    if (version < before) faults.push(`${key}: ${version} was read after ${before}`)
    newest.set(key, Math.max(newest.get(key)!, version))
  }
  const use = async (program: number) => {
    const sekali = new Sekali({ nodes: cluster.urls })
    const cache = sekali.cache({ near: true })
    while (!isOver) {
      const key = KEYS[Math.floor(Math.random() * KEYS.length)]!
      for (let reads = 0; reads < READS_IN_A_ROW; reads += 1) {
        const before = newest.get(key)!
        const { version } = await cache.get(key, { load: () => 'loaded' })
        saw(key, version, before)
        counts.reads += 1
      }
      if (Math.random() < 0.1) {
        const before = newest.get(key)!
        const found = await cache.get(key, { load: () => 'loaded' })
        try {
          const { version } = await cache.set(key, program, { ifVersion: found.version })
          saw(key, version, before)
          counts.writes += 1
        } catch (error) {
          if (!(error instanceof SekaliError)) throw error
          counts.conflicts += 1 // or nobody knows
        }
      }
      await sleep(volume(50, 5))
    }
    await sekali.close()
  }

  const programs = Array.from({ length: PROGRAMS }, (_, program) => use(program))
  const failures = [
    async (leader: string) => {
      await cluster.kill(leader)
      cluster.start(leader)
    },
    async (leader: string) => {
      cluster.signal(leader, 'SIGSTOP')
      await sleep(LONGER_THAN_A_LEASE_MS)
      cluster.signal(leader, 'SIGCONT')
    },
    async (leader: string) => {
      cluster.links.set(leader, { cut: 'drop' })
      await sleep(LONGER_THAN_A_LEASE_MS)
      cluster.links.set(leader, {})
    },
  ]
  for (let place = 0; place < LEADERS; place += 1) {
    await failures[place % failures.length]!(await cluster.waitForLeader())
    await cluster.waitForAll()
    await sleep(1_000)
  }
  await expect.poll(() => counts.writes).toBeGreaterThan(LEADERS)
  isOver = true
  await Promise.all(programs)

  expect(faults).toEqual([])
  console.log(counts)
}, 300_000)

test.runIf(IS_FULL)(
  `${CROWD} programs miss the same key at once, and one loads it`,
  async ({ cluster }) => {
    const programs = Array.from({ length: CROWD }, () => cluster.client())
    let loads = 0
    const load = async () => {
      loads += 1
      await sleep(100)
      return { from: 'the database' }
    }

    const found = await Promise.all(programs.map((one) => one.cache().get('catalogue', { load })))

    expect(loads).toBe(1)
    expect(new Set(found.map(({ version }) => version)).size).toBe(1)
  },
)
