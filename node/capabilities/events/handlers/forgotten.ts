// Tells a client that asks for it which ids belong to forgotten events. Deduplication knows only ids, and
// nodes purge at different times, so this is a read after the decision and no part of it.

import type { IncomingHttpHeaders } from 'node:http'
import { z } from 'zod'
import { PREFER_FORGOTTEN } from '../../../../client/contract/api/headers.ts'
import type { EventReader } from '../../../machine/queries/types.ts'

export const preferHeader = {
  prefer: z
    .string()
    .optional()
    .meta({
      description: `With \`${PREFER_FORGOTTEN}\`, results have \`forgotten\` if only the id of their event is left.`,
    }),
}

const KEPT = Uint8Array.of(1)

export function asksForForgotten({ prefer }: IncomingHttpHeaders): boolean {
  if (prefer === undefined) return false
  return String(prefer)
    .split(',')
    .some((one) => one.trim().toLowerCase() === PREFER_FORGOTTEN)
}

export async function forgottenAmong(
  events: Pick<EventReader, 'at' | 'hasForgotten'>,
  positions: Iterable<number | null>,
): Promise<ReadonlySet<number>> {
  if (!events.hasForgotten) return new Set()
  const known = [...new Set(positions)].filter((position) => position !== null)
  const ascending = known.sort((one, other) => one - other)
  const found = await events.at(ascending, () => KEPT)
  return new Set(ascending.filter((_, place) => found[place]!.length === 0))
}
