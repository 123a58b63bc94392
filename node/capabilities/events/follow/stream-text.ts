// Writes events for clients that follow them with Server-Sent Events. An event must be one line of
// text. Otherwise the client would lose everything after the first line.

import type { EventCursor } from '../../../machine/formats/command.ts'
import { cloudEventJson, eventJson } from '../../../machine/formats/event-json.ts'
import type { RenderEvent } from '../../../machine/queries/types.ts'

export interface EventFormat {
  readonly name: string
  readonly render: RenderEvent
}

const DATA = '\ndata: '
const END = Buffer.from('\n\n')

function streamFormat(name: string, render: RenderEvent): EventFormat {
  return {
    name: `stream of ${name}`,
    render: (cursor: EventCursor, position: number) =>
      Buffer.concat([Buffer.from(`id: ${position}${DATA}`), render(cursor, position), END]),
  }
}

export const EVENT_STREAM = streamFormat('events', eventJson)

export const CLOUD_EVENT_STREAM = streamFormat('cloudevents', cloudEventJson)

const NOTHING = new Uint8Array(0)

/** For long polls. They only need to know that there is a new event, so this format has no text. */
export const NOTICE: EventFormat = { name: 'notice', render: () => NOTHING }
