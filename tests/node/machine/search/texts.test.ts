// `contains` with long texts, which have a search of their own.

import { expect, test } from 'vitest'
import { Texts } from '../../../../node/machine/search/texts.ts'

function contains(value: string, text: string): boolean {
  const payload = Buffer.from(JSON.stringify({ key: value }))
  const texts = new Texts({ withKeys: true, fold: 'ascii' })
  texts.read(payload, 0, payload.length)
  return texts.has(texts.wanted(text))
}

test('a long text that overlaps itself is found exactly where it occurs', () => {
  // A Fibonacci word has borders of every size.
  let [before, word] = ['a', 'ab']
  while (word.length < 900) [before, word] = [word, word + before]
  for (let from = 0; from < 600; from += 7) {
    const text = word.slice(from, from + 300)
    for (const sought of [text, `a${text}`, `b${text}`, `bb${text}`]) {
      expect(contains(word.toUpperCase(), sought)).toBe(word.includes(sought))
    }
  }
})

test('a long text in a run of one letter costs about as much as a short one', () => {
  const value = `${'a'.repeat(300_000)}b${'a'.repeat(300)}`
  const cpuOf = (text: string): number => {
    const start = process.threadCpuUsage()
    expect(contains(value, text)).toBe(true)
    const { user, system } = process.threadCpuUsage(start)
    return user + system
  }
  const leastOf = (text: string) => Math.min(cpuOf(text), cpuOf(text), cpuOf(text))
  const long = leastOf(`${'a'.repeat(600)}b${'a'.repeat(300)}`)
  expect(long).toBeLessThan(10 * leastOf('ab') + 10_000)
})
