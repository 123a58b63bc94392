// POST /publish: stores the events of a request with one log entry, and answers what happened to
// each event. If one event is wrong, none of them is stored.
//
// Other routes check JSON with zod. That would be too slow here.

import { HEADERS } from '../../../../client/contract/api/headers.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Caller } from '../../../front/access/caller.ts'
import { free } from '../../../front/admission/memory.ts'
import type { Answer } from '../../../front/http/answer.ts'
import { mediaType } from '../../../front/http/body.ts'
import type { HotHandler, HotRequest } from '../../../front/http/hot.ts'
import { badParameter } from '../../../front/http/query.ts'
import { type Ingested, type Intake, ingest } from '../../../front/ingest/ingest.ts'
import { resultsBody, type ToldOutcome } from '../../../front/ingest/published.ts'
import { PUBLISH_READER, type PublishOptions } from '../../../front/ingest/read-publish.ts'
import { ACCEPTED, type EntryOutcome } from '../../../machine/formats/results.ts'
import { mustHold } from '../../locks/index.ts'
import type { EventsApi, PublishQuery } from '../needs.ts'
import { cloudEventsReader, type ReadBatch } from './cloud-events.ts'
import { asksForForgotten, forgottenAmong } from './forgotten.ts'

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
  return async (request) => {
    const { caller } = request
    const [ingested] = await ingest(api, caller, intakeOf(api, request))
    const { batch, outcome } = ingested!
    const mustTell = outcome.accepted < outcome.count && asksForForgotten(request.headers)
    const told = mustTell ? await withForgotten(api, outcome) : outcome
    const answer = await publishAnswer(caller, batch, told)
    free(batch.bytes)
    return answer
  }
}

function intakeOf(api: EventsApi, request: HotRequest<PublishQuery>): Intake {
  try {
    const read = cloudEventsReader(api, request) ?? eventsReader(api, request)
    return {
      conditions: [...request.guard, ...mustHold(request.query.if_held, request.caller)],
      read: async () => [await read(await request.body())],
    }
  } catch (error) {
    // Refused for its headers or its query, so `ingest` never counts it.
    api.admission.requests += 1
    api.admission.rejected += 1
    throw error
  }
}

function eventsReader(
  { reading, limits, wallMs }: EventsApi,
  { headers, query }: HotRequest<PublishQuery>,
): ReadBatch {
  if (query.topic !== undefined) throw badParameter('topic', 'is only for CloudEvents')
  const format = bodyFormat(headers['content-type'])
  return (body) => reading.read(PUBLISH_READER, body, { format, limits, receivedAtMs: wallMs() })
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

async function withForgotten({ backend }: EventsApi, outcome: EntryOutcome): Promise<ToldOutcome> {
  const originals = outcome.positions.filter((_, place) => outcome.flags[place] !== ACCEPTED)
  return { ...outcome, forgotten: await forgottenAmong(backend.events, originals) }
}

async function publishAnswer(
  caller: Caller,
  batch: Ingested['batch'],
  outcome: ToldOutcome,
): Promise<Answer> {
  const { count, accepted } = outcome
  const before = `{"status":"committed","count":${count},"accepted":${accepted},"duplicates":${count - accepted},"results":`
  return {
    headers: { [HEADERS.outcome]: outcomeOf(outcome) },
    body: await resultsBody(caller, batch, outcome, { before, after: '}' }),
  }
}

function outcomeOf({ count, accepted }: EntryOutcome): string {
  if (count === 0) return 'none'
  if (accepted === count) return 'accepted'
  return accepted === 0 ? 'duplicate' : 'mixed'
}
