// Checks whether a client may publish its events, and tells the client what happened to them. The
// queue uses these functions, too, because its workers can publish the results of their work.

import type { Caller } from '../access/caller.ts'
import { nextTurn } from '../admission/turns.ts'
import { type EncodedEvents, EventCursor } from '../machine/formats/command.ts'
import { ACCEPTED, CONFLICT, type EntryOutcome } from '../machine/formats/results.ts'

export interface PublishedId {
  readonly topic: string
  readonly event_id: string
  readonly source: string | null
}

const EVENTS_A_TURN = 1_000

export async function idsOf({ bytes, count }: EncodedEvents): Promise<PublishedId[]> {
  const cursor = new EventCursor(bytes, 0, count)
  const ids: PublishedId[] = []
  while (cursor.next()) {
    if (cursor.seen % EVENTS_A_TURN === 0) await nextTurn()
    const { topicAt, eventIdAt, sourceAt, timestampAt, isCloudEvent } = cursor
    ids.push({
      topic: cursor.text(topicAt, eventIdAt),
      event_id: cursor.text(eventIdAt, sourceAt),
      source: isCloudEvent ? cursor.text(sourceAt, timestampAt) : null,
    })
  }
  return ids
}

export function needRights(caller: Caller, ids: readonly PublishedId[]): void {
  for (let index = 0; index < ids.length; index += 1) {
    const { topic, source } = ids[index]!
    caller.need('publish', topic, 'topic', index)
    if (source !== null) caller.needSource(source, index)
  }
}

export async function resultsText(
  caller: Caller,
  ids: readonly PublishedId[],
  outcome: EntryOutcome,
): Promise<string> {
  return (await resultsBody(caller, ids, outcome, { before: '', after: '' })).toString()
}

/** The JSON array, between two texts. A long one is encoded in parts: megabytes at once would delay heartbeats. */
export async function resultsBody(
  caller: Caller,
  ids: readonly PublishedId[],
  outcome: EntryOutcome,
  { before, after }: { readonly before: string; readonly after: string },
): Promise<string | Buffer> {
  const parts: Buffer[] = []
  let results = `${before}[`
  for (let place = 0; place < outcome.count; place += 1) {
    if (place > 0 && place % EVENTS_A_TURN === 0) {
      parts.push(Buffer.from(results))
      results = ''
      await nextTurn()
    }
    const { topic, event_id, source } = ids[place]!
    const flag = outcome.flags[place]
    // For a duplicate, only clients that may read the topic get `position` and `conflict`.
    const isHidden = flag !== ACCEPTED && !caller.may('read', topic)
    const position = isHidden ? 0 : outcome.positions[place]
    const conflict = flag === CONFLICT && !isHidden ? ',"conflict":true' : ''
    const told = source === null ? '' : `,"source":${JSON.stringify(source)}`
    results += `${place === 0 ? '' : ','}{"topic":${JSON.stringify(topic)},"event_id":${JSON.stringify(event_id)}${told},"outcome":"${flag === ACCEPTED ? 'accepted' : 'duplicate'}","position":${position}${conflict}}`
  }
  results += `]${after}`
  return parts.length === 0 ? results : Buffer.concat([...parts, Buffer.from(results)])
}
