// One random history of a publisher, a worker and an operator, who does what each error says.

import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { UNFINISHED_PER_GROUP_MAX } from '../../../node/capabilities/queue/replicated/limits.ts'
import { QueueMachine } from '../../../node/capabilities/queue/replicated/queue-machine.ts'
import { jobsOf } from '../../node/capabilities/queue/jobs.ts'
import { openNode } from '../../node/harness.ts'
import { seededRandom } from '../../raft/log-contract.ts'
import { Backlogs } from './backlogs.ts'
import { Tenants } from './tenants.ts'
import { Turns } from './turns.ts'

const STEPS = 30
const ACTS = ['succeed', 'die', 'die', 'put off', 'put off for long', 'fail', 'crash']
const LONG_SECONDS = 40_000

class History {
  turns = new Turns()
  groups = []

  constructor(node, seed, remedies) {
    this.node = node
    this.api = jobsOf(node)
    this.random = seededRandom(seed)
    this.remedies = remedies
  }

  async run() {
    this.turns.isOrdered = this.pick([true, false, false])
    this.turns.isFair = this.pick([true, false, false])
    await this.api.setUp({
      fair: this.turns.isFair,
      order: this.turns.isOrdered ? 'source' : 'none',
      rate: this.pick([null, { count: 1, seconds: 1 }, { count: 2, seconds: 3 }]),
      max_deliveries: 1_000,
    })
    const steps = [
      () => this.burst(),
      () => this.burst(),
      () => this.repeat(15, () => this.poll()),
      () => this.repeat(15, () => this.poll()),
      () => this.repeat(15, () => this.publish('succeed').then(() => this.poll())),
      () => this.pick([this.redrive, this.replay, this.addGroup]).call(this),
      () => this.cancel(),
    ]
    await this.repeat(STEPS, () => this.pick(steps)())
    await this.finishLive()
    while (this.turns.inState('dead').length > 0) await this.redrive().then(() => this.finishLive())
    const { waiting, held, retrying, dead } = await this.api.figures()
    assert.deepEqual([waiting, held, retrying, dead, this.node.faults], [0, 0, 0, 0, []])
  }

  pick(choices) {
    return choices[Math.floor(this.random() * choices.length)]
  }

  async repeat(times, step) {
    for (let time = 0; time < times; time += 1) await step()
  }

  burst() {
    const act = this.pick(ACTS)
    return this.repeat(this.pick([1, 3, 9]), () => this.publish(act))
  }

  async publish(act, more = {}) {
    const id = `job-${this.turns.jobs.size}`
    const source = this.pick([id, id, id, 'shared'])
    await this.api.publish({ [id]: { source, ...more } })
    const job = { id, source, act, state: 'waiting' }
    this.turns.jobs.set(id, job)
    return job
  }

  async poll() {
    const { clock, replica, backend } = this.node
    clock.advance(1_000)
    await setImmediate()
    await replica.settle()
    const queue = backend.machine(QueueMachine)
    const takesNew = !queue.hasTooManyDead(queue.group('jobs', 'default'))
    const { body } = await this.api.queue('consume', { max: 1, visibility_timeout_sec: 1 })
    if (body.code === 'limit_reached') return this.makeRoom(body.detail)
    const [message] = body.messages
    const job = this.turns.jobs.get(message?.id)
    this.turns.polled(job, clock.monotonicMs(), takesNew)
    if (job === undefined) return
    job.position = message.position
    await this.handle(job, body.token)
  }

  async handle(job, token) {
    const seconds = job.act === 'put off for long' ? LONG_SECONDS : 1
    const nack = (how) => this.api.send('nack', { token, ...how })
    job.state = { succeed: 'done', die: 'dead' }[job.act] ?? 'retrying'
    job.hasCrashed = job.act === 'crash'
    job.dueMs = this.node.clock.monotonicMs() + 1_000 * (seconds + 1)
    if (job.act === 'succeed') await this.api.send('ack', { token })
    if (job.act === 'die') await nack({ mode: 'dead', reason: job.id.padEnd(200, '.') })
    if (job.act === 'fail') await nack({ delay_sec: seconds })
    if (job.act.startsWith('put off')) await nack({ mode: 'later', delay_sec: seconds })
  }

