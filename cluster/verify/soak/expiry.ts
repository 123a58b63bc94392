// Follows one event through retention, again and again: it expires, is purged, and later its id is new.

import { retentionAnswerSchema } from '../../../client/contract/api/retention.ts'
import type { Soak } from './context.ts'
import { markOf, topicOf } from './flows.ts'
import { hasEvent } from './stored.ts'

const LOOK_EVERY_MS = 2_000
const EVENT = {
  topic: topicOf('expiring'),
  event_id: 'again',
  payload: { mark: markOf('expiring', 0) },
}

export async function watchExpiry(soak: Soak): Promise<void> {
  const sekali = soak.client()
  const [lasting] = soak.nodes.values()
  /** False if the run ends before the rule's mark has passed this position. */
  const passes = async (
    mark: 'forgotten_to' | 'purged_to' | 'ids_forgotten_to',
    position: number,
  ): Promise<boolean> => {
    for (; !soak.isOver; await soak.sleep(LOOK_EVERY_MS)) {
      const read = async () =>
        retentionAnswerSchema.parse((await lasting!.request('GET', '/retention')).body)
      const response = await soak.unlessHarmed(read)
      if ((response?.rules[0]?.[mark] ?? 0) >= position) return true
    }
    return false
  }

  let sentMs = soak.now()
  let { position } = await sekali.publish(EVENT)
  const expectAge = (what: string, ageMs: number): void => {
    if (soak.isYoungerThan(ageMs, sentMs))
      throw new Error(`the ${what} at position ${position} has expired too early`)
  }
  while (await passes('forgotten_to', position)) {
    expectAge('event', soak.retentionMs)
    if (await soak.unlessHarmed(() => hasEvent(lasting!, EVENT)))
      throw new Error(`the expired event at position ${position} can be read`)
    const againMs = soak.now()
    const early = await sekali.publish(EVENT)
    if (early.position !== position) {
      expectAge('id', soak.idRetentionMs)
      ;[sentMs, position] = [againMs, early.position]
      continue
    }
    soak.count('checks of an expired event')
    if (!(await passes('purged_to', position))) return
    soak.count('checks of the purge')
    if (!(await passes('ids_forgotten_to', position))) return
    expectAge('id', soak.idRetentionMs)
    sentMs = soak.now()
    const late = await sekali.publish(EVENT)
    if (late.position === position) throw new Error(`the id at position ${position} never expires`)
    position = late.position
    soak.count('checks of an expired id')
  }
}
