// Changes that would leave a limit of a rule without effect.

import { expect, test } from 'vitest'
import { RetentionMachine } from '../../../../node/capabilities/retention/retention-machine.ts'
import { startNode } from '../../harness.ts'
import { Trial } from '../../machine/records/trial.ts'
import { changeRule, rulesOf, setRules, useNewestFormat } from './tools.ts'

const DAY = 86_400
const SHORT = { topic: '**', maxAgeSec: 30 * DAY }
const LONG = { topic: 'audit.**', maxAgeSec: 3_650 * DAY }

function begin(format?: number) {
  const trial = new Trial((records) => new RetentionMachine(records, () => []), undefined, format)
  const change = (terms: object): string | undefined =>
    trial.ask({ type: 'change', ...terms })?.detail
  return { trial, change }
}

test('the longer rule is refused if it comes second, with the exception that it needs', () => {
  const { change } = begin()
  change(SHORT)

  expect(change(LONG)).toBe(
    "the age limit of 3650d for audit.** would have no effect, because the rule for ** has 30d, and all rules that match a topic apply. An exception lifts all limits of the rule for **, so give audit.** those that should stay. To make one, run this and then repeat your change: sekali retention '**' --except 'audit.**' --yes",
  )
  expect(change({ topic: '**', addExcept: ['audit.**'] })).toBeUndefined()
  expect(change(LONG)).toBeUndefined()
  expect(change({ topic: '**', removeExcept: ['audit.**'] })).toContain('no effect')
})

test('the shorter rule is refused if it comes second, with the whole command', () => {
  const { change } = begin()
  change(LONG)
  change({ topic: "o'neil", maxAgeSec: 90 * DAY })

  expect(change({ ...SHORT, maxBytes: 5e10 })).toContain(
    String.raw`: sekali retention '**' --max-age 30d --max-size 50GB --except 'audit.**' --except 'o'\''neil' --yes`,
  )
})

test.for([
  ['size', { maxBytes: 2e6 }, { maxBytes: 3e6 }],
  ['age limit for ids', { maxAgeSec: 60, maxIdAgeSec: 60 }, { maxAgeSec: 60, maxIdAgeSec: 90 }],
] as const)('a higher %s is refused too', ([word, wide, narrow]) => {
  const { change } = begin()
  change({ topic: '**', ...wide })

  expect(change({ topic: 'a', ...narrow })).toContain(`the ${word}`)
})

test.for([
  { topic: 'debug.**', maxAgeSec: DAY },
  { topic: 'same.**', maxAgeSec: SHORT.maxAgeSec },
  { topic: 'logs.**', maxBytes: 1e9 },
])('a rule for $topic has an effect beside a wider age limit', (rule) => {
  const { change } = begin()
  change(SHORT)

  expect(change(rule)).toBeUndefined()
})

test('stored rules stay, can be sent back, and can be mended one by one', () => {
  const { trial, change } = begin(10)
  const stored = [SHORT, LONG, { ...LONG, topic: 'bank.**' }]
  trial.ask({ type: 'set', rules: stored })
  trial.raise(11)

  expect(trial.ask({ type: 'set', rules: stored })).toBeNull()
  expect(change({ topic: '**', addExcept: ['audit.**'] })).toBeUndefined()
  expect(change({ topic: '**', maxAgeSec: DAY })).toContain("--except 'bank.**'")
})

test('of two such changes at once one is refused, as are a list with both and its preview', async () => {
  const node = await startNode()
  await useNewestFormat([node])
  const short = { topic: '**', max_age_sec: DAY }
  const long = { topic: 'audit.**', max_age_sec: 9 * DAY }

  expect((await setRules(node, short, long)).body).toMatchObject({ status: 422, field: 'except' })
  const replies = await Promise.all([changeRule(node, short), changeRule(node, long)])

  expect(replies.map(({ status }) => status)).toEqual([200, 422])
  expect((await changeRule(node, long, '?dry_run=1')).status).toBe(422)
  expect(await rulesOf(node)).toMatchObject([short])
})
