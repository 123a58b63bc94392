// `--parse`, /v1/lines, Loki and OTLP read the same from a line.

import { expect, test } from 'vitest'
import { hostOf, levelOf, messageOf } from '../../../../client/contract/logs/log-record.mjs'
import { LOGS_READER } from '../../../../node/capabilities/logs/read-logs.ts'
import { machine } from '../../../cluster/shipper/shipper.ts'
import { BODIES, eventsIn, SAMPLES, TIME } from './sample-lines.ts'

test.for(SAMPLES)('%j', async ([line, level, fields = {}, message]) => {
  const { write, publish, events } = machine()
  write(line.trimEnd())
  await publish()
  const routes = Object.entries(BODIES).map(([format, bodyOf]) => [
    format,
    eventsIn(LOGS_READER, bodyOf([line]), { format }),
  ])

  for (const [way, [{ timestamp, payload }]] of [['--parse', events()], ...routes]) {
    expect([timestamp, levelOf(payload)], way).toEqual([TIME, level])
    expect({ ...payload, ...payload.attributes, ...payload.fields }, way).toMatchObject(fields)
    if (message) expect(messageOf(payload), way).toBe(message)
  }
})

test('stored records gain the level of their text, and what a map body says; other events do not', () => {
  const journal = { body: { PRIORITY: '3', MESSAGE: 'a', _HOSTNAME: 'web-1' }, attributes: {} }
  const texts = [{ body: 'ERROR a', attributes: {} }, { line: 'ERROR a' }, { message: 'ERROR a' }]

  expect([levelOf, messageOf, hostOf].map((read) => read(journal))).toEqual(['error', 'a', 'web-1'])
  expect(texts.map((payload) => levelOf(payload))).toEqual(['error', 'error', undefined])
})

test('a push for Loki keeps its tenant, and ?service= names the label of its topic', () => {
  const body = JSON.stringify({
    streams: [{ stream: { job: 'all', container: 'cart' }, values: [['0', 'a=1 b=2\n']] }],
  })

  expect(
    eventsIn(LOGS_READER, body, { format: 'loki-json', service: 'container', tenant: 'shop' }),
  ).toMatchObject([{ topic: 'logs.cart', payload: { tenant: 'shop', attributes: { b: '2' } } }])
})
