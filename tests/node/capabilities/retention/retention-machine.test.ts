// Who decides what is forgotten: one op at a time, and again after a restart.

import { beforeEach, describe, expect, test } from 'vitest'
import type { RetentionOp } from '../../../../node/capabilities/retention/ops.ts'
import {
  RetentionMachine,
  type RetentionRecord,
  type RetentionResult,
} from '../../../../node/capabilities/retention/retention-machine.ts'
import { type Records, Refusal } from '../../../../node/machine/records/contract.ts'
import fc from '../../../properties.ts'
import { Trial } from '../../machine/records/trial.ts'

let machine: RetentionMachine
let trial: Trial<RetentionOp, RetentionResult, RetentionRecord>

function begin(bytesMax?: number, format?: number): void {
  const machines: RetentionMachine[] = []
  const create = (records: Records<RetentionRecord>) => {
    machines.push(new RetentionMachine(records, () => []))
    return machines.at(-1)!
  }
  trial = new Trial(create, bytesMax, format)
  machine = machines[0]!
}

beforeEach(() => begin())

const set = (...rules: { topic: string; maxAgeSec?: number; maxIdAgeSec?: number }[]) =>
  trial.ask({ type: 'set', rules })
const vote = (node: string, rule: number, to: number, members = 3, idsTo = 0) =>
  trial.ask({ type: 'vote', node, members, votes: [[rule, to, idsTo]] })
const cuts = () => machine.rules.map(({ cut }) => cut)

test('more than half of the nodes must agree, so one wrong clock deletes nothing', () => {
  set({ topic: 'logs.**', maxAgeSec: 60 })
  const { number } = machine.rules[0]!
  vote('n1', number, 1_000_000)
  vote('n1', number, 2_000_000)
  expect(cuts()).toEqual([0])

  vote('n2', number, 30)
  expect(cuts()).toEqual([30])
  vote('n3', number, 20)
  expect(cuts()).toEqual([30])
  vote('n3', number, 40)
  expect(cuts()).toEqual([40])
  expect(machine.cuts.has('logs.a', 40)).toBe(true)
  expect(machine.cuts.has('logs.a', 41)).toBe(false)
  expect(machine.cuts.has('orders', 1)).toBe(false)
})

test('a node whose clock is right again takes its vote back', () => {
  set({ topic: 'a', maxAgeSec: 60 })
  const { number } = machine.rules[0]!
  vote('n1', number, 1_000_000)
  vote('n1', number, 5)
  vote('n2', number, 10)

  expect(cuts()).toEqual([5])
})

test('all of two nodes must agree, and a single node decides alone', () => {
  set({ topic: 'a', maxAgeSec: 60 })
  const { number } = machine.rules[0]!
  vote('n1', number, 10, 2)
  expect(cuts()).toEqual([0])
  vote('n1', number, 10, 1)
  expect(cuts()).toEqual([10])
})

describe('when the voters change', () => {
  /** `voters`: what the node knew when it cast the vote. */
  const cast = (node: string, to: number, voters: string[]) =>
    trial.ask({
      ...{ type: 'vote', node, members: voters.length, voters },
      votes: [[machine.rules[0]!.number, to, to]],
    })
  const forgotten = () => [machine.rules[0]!.cut, machine.rules[0]!.idsCut]
  const THREE = ['n1', 'n2', 'n3']

  beforeEach(() => void set({ topic: 'a', maxAgeSec: 60, maxIdAgeSec: 60 }))

  test('a vote that the change has overtaken is counted among the new voters', () => {
    trial.configure(THREE)
    cast('n1', 1_000, ['n1'])
    expect(forgotten()).toEqual([0, 0])

    cast('n2', 10, ['n1', 'n2'])
    expect(forgotten()).toEqual([10, 10])
  })

  test('the vote of a removed node does not count, neither an old one nor a late one', () => {
    cast('n3', 1_000, THREE)
    trial.configure(['n1', 'n2', 'n4'])
    cast('n1', 1_000, THREE)
    cast('n3', 1_000, THREE)

    expect(forgotten()).toEqual([0, 0])
  })

  test('a vote does not return with a node that was a learner meanwhile', () => {
    cast('n2', 1_000, THREE)
    trial.configure(['n1'])
    trial.configure(THREE)
    cast('n3', 1_000, THREE)

    expect(forgotten()).toEqual([0, 0])
  })

  test('a majority of the new voters is needed, and enough', async () => {
    const voters = fc.subarray(['n1', 'n2', 'n3', 'n4', 'n5'], { minLength: 1 })
    const ballot = fc.record({
      node: fc.constantFrom(...THREE, 'n4', 'n5'),
      to: fc.nat(50),
      voters,
    })
    const history = fc.tuple(voters, fc.array(fc.oneof(voters, ballot, ballot), { size: 'medium' }))
    const property = fc.property(history, ([first, steps]) => {
      begin()
      set({ topic: 'a', maxAgeSec: 60, maxIdAgeSec: 60 })
      let present = new Map<string, number>()
      let cut = 0
      for (const step of [first, ...steps]) {
        if (Array.isArray(step)) {
          trial.configure(step)
          present = new Map(step.map((node) => [node, present.get(node) ?? 0]))
        } else {
          cast(step.node, step.to, step.voters)
          if (present.has(step.node)) present.set(step.node, step.to)
          const all = [...present.values()]
          const hasMajority = (to: number) => 2 * all.filter((one) => one >= to).length > all.length
          cut = Math.max(cut, ...all.filter(hasMajority))
        }
        expect(forgotten()).toEqual([cut, cut])
      }
    })
    await fc.assert(property, { numRuns: 30 })
  })

  test('no record stays without rules, and none is written below log format 4', () => {
    trial.configure(THREE)
    set()
    trial.configure(['n1', 'n2'])
    expect(trial.store.count).toBe(0)

    begin(undefined, 3)
    set({ topic: 'a', maxAgeSec: 60 })
    const { digest } = trial.store
    trial.configure(THREE)
    expect(trial.store.digest).toEqual(digest)
  })
})

