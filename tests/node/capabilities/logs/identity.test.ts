// Release be81193 has computed these hashes of ids and fingerprints. If one differs, a retry across an
// upgrade is a conflict or a second event: mend the code, never the hash.

import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { LOGS_READER } from '../../../../node/capabilities/logs/read-logs.ts'
import { BODIES, eventsIn, SAMPLES } from './sample-lines.ts'

const identities = (body, options) =>
  eventsIn(LOGS_READER, body, options).map(({ identity }) => identity)

test.each([
  ['lines', 'on', '07e92176ff9fecb387cc41a8342b64b5'],
  ['lines', 'line', '11397ab41eebe4d3c4bbca75f911e8d5'],
  ['loki-json', 'on', '427564321511833252d93cb3f253bd07'],
  ['loki-json', 'line', 'a4562a2288584b391d443631a755c553'],
  ['otlp-json', 'on', '3cbad0a64fd55df0fb600a186328da7e'],
  ['otlp-json', 'line', '033e9f9c6d92527b35d5c21054026f3f'],
])('%s with dedup=%s', (format, dedup, expected) => {
  const body = BODIES[format](
    SAMPLES.slice(0, 27).map(([line]) => line),
    '1772618400000000000',
  )

  expect(hash('sha256', identities(body, { format, dedup, tenant: 'a' }).join()).slice(0, 32)).toBe(
    expected,
  )
})

test.each(['on', 'line'])(
  'with dedup=%s, a time that only the better reading finds makes a retry a duplicate',
  (dedup) => {
    const at = (second) =>
      identities(`a=1 t=2026-03-04T10:00:0${second}Z\n\tframe`, { format: 'lines', dedup })

    expect(new Set([...at(0), ...at(0), ...at(1)]).size).toBe(4)
  },
)
