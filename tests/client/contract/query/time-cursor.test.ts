// The cursor of `sort=time` comes back from users, so anything may be in it.

import { expect, test } from 'vitest'
import { cursorText, readCursor } from '../../../../client/contract/query/time-cursor.mjs'

const key = { timestamp: '2026-01-01T00:00:00Z', position: 7 }

test.each([{ after: key }, { after: null, scan: { reached: 9, upTo: key, found: [3, 4] } }])(
  'the cursor %j is read as it was written',
  (cursor) => expect(readCursor(cursorText(cursor))).toEqual(cursor),
)

test.each([[[[key.timestamp]]], [2026], [null]])(
  'a cursor with the timestamp %j is refused, because nested arrays take quadratic time to become text',
  (timestamp) => {
    const wrong = { ...key, timestamp }

    expect(readCursor(cursorText({ after: wrong }))).toBeNull()
    expect(
      readCursor(cursorText({ after: null, scan: { reached: 9, upTo: wrong, found: [] } })),
    ).toBeNull()
  },
)
