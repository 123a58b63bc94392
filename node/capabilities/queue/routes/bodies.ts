// Reads the bodies of requests that contain events. JSON.parse() would change long numbers in the
// payload of an event. So this code first cuts the payload out of the body.

import type { z } from 'zod'
import {
  ackRequestSchema,
  consumeRequestSchema,
  queuePublishRequestSchema,
} from '../../../../client/contract/api/queue.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Reader } from '../../../front/admission/reading.ts'
import { readJson } from '../../../front/http/json.ts'
import { cutField } from '../../../front/ingest/cut-field.ts'
import { type PublishOptions, readPublish } from '../../../front/ingest/read-publish.ts'
import type { EncodedEvents } from '../../events/index.ts'

const HERE = import.meta.url
const OPEN_BRACKET = 0x5b

export const CONSUME_READER: Reader<undefined, z.infer<typeof consumeRequestSchema>> = {
  module: HERE,
  name: 'CONSUME_READER',
  read: (body) => readJson(body, consumeRequestSchema),
}

type EventOptions = Omit<PublishOptions, 'format'>

const ackSchema = ackRequestSchema.omit({ publish: true })
type AckBody = z.infer<typeof ackSchema> & { readonly results: EncodedEvents | null }

export const ACK_READER: Reader<EventOptions, AckBody> = {
  module: HERE,
  name: 'ACK_READER',
  read(body, options) {
    const { rest, text } = cutField(body, 'publish')
    const asked = readJson(rest, ackSchema)
    if (text === null) return { ...asked, results: null }
    if (text[0] !== OPEN_BRACKET) throw wrong('publish', 'must be a list of events')
    if (asked.token === undefined) throw wrong('token', 'is needed to publish results')
    return { ...asked, results: readPublish(text, { ...options, format: 'json' }) }
  },
}

const publishSchema = queuePublishRequestSchema.omit({ payload: true })
interface PublishBody {
  readonly ifHeld: number | undefined
  readonly events: EncodedEvents
}

export const PUBLISH_READER: Reader<EventOptions & { readonly defaultId: string }, PublishBody> = {
  module: HERE,
  name: 'PUBLISH_READER',
  read(body, options) {
    const { rest, text } = cutField(body, 'payload')
    const {
      topic,
      id = options.defaultId,
      if_held: ifHeld,
      ...time
    } = readJson(rest, publishSchema)
    const head = JSON.stringify({ topic, event_id: id, ...time }).slice(0, -1)
    const event = Buffer.concat([Buffer.from(`${head},"payload":`), text ?? EMPTY, END])
    return { ifHeld, events: readPublish(event, { ...options, format: 'json' }) }
  },
}

const EMPTY = Buffer.from('{}')
const END = Buffer.from('}')

function wrong(field: string, fault: string): SekaliError {
  return new SekaliError('invalid_request', `${field} ${fault}`, { field })
}
