// The store and the backup of each release open with all their events and ids. Reads are the same before,
// during and after the conversion to today's format, and searches then equal a plain scan.

import { readdirSync } from 'node:fs'
import path from 'node:path'
import { NEWEST_LOG_FORMAT } from '../../node/machine/formats/log-format.ts'
import { test } from '../fixture.ts'
import { plainEvent, plainMatch } from '../node/machine/search/plain-scan.ts'
import { IS_FULL, volume } from '../volume.ts'
import { call, contentOf, eventsOf, isAtRest, publishAll } from './content.ts'
import { groupsOf, workOnGroups } from './groups.ts'
import { jobsOf, shipLogs, takeJobs } from './jobs-and-logs.ts'
import { ARCHIVES, codeOf, expectedOf, ROOT, unpack } from './releases.ts'
import { takeOver } from './shipper.ts'

const SAMPLES = volume(1, 8)

function queriesFor({ topic, source, timestamp, texts, fields }) {
  const text = texts.findLast((one) => one !== '')?.slice(0, 50)
  const isAskable = ([name, value]) => /^[^:]+$/.test(name) && (value.text ?? value).length < 500
  const [name, value] = fields.findLast(isAskable) ?? []
  const sinceMs = Date.parse(timestamp)
  const [since, until] = [sinceMs, sinceMs + 1_000].map((ms) => new Date(ms).toISOString())
  return [
    { topic: topic.replace(/[^./]+/, '*') },
    { source },
    { since, until },
    ...(text ? [{ contains: text.toWellFormed() }] : []),
    ...(name ? [{ where: `${name}:${value.text ?? value}` }] : []),
  ]
}

// Side by side: a cluster in the format of the last release waits a minute before it raises it.
test.concurrent.for(ARCHIVES)(
  'the $kind of $release',
  async ({ release, kind }, { expect, directory, newCluster }) => {
    const { jobs, groups, events, sha256 } = expectedOf(release)
    const expected = { events, sha256 }
    unpack(release, kind, directory)
    const source =
      kind === 'store'
        ? { data: directory }
        : { env: { RESTORE_FROM: path.join(directory, 'backup') } }

    const cluster = await newCluster({ count: 1, ...source })

    const [url] = cluster.urls
    expect(await contentOf(url)).toEqual(expected)
    if (groups !== undefined) expect(await groupsOf(url)).toEqual(groups.states)
    const format = async () => (await call(`${url}/cluster`)).log_format
    await expect.poll(format, { timeout: 120_000, interval: 500 }).toBe(NEWEST_LOG_FORMAT)
    for (let isDone = false; !isDone;) {
      isDone = await isAtRest(url)
      expect(await contentOf(url)).toEqual(expected)
      // The small volume reads once during the conversion, because a read of all events is expensive.
      if (!IS_FULL)
        await expect.poll(() => isAtRest(url), { timeout: 480_000, interval: 1_000 }).toBe(true)
    }
    expect(await (await fetch(`${url}/metrics`)).text()).toMatch(
      /summary="built"} [1-9].*size="stored"} [1-9]/s,
    )
    const isWrong = ({ outcome, position }, place) =>
      outcome !== 'duplicate' || position !== place + 1
    expect((await publishAll(url)).filter(isWrong)).toEqual([])
    if (jobs !== undefined) {
      expect(await jobsOf(url)).toEqual(jobs)
      expect(await takeJobs(url)).toEqual(['due', 'early', 'replayed', 'waiting'])
      await shipLogs(url, ROOT, directory)
      expect(await contentOf(url)).toEqual(expected)
    }
    if (groups !== undefined) {
      expect(await groupsOf(url)).toEqual(groups.states)
      expect(await workOnGroups(url, groups.tokens)).toEqual(groups.work)
    }
    expect(await call(`${url}/stats`)).toMatchObject({ conflicts: 0 })
    // A node that cannot read its store would set it aside, and replay its log.
    expect(readdirSync(cluster.dataDir.nodeDir('n1'))).not.toContain('state.damaged')

    const all = (await eventsOf(url)).map((event) => plainEvent(Buffer.from(JSON.stringify(event))))
    const samples = all.filter((_, place) => place % Math.floor(all.length / SAMPLES) === 0)
    const queries = new Map(samples.flatMap(queriesFor).map((one) => [JSON.stringify(one), one]))

    for (const [name, query] of queries) {
      const { since, until, contains, where, ...names } = query
      const filters = {
        ...names,
        ...(since && { sinceMs: Date.parse(since), untilMs: Date.parse(until) }),
        ...{ contains: contains && [contains], where: where && [where] },
      }
      const positions = (some) => some.map(({ position }) => position)
      const matching = all.filter((event) => plainMatch(event, filters))
      expect(positions(await eventsOf(url, query)), name).toEqual(positions(matching))
    }
  },
)

const SHIPPERS = [...new Set(ARCHIVES.map(({ release }) => release))].filter(
  (release) => expectedOf(release).takeover !== undefined,
)

test.concurrent.for(SHIPPERS)(
  'the state of the shipper of %s',
  async (release, { expect, directory, newCluster }) => {
    const { written } = expectedOf(release).takeover
    const cluster = await newCluster({ count: 1 })

    const takeover = await takeOver(cluster.url('n1'), codeOf(release, directory), ROOT, directory)

    expect(takeover).toEqual({ written, stored: written, distinct: written })
  },
)
