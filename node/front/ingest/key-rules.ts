// Changes the rule by which the keys of encoded events are computed (machine/formats/event-key.ts).

import {
  type EncodedEvents,
  EventCursor,
  KEY_RULE,
  KEY_SPACE_AT,
} from '../../machine/formats/command.ts'

/** Changes the bytes of the batch. */
export function setKeyRule({ bytes, count }: EncodedEvents, rule: number): void {
  for (const event = new EventCursor(bytes, 0, count); event.next();) {
    const at = event.start + KEY_SPACE_AT
    bytes[at] = (bytes[at]! & ~KEY_RULE) | rule
  }
}
