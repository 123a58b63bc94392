// The data of each release are summarized and packed in the background. Reads are the same before, during
// and after that, and searches then equal a plain scan.

import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { test } from 'vitest'
import { DataDir } from '../../cluster/local/data-dir.ts'
import { leasePorts } from '../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../cluster/local/processes.ts'
import { NEWEST_LOG_FORMAT } from '../../node/machine/log-format.ts'
import { keepDigits } from '../../node/util/exact-number.ts'
import { plainEvent, plainMatch } from '../node/machine/search/plain-scan.ts'

const RELEASED = path.join(import.meta.dirname, '..', '..', '..', 'shared', 'released')
const RELEASES = ['f166053', '6b9bb8f', '2edddd3', '415e360']
const SAMPLES = 8

async function eventsOf(url: string, parameters: Record<string, string>, reviver?) {
  const events = []
  for (let after: string | null = '0'; after !== null; ) {
    const query = new URLSearchParams({ ...parameters, after, limit: '1000' })
    const page = JSON.parse(await (await fetch(`${url}/events?${query}`)).text(), reviver)
    events.push(...page.events)
    after = page.next
  }
  return events
}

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

// Side by side: each cluster waits a minute before it raises the log format.
test.skipIf(!existsSync(RELEASED)).concurrent.for(RELEASES)(
  '%s',
  async (release, { expect, onTestFinished }) => {
    const directory = mkdtempSync(path.join(tmpdir(), 'sekali-search-'))
    const dataDir = DataDir.open(directory)
    execFileSync('tar', ['-xf', path.join(RELEASED, release, 'data.tar.xz'), '-C', directory])
    const { basePort } = await leasePorts()
    const ids = release === '415e360' ? ['n3', 'n4', 'n5'] : undefined
    const cluster = new ClusterProcesses({ dataDir, count: 3, ids, basePort })
    onTestFinished(() => cluster.stopAll().then(() => rmSync(directory, { recursive: true })))
    cluster.startAll()
    await cluster.waitForAll()
    const [url] = cluster.urls
    const metrics = async () => (await fetch(`${url}/metrics`)).text()
    const read = () => eventsOf(url, { consistency: 'linearizable' }, keepDigits)
    const exact = await read()
    expect(await metrics()).toContain('sekali_pack_bytes{size="stored"} 0\n')
    const format = async () => (await (await fetch(`${url}/cluster`)).json()).log_format
    await expect.poll(format, { timeout: 120_000, interval: 200 }).toBe(NEWEST_LOG_FORMAT)
    for (let isDone = false; !isDone; ) {
      isDone = !/^sekali_(?:pack_pending_blocks|search_blocks\{summary="pending"\}) [1-9]/m.test(
        await metrics(),
      )
      expect(JSON.stringify(await read()) === JSON.stringify(exact)).toBe(true)
    }
    expect(await metrics()).toMatch(/summary="built"} [1-9].*size="stored"} [1-9]/s)

    const all = exact.map((event) => plainEvent(Buffer.from(JSON.stringify(event))))
    const samples = all.filter((_, place) => place % Math.floor(all.length / SAMPLES) === 0)
    const queries = new Map(samples.flatMap(queriesFor).map((one) => [JSON.stringify(one), one]))

    expect(all.length).toBeGreaterThan(5_000)
    for (const [name, query] of queries) {
      const { since, until, contains, where, ...names } = query
      const filters = {
        ...names,
        ...(since && { sinceMs: Date.parse(since), untilMs: Date.parse(until) }),
        ...{ contains: contains && [contains], where: where && [where] },
      }
      const positions = (events) => events.map(({ position }) => position)
      const expected = all.filter((event) => plainMatch(event, filters))
      expect(positions(await eventsOf(url, query)), name).toEqual(positions(expected))
    }
  },
)
