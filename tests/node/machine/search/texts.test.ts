// Texts in stored bytes: long ones, which have a search of their own, escapes, and case.

import { expect, test } from 'vitest'
import { foldCase } from '../../../../client/contract/query/query.mjs'
import { foldToStart } from '../../../../node/machine/search/fold-bytes.ts'
import { copyUnescaped } from '../../../../node/machine/search/json-bytes.ts'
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

test('every code point is folded as the contract does', () => {
  for (let first = 0; first < 0x110000; first += 0x400) {
    const text = String.fromCodePoint(...Array.from({ length: 0x400 }, (_, at) => first + at))
    const bytes = Buffer.from(text + text)

    const length = foldToStart(bytes, bytes.length / 2, bytes.length)

    expect(bytes.toString('utf8', 0, length)).toBe(foldCase(text).toWellFormed())
  }
})

test('letters that grow in lower case do not overwrite those behind them', () => {
  const payload = Buffer.from(`{"":"${'Ⱥ'.repeat(5_000)}ΟΣ"}`)
  const texts = new Texts({ withKeys: false, fold: 'all' })

  texts.read(payload, 0, payload.length)

  expect(texts.has(texts.wanted(`${'ⱥ'.repeat(5_000)}ος`))).toBe(true)
})

test('escapes are read as JSON.parse does, also halves of surrogate pairs', () => {
  const units = '0000 007f 0080 07FF 0800 d7ff d800 DBFF dc00 dfff e000 ffff'.split(' ')
  const parts = ['', 'é', '\\n', ...units.map((unit) => `\\u${unit}`)]
  const longer = (texts: string[]) => texts.flatMap((text) => parts.map((part) => text + part))
  const out = Buffer.alloc(18)

  const wrong = longer(longer(parts)).filter((text) => {
    const length = copyUnescaped(Buffer.from(text), 0, Buffer.byteLength(text), out, 0)
    return !out.subarray(0, length).equals(Buffer.from(JSON.parse(`"${text}"`)))
  })

  expect(wrong).toEqual([])
})
