// Consumer groups at a large size, each on a new node: many dead messages, a long backlog, and many topics.
//
//   node tests/tools/jobs/large-groups.ts [dead] [backlog] [topics]

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { GiveUp, Sekali } from '../../../client/index.ts'
import { startCluster } from '../../../cluster/testing.ts'

const BATCH = 1_000

async function fill(sekali, count, eventOf) {
  for (let first = 0; first < count; first += BATCH)
    await Promise.all(Array.from({ length: BATCH }, (_, at) => sekali.publish(eventOf(first + at))))
}

async function msOf(run) {
  const startMs = performance.now()
  await run()
  return Math.round(performance.now() - startMs)
}

async function workOff(sekali, count, handle) {
  const { promise, resolve } = Promise.withResolvers()
  let left = count
  const options = { order: 'source', concurrency: 256, onError() {} }
  const worker = sekali.work('jobs', options, (message) => {
    left -= 1
    if (left === 0) resolve()
    handle(message)
  })
  await promise
  await worker.stop()
}

async function dead(sekali) {
  const count = 200_000
  const group = sekali.queue.group('jobs', 'default')
  await fill(sekali, count, (number) => ({ topic: 'jobs', source: `customer-${number}` }))
  await workOff(sekali, count, ({ id, source }) => {
    throw new GiveUp(`the mail server refused the invoice ${id} for ${source}@example.com`)
  })
  assert.equal((await group.info())[0].dead, count)
  await sekali.publish({ topic: 'jobs', source: 'customer-0' })
  const newMs = await msOf(() => workOff(sekali, 1, () => {}))
  const done = new Set()
  const redrives = []
  while (done.size < count) {
    redrives.push((await group.redrive()).count)
    assert(redrives.at(-1) > 0)
    await workOff(sekali, redrives.at(-1), ({ id }) => done.add(id))
  }
  assert.equal((await group.info())[0].dead, 0)
  return `beside ${count} dead messages, a new job took ${newMs} ms; redrives ran ${redrives.join(' + ')}`
}

async function backlog(sekali) {
  await fill(sekali, 1_000_000, (number) => ({ topic: 'bulk', event_id: `${number}` }))
  let began = Promise.withResolvers()
  sekali.work(['bulk', 'urgent'], { concurrency: 8 }, async ({ topic }) => {
    if (topic === 'urgent') began.resolve()
    await sleep(20)
  })
  const times = []
  while (times.length < 20) {
    began = Promise.withResolvers()
    times.push(await msOf(() => Promise.all([sekali.publish({ topic: 'urgent' }), began.promise])))
    await sleep(250)
  }
  return `beside a million waiting jobs, urgent ones began at most ${Math.max(...times)} ms after their publish`
}

/** Ten events arrive each second, and the span has two recounts. */
async function topics(sekali, node) {
  const count = 10_000
  const eventOf = (number) => ({ topic: `tenants.${(number * 7_919) % count}` })
  const scrape = async () => (await fetch(`${node}/metrics`)).text()
  const cpuSeconds = async () => Number(/^process_cpu_seconds_total (.*)/m.exec(await scrape())[1])
  await fill(sekali, 5 * count, eventOf)
  let sent = 0
  const arrivals = setInterval(() => sekali.publish(eventOf(sent++)), 100)
  await sleep(20_000)
  const filled = await cpuSeconds()
  await sleep(30_000)
  const without = ((await cpuSeconds()) - filled) / 30
  const group = sekali.queue.group('tenants.*', 'default')
  await group.setUp()
  const pauses = []
  const scrapes = []
  const before = await cpuSeconds()
  while (scrapes.length < 6) {
    await sleep(15_000)
    scrapes.push(await msOf(scrape))
    pauses.push(await msOf(() => group.pause()))
    await group.resume()
  }
  await sleep(5_000)
  const cores = ((await cpuSeconds()) - before) / 95
  clearInterval(arrivals)
  return `with ${count} topics, a pause took at most ${Math.max(...pauses)} ms and a scrape ${Math.max(...scrapes)} ms; the whole node used ${cores.toFixed(3)} cores, and ${without.toFixed(3)} without the group`
}

const named = process.argv.slice(2)
for (const measure of [dead, backlog, topics]) {
  if (named.length > 0 && !named.includes(measure.name)) continue
  const cluster = await startCluster({ nodes: 1, env: { FSYNC: 'on' } })
  const sekali = new Sekali({ nodes: cluster.nodes })
  try {
    console.log(await measure(sekali, cluster.nodes[0]))
  } finally {
    await sekali.close()
    await cluster.close()
  }
}
