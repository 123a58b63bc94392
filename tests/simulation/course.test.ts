// The experiments of docs/design/course.md, run as they stand there: each shows what the page lets a student find out.

import { expect, test } from 'vitest'
import { program } from '../docs/pages.ts'
import { simulated } from './index.ts'

/** Everything that an experiment prints. */
async function printed(name: string): Promise<string> {
  const lines: string[] = []
  const code = program('docs/design/course.md', name)
  const module = `export default async (simulated, console) => {${code}}`
  const { default: experiment } = await import(
    /* @vite-ignore */ `data:text/javascript,${encodeURIComponent(module)}`
  )
  await experiment(simulated, { log: (text: string) => lines.push(text) })
  return lines.join('\n')
}

test('the first experiment tells the story that the page shows', async () => {
  const cluster = await simulated({ seed: 1 })

  expect(cluster.story()).toBe(program('docs/design/course.md', 'story'))
})

test('a dead leader is replaced in the next term', async () => {
  expect(await printed('kill')).toMatch(
    /IS THE LEADER of term 1.* IS KILLED.*pre-vote.*IS THE LEADER of term 2/s,
  )
})

test('a leader that is cut off accepts nothing, and the others go on', async () => {
  const story = await printed('partition')

  expect(story).toContain('the answer for orders/o-1: unknown')
  expect(story).toContain('the answer for orders/o-2: accepted at 1')
  expect(story).toMatch(/hears no majority.*everything is repaired/s)
})

test('of two copies of an event one is accepted, though the leader dies', async () => {
  const story = await printed('twice')

  expect(story.match(/the answer for orders\/o-1: .*/g)?.toSorted()).toEqual([
    'the answer for orders/o-1: accepted at 1',
    'the answer for orders/o-1: duplicate at 1',
  ])
})

test('two of five nodes may fail', async () => {
  expect(await printed('five')).toContain('the answer for orders/o-1: accepted at 1')
})

test('a node that cannot hear asks in vain, and the term stays', async () => {
  const story = await printed('deaf')

  expect(story).toMatch(/cut from.*hears no leader: pre-vote.*pre-vote again/s)
  expect(story).not.toContain('term 2')
})

test('a node that lost its disk is a suspect first, and then a member', async () => {
  expect(await printed('forget')).toMatch(/^suspect\nmember\n.*may vote again/s)
})

test('the story of a run has a column for each node', async () => {
  const cluster = await simulated({ seed: 1, nodes: 2 })

  const [head, ...lines] = cluster.story().split('\n')

  expect(head).toMatch(/^ +ms {2}n1 +n2$/)
  const n2 = head!.indexOf('n2')
  expect(lines.filter((line) => line.slice(n2).startsWith('starts'))).toHaveLength(1)
  expect(lines.some((line) => line.includes('IS THE LEADER of term 1'))).toBe(true)
})
