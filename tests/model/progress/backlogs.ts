// One random history of fair and ordered groups whose backlog has more sources than the queue has room
// for. They begin to read ahead together, or one after the other.

import assert from 'node:assert/strict'
import { QueueMachine } from '../../../node/capabilities/queue/replicated/queue-machine.ts'
import { jobsOf } from '../../node/capabilities/queue/jobs.ts'
import { seededRandom } from '../../raft/log-contract.ts'

const SOURCES = 3_000
/** Of each kind: dead, done and scheduled. */
const STEERED = 40

export class Backlogs {
  constructor(node, seed, remedies) {
    this.api = jobsOf(node)
    this.queue = node.backend.machine(QueueMachine)
    this.random = seededRandom(seed)
    this.remedies = remedies
    this.groups = Array.from({ length: 3 + (seed % 4) }, (_, number) => `g${number}`)
    this.beginTogether = seed % 2 === 0
  }

  async run() {
    await this.publish('later', STEERED, { delay_sec: 40_000 })
    await this.publish('job', SOURCES)
    const done = new Map()
    for (const group of this.groups) {
      done.set(group, await this.begin(group))
      if (!this.beginTogether) await this.untilLoaded()
    }
    await this.untilLoaded()
    for (const group of this.groups) await this.steer(group, done.get(group))
    await this.runMoreThanFits(this.groups[0])
  }

  publish(prefix, count, more = {}) {
    const ids = Array.from({ length: count }, (_, at) => `${prefix}-${at}`)
    return this.api.publish(Object.fromEntries(ids.map((id) => [id, { source: id, ...more }])))
  }

  /** Returns the positions that are done. One job stays with its worker. */
  async begin(group) {
    await this.api.setUp({ group, ...(this.random() < 0.5 ? { fair: true } : { order: 'source' }) })
    const { token, messages } = await this.api.take({ group, max: 2 * STEERED + 1 })
    const positions = messages.map(({ position }) => position)
    const [dead, done] = [positions.splice(0, STEERED), positions.splice(0, STEERED)]
    await this.api.send('nack', { group, token, mode: 'dead', positions: dead })
    await this.api.send('ack', { group, token, positions: done })
    return done
  }

  async untilLoaded() {
    const loaded = () => [...this.queue.groups].reduce((sum, { frontier }) => sum + frontier, 0)
    const counts = []
    await this.api.until(() => counts.push(loaded()) > 10 && counts.at(-10) === counts.at(-1))
  }

  async steer(group, done) {
    for (const state of ['dead', 'scheduled']) {
      const { body } = await this.api.queue('redrive', { group, state })
      assert.deepEqual(body, { status: 'ok', redriven: STEERED }, `${group} has no room: ${state}`)
    }
    const { body } = await this.api.queue('replay', { group, name: 'again', positions: done })
    assert.equal(body.replayed, STEERED, body.detail)
  }

  async runMoreThanFits(group) {
    await this.publish('many', SOURCES, { delay_sec: 40_000 })
    let count = 0
    for (let isOver = false; !isOver;) {
      const { redriven, stopped_early } = await this.api.send('redrive', {
        group,
        state: 'scheduled',
      })
      count += redriven
      isOver = !stopped_early
      if (stopped_early) this.remedies.add('repeat redrive')
      await this.api.work({ group })
    }
    assert.equal(count, SOURCES, 'a redrive stops early in silence')
  }
}
