// The ids that sekali itself gives to log lines. They are hashes of the content, so four bytes of a fingerprint
// are enough to tell a conflict. Replicas must agree on these shapes, so a change needs a new log format.

import type { EventCursor } from './command.ts'

/** Of a log request, of `ship`, and of `publish --lines`. */
const OF_LINE = /^(?:[\da-f]{32}-\d{1,15}(?:-[\da-f]{8})?|\d{1,16}-[\da-f]{32})$/

export const hasIdOfLine = (event: EventCursor): boolean =>
  !event.isCloudEvent && OF_LINE.test(event.text(event.eventIdAt, event.sourceAt, 'latin1'))
