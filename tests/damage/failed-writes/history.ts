// One process of the history: it checks what earlier ones have acknowledged, and goes on from there.
//
//   history.ts DIRECTORY STEPS_DONE LIFE
//
// It prints a line for each step that is acknowledged. After an injected error it ends with SIGKILL, as a node does.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeSync } from 'node:fs'
import path from 'node:path'
import { inspect } from 'node:util'
import { isRefusal } from '../../../cluster/local/exits.ts'
import { QueueMachine } from '../../../node/capabilities/queue/replicated/queue-machine.ts'
import { RetentionMachine } from '../../../node/capabilities/retention/retention-machine.ts'
import { exitCodeOf } from '../../../node/exit-codes.ts'
import { readPublish } from '../../../node/front/ingest/read-publish.ts'
import { NEWEST_LOG_FORMAT } from '../../../node/machine/formats/log-format.ts'
import { clock, startNode, until } from './nodes.ts'

const [directory, done, life] = process.argv.slice(2)
const LIMITS = { batchEventsMax: 100, bodyBytesMax: 100_000, eventBytesMax: 100_000 }
const INJECTED = /EIO|ENOSPC|Input\/output error|No space left/

function onFatal(error) {
  const text = inspect(error)
  writeSync(2, `${text}\n`)
  const mayRestart = !isRefusal(exitCodeOf(error)) && !text.includes('gives up its store')
  if (INJECTED.test(text) && mayRestart) process.kill(process.pid, 'SIGKILL')
  process.reallyExit(1)
}
process.on('uncaughtException', onFatal)

const start = (id, repairs = false) =>
  startNode(id, { directory, life: Number(life), onFatal, repairs })

async function startVoter(repairs = false) {
  const node = await start('n1', repairs)
  await until(
    () => node.backend.unready().length === 0 && node.machine.records.format === NEWEST_LOG_FORMAT,
  )
  return node
}

let voter = await startVoter()

const ask = async (capability, op) =>
  (await voter.backend.request([[capability, op]], clock.nowMs + 10_000))[0]
const range = (first, length) => Array.from({ length }, (_, place) => first + place)
const textAt = async (position) => Buffer.from((await voter.machine.at([position]))[0]).toString()

/** As the scheduler does it: a step of a job that fails is tried again. */
async function job(step) {
  for (let failures = 0; ; await until()) {
    try {
      if (!(await step())) return
    } catch (error) {
      if (++failures === 20) throw error
    }
  }
}

function publish(topic, first, count, stem = '') {
  const positions = range(first, count)
  const events = positions.map((at) => ({
    topic,
    event_id: `${stem}${at}`,
    payload: { text: `<${at}>`.repeat(20) },
  }))
  const batch = readPublish(Buffer.from(JSON.stringify(events)), {
    format: 'json',
    limits: LIMITS,
    receivedAtMs: 0,
  })
  return {
    run: () => voter.backend.publish(batch, clock.nowMs + 10_000),
    async check() {
      if (topic === 'expiring' && voter.machine.cuts.ids.highest > 0) return
      assert.deepEqual(await voter.machine.positionsOf(events), positions)
      assert.ok((await textAt(first)).includes(`<${first}>`))
    },
  }
}

/** Each has a group of its own, whose record no later checkpoint saves again. */
const work = (position) => ({
  async run() {
    const { group } = await ask('queue', {
      type: 'setUp',
      topic: 'orders',
      group: `${position}`,
      after: position - 1,
      settings: {},
    })
    await ask('queue', {
      type: 'stock',
      group,
      after: position - 1,
      to: position,
      matches: [[position]],
    })
    const attempt = `${position}`
    await ask('queue', { type: 'take', group, attempt, request: life, max: 1, ttlMs: 60_000 })
    await ask('queue', { type: 'ack', group, positions: [position] })
  },
  check() {
    const group = voter.backend.machine(QueueMachine).group('orders', `${position}`)
    assert.ok(group.frontier >= position && !group.has(position))
  },
})

const erase = (position) => ({
  run: () => ask('retention', { type: 'erase', erasure: { events: [[position, 100, 'orders']] } }),
  check: async () => assert.equal(await textAt(position), ''),
})

const expire = (to) => ({
  async run() {
    await ask('retention', {
      type: 'set',
      rules: [{ topic: 'expiring', maxAgeSec: 60, maxIdAgeSec: 60 }],
    })
    const [{ number }] = voter.backend.machine(RetentionMachine).rules
    await ask('retention', { type: 'vote', node: 'n1', members: 1, votes: [[number, to, to]] })
  },
  check: () => assert.equal(voter.machine.cuts.ids.upTo('expiring'), to),
})

const checkpoint = { run: () => job(() => voter.replica.checkpoint()) }

const purge = (position) => ({
  run: () =>
    job(async () => {
      const step = await voter.machine.maintenance.purge()
      if (step === 'checkpoint') await voter.replica.checkpoint()
      return step !== 'done'
    }),
  check() {
    const state = path.join(directory, 'n1', 'state')
    for (const name of readdirSync(state).filter((name) => name.endsWith('.ldb')))
      assert.ok(
        !readIfThere(path.join(state, name)).includes(`<${position}>`),
        `${name} has an erased event`,
      )
  },
})

function readIfThere(file) {
  try {
    return readFileSync(file)
  } catch (error) {
    if (error.code === 'ENOENT') return ''
    throw error
  }
}

const pack = {
  async run() {
    await job(() => voter.machine.maintenance.pack())
    await job(() => voter.machine.maintenance.saveFilter())
    assert.ok(voter.machine.packing().storedBytes > 0)
  },
}

async function copyToLearner() {
  assert.ok(voter.replica.glance().firstIndex > 1)
  const learner = await start('n2')
  await until(() => learner.machine.appliedIndex === voter.replica.glance().last.index)
  const { appliedIndex } = learner.machine
  assert.deepEqual(learner.machine.digestsAt(appliedIndex), voter.machine.digestsAt(appliedIndex))
  while (!(await learner.machine.maintenance.scrub()));
  await until()
  await learner.stop()
}

const snapshot = {
  async run() {
    await ask('members', {
      type: 'add',
      node: 'n2',
      peerUrl: 'http://n2:9000',
      known: { n1: 'http://n1:9000' },
    })
    await copyToLearner()
  },
  check: copyToLearner,
}

const restart = (repairs) => ({
  async run() {
    await voter.stop()
    voter = await startVoter(repairs)
  },
})

const STEPS = [
  publish('orders', 1, 10),
  publish('expiring', 11, 20),
  work(1),
  checkpoint,
  publish('logs', 31, 30, `${'a'.repeat(32)}-`),
  work(2),
  checkpoint,
  restart(false),
  erase(5),
  expire(30),
  purge(5),
  pack,
  snapshot,
  publish('orders', 61, 2),
  restart(true),
  work(3),
  checkpoint,
]

for (const [number, { run, check }] of STEPS.entries()) {
  if (number < Number(done)) await check?.()
  else {
    await run()
    writeSync(1, `${number}\n`)
  }
  await until()
}
while (!(await voter.machine.maintenance.scrub()));
await voter.stop()
process.exit(0)