test('ids are forgotten after their events, also by more than half of the nodes', () => {
  set({ topic: 'a', maxAgeSec: 60, maxIdAgeSec: 90 })
  const { number } = machine.rules[0]!
  vote('n1', number, 50, 3, 1_000_000)
  vote('n2', number, 40, 3, 30)
  expect(machine.cuts.ids.upTo('a')).toBe(30)
  vote('n3', number, 40, 3, 70)
  expect(machine.cuts.ids.upTo('a')).toBe(40)

  set({ topic: 'a', maxAgeSec: 60 })
  vote('n1', machine.rules[0]!.number, 90)
  vote('n2', machine.rules[0]!.number, 90)
  set()
  expect(machine.cuts.has('a', 90)).toBe(true)
  expect(machine.cuts.ids.upTo('a')).toBe(40)
})

test('votes for a rule that was changed since do not count', () => {
  set({ topic: 'a', maxAgeSec: 60 })
  const { number } = machine.rules[0]!
  vote('n1', number, 10)
  set({ topic: 'a', maxAgeSec: 600 })
  vote('n2', number, 10)
  vote('n2', machine.rules[0]!.number, 10)
  expect(cuts()).toEqual([0])

  set({ topic: 'a', maxAgeSec: 600 })
  vote('n1', machine.rules[0]!.number, 10)
  expect(cuts()).toEqual([10])
})

test('a cut never falls, not even when its rule goes and comes back', () => {
  begin(undefined, 2)
  set({ topic: 'a', maxAgeSec: 60 })
  trial.ask({ type: 'forgetTopic', topic: 'a', to: 10 })
  set()
  trial.ask({ type: 'forgetTopic', topic: 'a', to: 5 })

  expect(machine.cuts.has('a', 10)).toBe(true)
  set({ topic: 'a', maxAgeSec: 60 })
  expect(cuts()).toEqual([10])
})

test('a rule that has forgotten nothing leaves nothing behind', () => {
  set({ topic: 'a', maxAgeSec: 60 })
  set()

  expect(trial.store.count).toBe(0)
})

test('in log format 2, there is room for a limited number of requests, and a refused one changes nothing', () => {
  begin(3_000, 2)
  const positions = Array.from({ length: 20 }, (_, place) => place + 1)
  expect(trial.ask({ type: 'forgetEvents', positions })).toBeNull()
  const more = positions.map((position) => position + 100)

  expect(trial.ask({ type: 'forgetEvents', positions: more })).toBeInstanceOf(Refusal)
  expect(trial.ask({ type: 'forgetEvents', positions })).toBeNull()
  expect(machine.cuts.has('any', 20)).toBe(true)
  expect(machine.cuts.has('any', 101)).toBe(false)
})

test('only the votes of present members count', () => {
  set({ topic: 'a', maxAgeSec: 60 })
  const { number } = machine.rules[0]!
  vote('gone', number, 1_000)

  trial.ask({ type: 'vote', node: 'n1', members: 1, voters: ['n1'], votes: [[number, 1, 0]] })

  expect(cuts()).toEqual([1])
})

test('records that log format 2 has filled leave room for erasures and rules in format 3', () => {
  begin(3_000, 2)
  for (let at = 1; trial.ask({ type: 'forgetEvents', positions: [at] }) === null;) at += 1
  expect(set({ topic: 'a', maxAgeSec: 60 })).toBeInstanceOf(Refusal)

  trial.raise(3)

  expect(trial.ask({ type: 'erase', erasure: { topic: 'a', from: 0, to: 5 } })).toBeNull()
  expect(set({ topic: 'a', maxAgeSec: 60 })).toBeNull()
})

test('a removed rule becomes an erasure, and leaves no record of its own', () => {
  set({ topic: 'a', maxAgeSec: 60 })
  vote('n1', machine.rules[0]!.number, 10, 1)

  set()

  expect(machine.cuts.takeDecided()).toEqual([{ topic: 'a', from: 0, to: 10 }])
  expect(trial.store.count).toBe(1)
})

test('removed rules with expired ids fill the room, until a standing rule covers them', () => {
  begin(3_000)
  const expire = (topic: string, to: number) => {
    const result = trial.ask({ type: 'change', topic, maxAgeSec: 60, maxIdAgeSec: 60 })
    if (!(result instanceof Refusal)) vote('n1', machine.ruleFor(topic)!.number, to, 1, to)
    return result
  }
  expire('tenants.**', 1)
  let tenant = 0
  while (expire(`tenants.${++tenant}`, 5) === null)
    trial.ask({ type: 'change', topic: `tenants.${tenant}`, remove: true })
  expect(machine.fill).toBeGreaterThan(0.8)

  expire('tenants.**', 5)

  expect(expire(`tenants.${tenant}`, 5)).toBeNull()
  expect(machine.fill).toBeLessThan(0.2)
})
