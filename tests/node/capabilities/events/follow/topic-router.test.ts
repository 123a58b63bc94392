// The tree of patterns finds exactly those that match.

import { expect, test } from 'vitest'
import { Channel } from '../../../../../node/capabilities/events/follow/channel.ts'
import { EVENT_STREAM, NOTICE } from '../../../../../node/capabilities/events/follow/stream-text.ts'
import { TopicRouter } from '../../../../../node/capabilities/events/follow/topic-router.ts'
import { parseTopicPattern } from '../../../../../node/util/topic-pattern.ts'
import fc from '../../../../properties.ts'

const walkOn = (topic: string) => {
  const bytes = Buffer.from(topic)
  return { bytes, topicAt: 0, eventIdAt: bytes.length }
}

const separator = fc.constantFrom('.', '/')
const joined = (names: readonly string[], separators: readonly string[]) =>
  names.map((name, place) => (place === 0 ? name : separators[place]! + name)).join('')
const text = (name: fc.Arbitrary<string>, last: fc.Arbitrary<string>) =>
  fc
    .tuple(
      fc.constantFrom('', '/'),
      fc.array(name, { maxLength: 3 }),
      last,
      fc.array(separator, { minLength: 4, maxLength: 4 }),
    )
    .map(([slash, names, end, separators]) => slash + joined([...names, end], separators))

const topic = text(fc.constantFrom('a', 'b'), fc.constantFrom('a', 'b'))
const pattern = text(fc.constantFrom('a', 'b', '*'), fc.constantFrom('a', 'b', '*', '**', '>'))

test('any filters, some of them gone again, and any topics', async () =>
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.option(pattern), fc.boolean(), fc.boolean()), { maxLength: 20 }),
      fc.array(topic, { minLength: 1, maxLength: 5 }),
      (filters, topics) => {
        const router = new TopicRouter<Channel<never>>()
        const channels = filters.map(([filter, asNotice, goes]) => {
          const channel = new Channel<never>(filter, asNotice ? NOTICE : EVENT_STREAM)
          router.add(channel)
          return { channel, filter, goes }
        })
        for (const { channel, goes } of channels) if (goes) router.delete(channel)

        for (const name of topics) {
          const found = router.sortedByFormat(walkOn(name))
          const expected = channels
            .filter(({ goes }) => !goes)
            .filter(({ filter }) => filter === null || parseTopicPattern(filter).matches(name))
          expect(new Set(found)).toEqual(new Set(expected.map(({ channel }) => channel)))
          expect(found.length).toBe(expected.length)
          const formats = found.map(({ format }) => format.name)
          expect(formats.filter((format, place) => format !== formats[place - 1]).length).toBe(
            new Set(formats).size,
          )
        }
      },
    ),
    { numRuns: 2_000 },
  ))
