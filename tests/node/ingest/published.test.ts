// The results of a publish, as its response lists them.

import { expect, test } from 'vitest'
import { resultsBody } from '../../../node/ingest/published.ts'
import { ACCEPTED } from '../../../node/machine/formats/results.ts'

test.each([0, 1, 1_000, 1_001, 2_500])(
  '%i results are one JSON array, in their order',
  async (count) => {
    const ids = Array.from({ length: count }, (_, at) => ({
      topic: '€',
      event_id: `😀${at}`,
      source: null,
    }))
    const positions = Float64Array.from(ids, (_, at) => at + 1)
    const outcome = {
      count,
      accepted: count,
      positions,
      flags: new Uint8Array(count).fill(ACCEPTED),
    }

    const body = await resultsBody({}, ids, outcome, { before: '{"results":', after: '}' })

    expect(JSON.parse(String(body)).results).toEqual(
      ids.map(({ topic, event_id }, at) => ({
        topic,
        event_id,
        outcome: 'accepted',
        position: at + 1,
      })),
    )
  },
)
