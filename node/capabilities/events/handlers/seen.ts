// POST /seen: a client sends ids, and the answer says for each id whether an event with this id is
// stored, and at which position.

import type { SeenRequest } from '../../../../client/contract/api/read.ts'
import type { Caller } from '../../../front/access/caller.ts'
import { nextTurn } from '../../../front/admission/turns.ts'
import { answerJson } from '../../../front/http/answer.ts'
import { type Freshness, waitUntilFresh } from '../../../front/http/wait.ts'
import type { EventsApi } from '../needs.ts'
import { forgottenAmong } from './forgotten.ts'

const IDS_A_TURN = 1_000

export async function answerSeen(
  api: EventsApi,
  caller: Caller,
  ids: SeenRequest['ids'],
  freshness: Freshness,
  tellsForgotten: boolean,
): Promise<Response> {
  for (const [index, id] of ids.entries()) {
    if ('topic' in id) caller.need('read', id.topic, 'topic', index)
    // The id of a CloudEvent contains no topic. So the client needs the right to read all topics.
    else caller.need('read', '**', 'source', index)
  }
  await waitUntilFresh(api, freshness)
  const results: string[] = []
  for (let start = 0; start < ids.length; start += IDS_A_TURN) {
    if (start > 0) await nextTurn()
    const part = ids.slice(start, start + IDS_A_TURN)
    const positions = await api.backend.events.positionsOf(part, part.length > 1)
    const forgotten = tellsForgotten ? await forgottenAmong(api.backend.events, positions) : null
    const found = part.map((id, place) => {
      const result = resultOf(id, positions[place] ?? null)
      return forgotten?.has(positions[place]!) ? { ...result, forgotten: true } : result
    })
    results.push(JSON.stringify(found).slice(1, -1))
  }
  return answerJson(`{"results":[${results.join(',')}]}`)
}

/** A spread would take several times as long, and a shipper asks for each line. */
const resultOf = (id: SeenRequest['ids'][number], position: number | null): object =>
  'topic' in id
    ? { topic: id.topic, event_id: id.event_id, position }
    : { source: id.source, id: id.id, position }
