// Erases the events of one shard that pass filters. It searches as any reader does, so it needs the right
// to read, and no value of a filter reaches the Raft log.
//
// Each page is erased before the next is read, from the newest event down. So a
// publisher cannot keep the run going, and a run that has ended early is completed by repeating it.

import type { StoredEvent } from '../../../client/contract/api/event.ts'
import { FORGET_IDS_MAX } from '../../../client/contract/api/retention.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Sekali } from '../../../client/sekali.ts'
import { CommandError } from '../common/args.ts'
import type { ShardCall } from '../common/one-call.ts'
import type { PayloadText } from '../common/payload-text.ts'
import { Screen } from '../common/screen.ts'
import { listenForStop } from '../common/signals.ts'
import { lineOf } from '../search/line.ts'
import { SearchProgress } from '../search/progress.ts'
import { counted, topicLines } from './lines.ts'
import { nearlyHas } from './near-misses.ts'
import type { Matches } from './request.ts'
import { topicsBelow } from './topic.ts'
import { hasWholeValues } from './whole-values.ts'

const INTERRUPTED = 130
const EXAMPLES_MAX = 3
const EXAMPLE_LENGTH_MAX = 200

/** What is erased so far, or in a preview what would be. */
class Tally {
  events = 0
  readonly byTopic = new Map<string, number>()
  readonly examples: StoredEvent[] = []
  /** Matches of the search that lack the whole values. */
  spared = 0
  /** Of the matches of a preview, which a second search finds again. */
  readonly positions = new Set<number>()

  add(events: readonly StoredEvent[]): void {
    this.events += events.length
    for (const { topic } of events) this.byTopic.set(topic, (this.byTopic.get(topic) ?? 0) + 1)
    this.examples.push(...events.slice(0, EXAMPLES_MAX - this.examples.length))
  }
}

/** False if no event matches. */
export async function forgetMatches(
  call: ShardCall,
  request: Matches,
  isConfirmed: boolean,
): Promise<boolean> {
  const below = await topicsBelow(call, request.topic)
  const tally = new Tally()
  const isComplete = await walk(call.sekali, request, isConfirmed, tally).catch(
    (error: unknown) => {
      if (tally.events > 0 && isConfirmed) call.print(unfinished(tally))
      throw error
    },
  )
  if (!isComplete) {
    if (isConfirmed) call.print(unfinished(tally))
    process.exit(INTERRUPTED)
  }
  for (const line of [...linesOf(tally, request.topic, isConfirmed), ...below]) call.print(line)
  const near = await countNearMisses(call.sekali, request, tally.positions)
  if (near > 0) {
    call.print(
      `not included: ${counted(near, 'event')} with the value in another case, in a list or deeper in the payload. Find them with \`search --contains\`, and erase them with a filter of their own`,
    )
  }
  return tally.events > 0
}

async function countNearMisses(
  sekali: Sekali,
  { topic, filters, fieldValues }: Matches,
  matched: ReadonlySet<number>,
): Promise<number> {
  const contains = fieldValues.map(([, value]) => value).filter((value) => value !== '')
  if (contains.length === 0) return 0
  const { where: _where, q: _q, ...others } = filters
  const query = { ...others, topic, contains, pageSize: FORGET_IDS_MAX }
  let count = 0
  for await (const { events } of sekali.eventsPages({ ...query, consistency: 'linearizable' })) {
    for (const { position, payload } of events) {
      const { json } = payload as unknown as PayloadText
      if (!matched.has(position) && nearlyHas(json, fieldValues)) count += 1
    }
  }
  return count
}

/** False if a signal has come. It takes effect between two pages, so that the count is true. */
async function walk(
  sekali: Sekali,
  { topic, filters, wholeValues }: Matches,
  isConfirmed: boolean,
  tally: Tally,
): Promise<boolean> {
  const isMeant = ({ payload }: StoredEvent): boolean =>
    wholeValues === null || hasWholeValues((payload as unknown as PayloadText).json, wholeValues)
  const how = { order: 'desc', pageSize: FORGET_IDS_MAX, consistency: 'linearizable' } as const
  const stop = listenForStop(() => process.exit(INTERRUPTED))
  const progress = new SearchProgress(new Screen(process.stderr))
  try {
    for await (const { events, next } of sekali.eventsPages({ ...filters, topic, ...how })) {
      if (stop.isAsked()) return false
      const meant = events.filter(isMeant)
      if (isConfirmed && meant.length > 0) await erase(sekali, meant)
      tally.add(meant)
      if (!isConfirmed) for (const { position } of events) tally.positions.add(position)
      tally.spared += events.length - meant.length
      if (next !== null) progress.reached(next, tally.events)
    }
    return !stop.isAsked()
  } finally {
    progress.end()
    stop.release()
  }
}

async function erase(sekali: Sekali, events: readonly StoredEvent[]): Promise<void> {
  const ids = events.map(({ topic, event_id, position }) => ({ topic, event_id, position }))
  try {
    const { results = [] } = await sekali.retention.forget({ ids })
    if (results.every(({ position }) => position !== null)) return
  } catch (error) {
    // A node or a proxy can have a low limit for bodies.
    const half = events.length >> 1
    if (!(error instanceof SekaliError && error.code === 'body_too_large' && half > 0)) throw error
    await erase(sekali, events.slice(0, half))
    return erase(sekali, events.slice(half))
  }
  throw new CommandError(
    'some matches are no longer where the search has found them; repeat the command',
  )
}

const unfinished = ({ events }: Tally): string =>
  `forgot ${counted(events, 'event')}, but has ended early; repeat the command for the rest`

function linesOf(
  { events, byTopic, examples, spared }: Tally,
  topic: string,
  isConfirmed: boolean,
): string[] {
  const verb = isConfirmed ? 'forgot' : 'this would forget'
  const lines = [
    events === 0 ? `no event of ${topic} matches` : `${verb} ${counted(events, 'event')}`,
    ...topicLines(Array.from(byTopic, ([topic, events]) => ({ topic, events }))),
  ]
  // What is erased must not live on in the log of a job.
  if (!isConfirmed && events > 0)
    lines.push(
      'the newest:',
      ...examples.map((event) => `  ${lineOf(event).slice(0, EXAMPLE_LENGTH_MAX)}`),
    )
  if (spared > 0) {
    lines.push(
      `not included: ${counted(spared, 'event')} with the text as a part of a value, in a key or in another case. Review them with \`search\`; --loose includes them`,
    )
  }
  return lines
}
