// Kills or pauses the leader under load, again and again. It measures how soon a new publish is
// acknowledged through another node, and how many publishes fail.
//
// The load has 64 requests at the same time, through the other nodes. When the leader dies, one
// extra request goes to each of these nodes. The first answer to an extra request ends the outage.
// Answers to older requests do not count, because the old leader may have committed them. The extra
// requests use connections that were used before, as those of real clients.

import { setTimeout as sleep } from 'node:timers/promises'
import { spreadOf } from '../../chaos/meter.ts'
import { publishing } from '../load.ts'
import type { Line } from '../results.ts'
import type { Bench } from '../types.ts'

const IN_FLIGHT = 64
const BEFORE_MS = 1_000
const AFTER_MS = 1_500
/** A longer outage means that the failover did not work. */
const OUTAGE_MS_MAX = 60_000

export async function failover(bench: Bench): Promise<Line[]> {
  const { signal, kills } = bench.options
  const outages: number[] = []
  let failed = 0
  for (let kill = 1; kill <= kills; kill += 1) {
    bench.tell(`${signal} of the leader, ${kill} of ${kills}`)
    const outage = await failOnce(bench)
    outages.push(outage.milliseconds)
    failed += outage.failed
  }
  const { median, max } = spreadOf(outages)!
  const values = {
    [`first acknowledgement, median of ${kills}`]: { value: median, unit: 'ms' },
    'first acknowledgement, slowest': { value: max, unit: 'ms' },
    'failed publishes': { value: failed, unit: '' },
  }
  return [{ label: `failover ${signal}`, values }]
}

async function failOnce(bench: Bench): Promise<{ milliseconds: number; failed: number }> {
  const { cluster, options } = bench
  const leader = await cluster.waitForLeader()
  const urls = cluster.urls.filter((url) => url !== cluster.url(leader))
  const load = publishing(bench, { inFlight: IN_FLIGHT, urls })
  const extra = urls.map((url) => publishing(bench, { inFlight: 1, urls: [url] }))
  const sendExtra = () =>
    extra.map((each) => each.run(OUTAGE_MS_MAX, ({ operations }) => operations > 0))

  let isOver = false
  const running = load.run(OUTAGE_MS_MAX, () => isOver)
  await Promise.all(sendExtra())
  await sleep(BEFORE_MS)
  const startMs = performance.now()
  const { signal } = options
  const struck = signal === 'SIGKILL' ? cluster.kill(leader) : cluster.signal(leader, signal)
  const answers = sendExtra()
  await Promise.race(answers)
  const milliseconds = performance.now() - startMs
  await struck
  await sleep(AFTER_MS)
  isOver = true
  const results = [await running, ...(await Promise.all(answers))]
  for (const each of [load, ...extra]) each.close()

  if (cluster.pid(leader) === null) cluster.start(leader)
  else cluster.signal(leader, 'SIGCONT')
  await cluster.waitForAll()
  return { milliseconds, failed: results.reduce((sum, { failed }) => sum + failed, 0) }
}
