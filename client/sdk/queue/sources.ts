// Counts and discards the messages of a group by their source.

import { TAKE_MAX } from '../../contract/api/queue.ts'
import { backlogOf, PASSES_OF_SOURCE, PENDING_STATES } from '../../contract/api/queue-sources.mjs'
import type { MessageState, SourcesAnswer } from '../../contract/api/queue-states.ts'
import { sendWithoutRefused } from '../../contract/api/refused-positions.mjs'
import { inPart } from './homes.ts'
import type { DiscardOptions, ListOptions, MessagesPage, Steered } from './queue-types.ts'
import { refusedBy } from './steering.ts'

interface Pages {
  page(state: MessageState, options: ListOptions): Promise<MessagesPage>
  discard(which: DiscardOptions): Promise<Steered>
}

export function sumOfShards(answers: readonly SourcesAnswer[], limit: number): SourcesAnswer {
  const sums = new Map<string, SourcesAnswer['sources'][number]>()
  for (const one of answers.flatMap(({ sources }) => sources)) {
    const sum = sums.get(one.source)
    if (sum === undefined) sums.set(one.source, { ...one })
    else for (const state of ['waiting', 'held', 'retrying'] as const) sum[state] += one[state]
  }
  const all = [...sums.values()].sort((one, other) => backlogOf(other) - backlogOf(one))
  const cut = all.slice(limit).reduce((sum, one) => sum + backlogOf(one), 0)
  return {
    sources: all.slice(0, limit),
    others: answers.reduce((sum, { others }) => sum + others, cut),
    uncounted: answers.reduce((sum, { uncounted }) => sum + uncounted, 0),
  }
}

/** Each request has a deadline of its own, because a backlog can take minutes. */
export async function discardSource(
  group: Pages,
  { source, state, ...call }: DiscardOptions & { readonly source: string },
): Promise<Steered> {
  let count = 0
  let maybeMore = false
  try {
    for (const pass of state === undefined ? PASSES_OF_SOURCE : [state].flat()) {
      const listing = { ...call, source, pageSize: TAKE_MAX }
      for (let after: string | null | undefined; after !== null;) {
        const { messages, next } = await group.page(pass, { ...listing, ...(after && { after }) })
        const send = async (positions: readonly number[]): Promise<void> => {
          const steered = await group.discard({
            ...call,
            positions,
            shard: messages[0]!.shard,
            state: state ?? PENDING_STATES,
          })
          count += steered.count
          maybeMore ||= steered.maybeMore === true
        }
        const listed = messages.map(({ position }) => position)
        await sendWithoutRefused(listed, { send, refusedBy })
        after = next
      }
    }
  } catch (error) {
    throw count === 0 ? error : inPart(error, `it has discarded ${count} messages before`)
  }
  return maybeMore ? { count, maybeMore } : { count }
}
