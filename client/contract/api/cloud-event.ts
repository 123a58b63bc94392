// CloudEvents 1.0 in JSON, as /publish accepts them. They are identified by (source, id). Both must
// follow the rules for our own names, so that they can be keys.

import { z } from 'zod'
import { timestampSchema } from './event.ts'
import { nameSchema } from './text.ts'

export const CLOUD_EVENT_MEDIA_TYPE = 'application/cloudevents+json'
export const CLOUD_EVENTS_MEDIA_TYPE = 'application/cloudevents-batch+json'

const notEmpty = z.string().min(1)

/** Extensions are strings, booleans or integers; null is the same as absent. */
const extensionSchema = z.union([z.string(), z.boolean(), z.int(), z.null()])

export const cloudEventSchema = z
  .object({
    specversion: z.literal('1.0'),
    id: nameSchema('Together with the source, it identifies the event.'),
    source: nameSchema('A URI reference.'),
    type: nameSchema('The topic of the event, unless the request names another one.'),
    time: timestampSchema.nullish(),
    datacontenttype: notEmpty.nullish(),
    dataschema: notEmpty.nullish(),
    subject: notEmpty.nullish(),
    data: z.unknown().optional().meta({ description: 'Any JSON value.' }),
    data_base64: z
      .base64()
      .nullish()
      .meta({ description: 'Data that are not JSON or text. Not allowed together with `data`.' }),
  })
  .catchall(extensionSchema)
  .meta({ id: 'CloudEvent', description: 'CloudEvents 1.0, JSON event format.' })

/** A batch of CloudEvents. It may be empty; this is a success without events. */
export const cloudEventsSchema = z.array(cloudEventSchema).meta({ id: 'CloudEvents' })

/** In binary mode, headers with `ce-` have the attributes, and Content-Type describes the body. */
export const cloudEventHeadersSchema = z.object({
  'ce-specversion': z.literal('1.0').optional().meta({
    description:
      'If this header and the next three are present, the body is the data of a CloudEvent. Extensions are headers, too.',
  }),
  'ce-id': z.string().optional(),
  'ce-source': z.string().optional(),
  'ce-type': z.string().optional(),
  'ce-time': timestampSchema.optional(),
  'ce-subject': z
    .string()
    .optional()
    .meta({ description: 'Percent-encoded, like all these headers.' }),
  'ce-dataschema': z.string().optional(),
})
