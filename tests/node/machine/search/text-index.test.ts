// A text index never excludes a text that its block has, and excludes most others.

import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import {
  mayContain,
  placesOfText,
  TextIndexBuilder,
  textTokensOf,
} from '../../../../node/machine/search/text-index.ts'
import fc from '../../../properties.ts'

const builder = new TextIndexBuilder(1_024)

/** Each event counts as 500 bytes, so that no filter is left out for its size. */
function indexOf(payloads, { count = 1, before = 0 } = {}) {
  builder.begin()
  for (const [place, bytes] of payloads.map((payload) => Buffer.from(payload)).entries()) {
    const group = { count, seen: ((before + place) % count) + 1 }
    const event = { bytes, start: bytes.length - 500, payloadAt: 0, end: bytes.length }
    builder.add({ ...group, ...event }, place)
  }
  return builder.finish()
}

const placesOf = (index, text) => placesOfText(index, textTokensOf(text))
const passes = (index, text) =>
  textTokensOf(text) === null ||
  (mayContain(index, textTokensOf(text)) && placesOf(index, text).end > 0)
const escaped = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`

test('no escape and no letter case hides a part of a key or a value', () => {
  const unit = fc.constantFrom(...'aF09-_ .:"\\/\n{,ÉéΣσςȺİ\u212a漢😀', 'DeadBeef-0123456789')
  const spelling = fc.constantFrom(/$^/g, /[\u0080-\uffff]/g, /[BeF]/g)
  const cases = [fc.string({ unit, maxLength: 20 }), spelling, fc.nat(20), fc.nat(40), fc.boolean()]
  const property = fc.property(...cases, (text, spelt, from, length, isKey) => {
    const json = JSON.stringify(text).replace(spelt, escaped)
    const index = indexOf([isKey ? `{${json}:1}` : `{"k":[${json}]}`])
    const part = [...text].slice(from, from + length).join('')

    expect([passes(index, part), passes(index, part.toUpperCase())]).toEqual([true, true])
  })
  fc.assert(property, { numRuns: 1_000 })
})

test.each(['\x1b', '\\u001B'])(
  'a text passes with and without colours that begin with %j',
  (start) => {
    const line = `${start}[31mERROR${start}[0m payment failed`
    const index = indexOf([JSON.stringify({ line })])

    expect([passes(index, 'ERROR payment'), passes(index, line)]).toEqual([true, true])
  },
)

test('a block of hexadecimal ids, which has every trigram, excludes other ids', () => {
  const ids = Array.from({ length: 2_000 }, (_, i) => hash('sha256', `${i}`).slice(0, 32))
  const index = indexOf(ids.slice(0, 1_000).map((id) => `{"id":"${id}"}`))

  expect(ids.filter((id) => passes(index, id))).toEqual(ids.slice(0, 1_000))
})

test.each([
  ['single events', { count: 1 }, [0, 256, 512, 768, 1_024]],
  ['groups of 500, which begin before it', { count: 500, before: 300 }, [0, 200, 700, 1_024]],
  ['one group', { count: 5_000, before: 2_000 }, [0, 1_024]],
])('in a block of %s, an id is mostly placed in its own quarter alone', (_, groups, borders) => {
  const ids = Array.from({ length: 1_024 }, (_, i) => hash('sha256', `${i}`).slice(0, 32))
  const payloads = ids.map((id) => `{"id":"${id}"}`)
  const index = indexOf(payloads, groups)

  const found = ids.map((id) => placesOf(index, id))

  expect(found.filter(({ from, end }, place) => place < from || place >= end)).toEqual([])
  const exact = found.filter(({ from, end }) => borders[borders.indexOf(from) + 1] === end)
  expect(exact.length).toBeGreaterThan(0.8 * ids.length)
})

test('a word of the first and the last quarter is placed in both', () => {
  const wordAt = (place) => (place % 1_000 === 3 ? 'quarantined' : 'accepted')
  const index = indexOf(Array.from({ length: 1_024 }, (_, place) => `{"k":"${wordAt(place)}"}`))

  expect(placesOf(index, 'QUARANTINED')).toEqual({ from: 0, end: 1_024 })
})

test('a block with too many tokens excludes nothing, and takes little room', () => {
  const text = hash('shake256', '', { outputLength: 600_000, outputEncoding: 'base64url' })
  const index = indexOf([`{"k":"${text}","last":"0.1 -- 2:3 at the very end"}`])

  expect([passes(index, text.slice(-30)), passes(index, '0.1 -- 2:3 at')]).toEqual([true, true])
  expect(index.length).toBeLessThan(1_100)
})
