// POST /publish: stores the events of a request with one log entry, and answers what happened to
// each event. If one event is wrong, none of them is stored.
//
// Other routes check JSON with zod. That would be too slow here.

import { HEADERS } from '../../../client/contract/headers.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Caller } from '../../access/caller.ts'
import type { Answer } from '../../http/answer.ts'
import { mediaType } from '../../http/body.ts'
import type { HotHandler, HotRequest } from '../../http/hot.ts'
import { badParameter } from '../../http/query.ts'
import { mustHold } from '../../locks/index.ts'
import type { EncodedEvents } from '../../machine/events/command.ts'
import type { EntryOutcome } from '../../machine/events/types.ts'
import type { AddressedOp } from '../../machine/records/contract.ts'
import { PUBLISH_READER, type PublishOptions } from '../edge/read-publish.ts'
import type { EventsApi, PublishQuery } from '../needs.ts'
import { idsOf, needRights, type PublishedId, resultsText } from '../published.ts'
import { cloudEventsReader, type ReadBatch } from './cloud-events.ts'

/**
 * Do not add `application/x-www-form-urlencoded`. There, `+` means a space, so the text of an event
 * could change.
 */
const FORMATS: Readonly<Record<string, PublishOptions['format']>> = {
  '': 'json',
  'application/json': 'json',
  'application/x-ndjson': 'ndjson',
  'application/ndjson': 'ndjson',
  'application/jsonl': 'ndjson',
}

export function publish(api: EventsApi): HotHandler<PublishQuery> {
  const { admission } = api
  return async (request) => {
    const { caller, query } = request
    admission.requests += 1
    try {
      const read = cloudEventsReader(api, request) ?? eventsReader(api, request)
      const conditions = mustHold(query.if_held, caller)
      admission.admit()
      // Throws if the client has already reached its limit.
      caller.countEvents(0)
      const batch = await read(await request.body())
      const ids = await idsOf(batch)
      needRights(caller, ids)
      caller.countEvents(batch.count)
      const outcome = batch.count === 0 ? NOTHING : await propose(api, batch, conditions)
      return await publishAnswer(caller, ids, outcome)
    } catch (error) {
      admission.rejected += 1
      throw error
    }
  }
}

const NOTHING: EntryOutcome = {
  count: 0,
  positions: new Float64Array(0),
  flags: new Uint8Array(0),
  accepted: 0,
}

function eventsReader(
  { reading, limits, wallMs }: EventsApi,
  { headers, query }: HotRequest<PublishQuery>,
): ReadBatch {
  if (query.topic !== undefined) throw badParameter('topic', 'is only for CloudEvents')
  const format = bodyFormat(headers['content-type'])
  return (body) => reading.read(PUBLISH_READER, body, { format, limits, receivedAtMs: wallMs() })
}

async function propose(
  { admission, backend, monotonicMs, publishDeadlineMs }: EventsApi,
  batch: EncodedEvents,
  conditions: readonly AddressedOp[],
): Promise<EntryOutcome> {
  const deadlineMs = monotonicMs() + publishDeadlineMs
  const { outcome } = await admission.run(() => backend.publish(batch, deadlineMs, conditions))
  return outcome
}

function bodyFormat(contentType: string | undefined): PublishOptions['format'] {
  const type = mediaType(contentType)
  const format = Object.hasOwn(FORMATS, type) ? FORMATS[type] : undefined
  if (format !== undefined) return format
  const hint =
    type === 'application/x-www-form-urlencoded'
      ? "; with curl, add -H 'content-type: application/json'"
      : ''
  throw new SekaliError(
    'unsupported_media_type',
    `/publish takes application/json, application/x-ndjson and CloudEvents${hint}`,
    { field: 'content-type' },
  )
}

async function publishAnswer(
  caller: Caller,
  ids: readonly PublishedId[],
  outcome: EntryOutcome,
): Promise<Answer> {
  const { count, accepted } = outcome
  const results = await resultsText(caller, ids, outcome)
  return {
    headers: { [HEADERS.outcome]: outcomeOf(outcome) },
    body: `{"status":"committed","count":${count},"accepted":${accepted},"duplicates":${count - accepted},"results":${results}}`,
  }
}

function outcomeOf({ count, accepted }: EntryOutcome): string {
  if (count === 0) return 'none'
  if (accepted === count) return 'accepted'
  return accepted === 0 ? 'duplicate' : 'mixed'
}