  async makeRoom(detail) {
    const state = /dead\. Redrive or discard/.test(detail) ? 'dead' : 'retrying'
    if (state === 'retrying') {
      assert.match(detail, /redrive or discard those that are retrying/)
      const { length } = this.turns.stuck
      assert(length >= UNFINISHED_PER_GROUP_MAX, `the group is full with ${length} live messages`)
    }
    const how = this.pick(['redrive', 'discard'])
    this.remedies.add(`${how} ${state}`)
    if (how === 'discard') await this.discard(state)
    else if (state === 'retrying') await this.retryNow()
    else await this.redrive()
    this.refusals = this.lastDetail === detail ? this.refusals + 1 : 0
    this.lastDetail = detail
    assert(this.refusals < 20, `the remedy does not work: ${detail}`)
  }

  async discard(state) {
    for (const job of this.turns.inState(state)) {
      const { status, body } = await this.api.queue('discard', { id: job.id })
      assert(status === 200 || job.hasCrashed, body.detail)
      if (status === 200) job.state = 'done'
    }
  }

  async retryNow() {
    await this.api.send('redrive', { state: 'retrying' })
    for (const job of this.turns.inState('retrying')) {
      if (!job.hasCrashed) job.dueMs = 0
      job.act = 'succeed'
    }
  }

  async redrive() {
    const dead = this.turns.inState('dead')
    const fitting = Math.min(dead.length, UNFINISHED_PER_GROUP_MAX - this.turns.live.length)
    const { redriven, stopped_early = false } = await this.api.send('redrive')
    assert(stopped_early || redriven >= dead.length, 'a redrive stops early in silence')
    if (stopped_early) this.remedies.add('repeat redrive')
    assert(redriven >= fitting, `a redrive ran ${redriven} messages, but ${fitting} had room`)
    for (const job of dead.slice(0, redriven)) this.turns.revived(job)
  }

  async finishLive() {
    for (const job of this.turns.inState('waiting')) job.act = 'succeed'
    await this.retryNow()
    while (this.turns.live.length > 0) await this.poll()
  }

  async withRemedy(request, words, remedy) {
    const { status, body } = await request()
    if (status === 200) return
    assert(body.detail.includes(words), body.detail)
    this.remedies.add(words)
    await remedy()
    assert.equal((await request()).status, 200, `the remedy does not work: ${body.detail}`)
  }

  async cancel() {
    const job = await this.publish('succeed', { delay_sec: LONG_SECONDS })
    const erase = async () => {
      const old = this.pick(this.turns.inState('cancelled'))
      old.state = 'erased'
      await this.api.ok(this.api.request('/forget', { ids: [{ topic: 'jobs', event_id: old.id }] }))
    }
    await this.withRemedy(() => this.api.queue('discard', { id: job.id }), 'Erase', erase)
    job.state = 'cancelled'
  }

  async replay() {
    const job = this.pick(this.turns.inState('done'))
    if (job === undefined) return
    const asked = { name: `${this.random()}`, positions: [job.position] }
    const request = () => this.api.queue('replay', asked)
    await this.withRemedy(request, 'workers finish', () => this.finishLive())
    this.turns.revived(job)
  }

  async addGroup() {
    const group = `${this.random()}`
    const remove = () =>
      this.node.request(`/queue/groups?topic=jobs&group=${this.groups.pop()}`, { method: 'DELETE' })
    await this.withRemedy(() => this.api.queue('groups', { group }, 'PUT'), 'DELETE', remove)
    this.groups.push(group)
  }
}

/** Adds the remedies that it has needed to `remedies`. */
export async function runHistory(seed, remedies) {
  await onNewNode((node) => new History(node, seed, remedies).run())
  await onNewNode((node) => new Tenants(node, seed, remedies).run())
}

export function runBacklogs(seed, remedies) {
  return onNewNode((node) => new Backlogs(node, seed, remedies).run())
}

async function onNewNode(run) {
  const node = await openNode()
  try {
    await run(node)
  } finally {
    await node.close()
  }
}
