// Watermarks under groups that lag, catch up, come and go, compared with a cut for each topic.

import { expect, test } from 'vitest'
import { RetentionMachine } from '../../../../node/capabilities/retention/retention-machine.ts'
import type { Consumer } from '../../../../node/machine/records/contract.ts'
import { TopicPattern } from '../../../../node/util/topic-pattern.ts'
import fc from '../../../properties.ts'
import { Trial } from '../../machine/records/trial.ts'

const TOPICS = ['a', 'a.x', 'a/x', 'a.y', 'a.x.z', 'b.x', 'b.y', '/a/x', 'c']
const PATTERNS = ['**', 'a.**', 'a.*', '*.x', 'a.x', 'a.y', 'b.>', 'c']

function consumer(number: number, topic: string, unfinished: number, dead = Infinity): Consumer {
  const oldest = () => ({ unfinished, dead })
  return { number, name: `g${number}`, pattern: new TopicPattern(topic), oldest } as Consumer
}

function begin(terms: object, bytesMax?: number, format?: number) {
  let groups: Consumer[] = []
  const machines: RetentionMachine[] = []
  const create = (records) =>
    machines[machines.push(new RetentionMachine(records, () => groups)) - 1]
  const trial = new Trial(create, bytesMax, format)
  const [machine] = machines
  trial.ask({ type: 'set', rules: [terms] })
  const vote = (present: Consumer[], ...positions: number[]) => {
    groups = present
    const votes = [[machine.rules[0].number, ...positions]]
    const reached = groups.map(({ number }) => [number, positions[0]])
    trial.ask({ type: 'vote', node: 'n1', members: 1, votes, reached })
  }
  const cutOf = (topic: string) => {
    let cut = 0
    while (machine.cuts.has(topic, cut + 1)) cut += 1
    return cut
  }
  return { trial, machine, vote, cutOf }
}

test('each topic is cut at what is due, or at the oldest job of its groups, and never less far than before', async () => {
  const group = fc.tuple(fc.constantFrom(...PATTERNS), fc.nat(25), fc.nat(40))
  const rounds = fc.array(fc.array(group, { maxLength: 4 }), { minLength: 1, maxLength: 6 })
  const rule = fc.constantFrom(
    { topic: '**' },
    { topic: '**', except: ['a.*'] },
    { topic: 'a.**', except: ['a.y'] },
    { topic: '*.x' },
  )
  const property = fc.property(rule, rounds, (scope, history) => {
    const { machine, vote, cutOf } = begin({
      ...scope,
      maxAgeSec: 60,
      maxBytes: 9,
      maxIdAgeSec: 60,
    })
    const expected = new Map(TOPICS.map((topic) => [topic, [0, 0]]))
    for (const [round, lags] of history.entries()) {
      const to = 10 * round + 10
      const [idsTo, agedTo] = [to - 8, to - 5]
      const groups = lags.map(([topic, live, dead], number) =>
        consumer(number, topic, Math.max(1, to + 5 - live), Math.max(1, to + 20 - dead)),
      )
      vote(groups, to, idsTo, agedTo)

      for (const topic of TOPICS.filter((topic) => machine.rules[0].scope.matches(topic))) {
        const limits = groups
          .filter(({ pattern }) => pattern.matches(topic))
          .map((own) =>
            Math.min(own.oldest().unfinished - 1, Math.max(agedTo, own.oldest().dead - 1)),
          )
        const [cut, idsCut] = expected.get(topic)!
        const limit = Math.min(to, ...limits)
        // An id may wait for the topic's cut of an earlier round to be reached again.
        expected.set(topic, [Math.max(cut, limit), Math.max(idsCut, Math.min(limit, idsTo))])
      }
      for (const [topic, [cut, idsCut]] of expected) {
        expect(cutOf(topic), topic).toBe(cut)
        expect(machine.cuts.ids.upTo(topic), topic).toBeGreaterThanOrEqual(idsCut)
        expect(machine.cuts.ids.upTo(topic), topic).toBeLessThanOrEqual(Math.min(cut, idsTo))
      }
    }
  })
  await fc.assert(property, { numRuns: 150 })
})

test('the records follow the groups that lag now, also while one is abandoned', () => {
  const { trial, machine, vote } = begin({ topic: '**', maxAgeSec: 60, maxIdAgeSec: 60 })
  const abandoned = consumer(0, 'old', 1)

  for (let round = 1; round <= 100; round += 1)
    vote([abandoned, consumer(round, `tenant.${round}.*`, 10 * round - 3)], 10 * round, 10 * round)

  expect([...machine.cuts.all()]).toEqual([
    ['tenant.100.*', 996],
    ['**..old..tenant.100.*', 1_000],
  ])
  vote([], 1_000, 1_000)
  expect([...machine.cuts.all()]).toEqual([['**', 1_000]])
  expect(trial.store.count).toBe(1)
})

test('without room for another watermark, the other topics wait too', () => {
  const { vote, cutOf } = begin({ topic: '**', maxAgeSec: 60 }, 600)

  vote([consumer(1, 'x'.repeat(255), 4), consumer(2, 'y'.repeat(255), 4)], 10, 0)

  expect(cutOf('logs')).toBe(3)
})

test('a group that the voter did not know keeps all its events', () => {
  const { trial, machine, vote, cutOf } = begin({ topic: '**', maxAgeSec: 60 })
  vote([consumer(1, 'mails', Infinity)], 0, 0)

  trial.ask({ type: 'vote', node: 'n1', members: 1, votes: [[machine.rules[0].number, 10, 0]] })

  expect([cutOf('mails'), cutOf('logs')]).toEqual([0, 10])
})

test('votes of log format 10 are replayed as they were decided, and the same rule spares jobs afterwards', () => {
  const { trial, vote, cutOf } = begin({ topic: 'mails', maxAgeSec: 60 }, undefined, 10)
  vote([consumer(1, 'mails', 1)], 10, 0)
  expect(cutOf('mails')).toBe(10)

  trial.raise(11)
  vote([consumer(1, 'mails', 15)], 20, 0)

  expect(cutOf('mails')).toBe(14)
})

test('a replay is refused if a rule has deleted its job since the proposer read it', () => {
  const { trial, vote } = begin({ topic: '**', maxAgeSec: 60 })
  vote([consumer(1, 'mails', 4)], 10, 0)

  expect(trial.ask({ type: 'kept', erasures: 0, events: [['mails', [4, 9]]] })).toBeNull()
  expect(
    trial.ask({
      type: 'kept',
      erasures: 0,
      events: [
        ['mails', [3, 9]],
        ['logs', [8, 11]],
      ],
    }),
  ).toMatchObject({
    code: 'invalid_request',
    facts: { positions: [3, 8] },
  })
})

test('a replay that an erasure has overtaken must read its events again', () => {
  const { trial } = begin({ topic: '**', maxAgeSec: 60 })
  trial.ask({ type: 'erase', erasure: { topic: 'mails', from: 0, to: 5 } })

  const check = (erasures: number) =>
    trial.ask({ type: 'kept', erasures, events: [['mails', [9]]] })

  expect([check(0).code, check(1)]).toEqual(['behind', null])
})
