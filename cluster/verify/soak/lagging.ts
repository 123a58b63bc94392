// A group falls behind the age limit of its topic, again and again. The rule must spare its jobs, and then go on.

import type { Sekali } from '../../../client/sekali.ts'
import { holdsWithin } from '../../commands/common/poll.ts'
import { DEADLINE_MS, type Soak } from './context.ts'
import { markOf, topicOf } from './flows.ts'
import { hasEvent } from './stored.ts'

const TOPIC = topicOf('lagging')
const PUBLISH_EVERY_MS = 500
const LOOK_EVERY_MS = 500
/** In age limits. A rule that did not wait would have deleted the first third of the jobs. */
const LAG = 1.5

export async function lagBehindRule(soak: Soak): Promise<void> {
  const sekali = soak.client()
  const [lasting] = soak.nodes.values()
  await sekali.queue.group(TOPIC).setUp()
  let published = 0
  for (;;) {
    const ids: string[] = []
    for (const endMs = soak.now() + LAG * soak.retentionMs; soak.now() < endMs;) {
      const mark = markOf('lagging', published++)
      await sekali.publish({ topic: TOPIC, event_id: mark, payload: { mark } })
      ids.push(mark)
      await soak.sleep(PUBLISH_EVERY_MS)
      if (soak.isOver) return
    }
    await catchUp(sekali, ids)

    const oldest = { topic: TOPIC, event_id: ids[0]! }
    const isDeleted = async (): Promise<boolean> =>
      soak.isOver || (await soak.unlessHarmed(() => hasEvent(lasting!, oldest))) === false
    if (!(await holdsWithin(DEADLINE_MS, isDeleted, LOOK_EVERY_MS)))
      throw new Error(`the rule still spares the finished job ${oldest.event_id}`)
    if (!soak.isOver) soak.count('backlogs that a rule has spared')
  }
}

async function catchUp(sekali: Sekali, ids: readonly string[]): Promise<void> {
  const missing = new Set(ids)
  const options = { concurrency: 16, timeoutSeconds: 10, onError: () => {} }
  const worker = sekali.work(TOPIC, options, ({ id }) => void missing.delete(id))
  await Promise.race([
    holdsWithin(DEADLINE_MS, () => missing.size === 0, LOOK_EVERY_MS),
    worker.ended,
  ])
  await worker.stop()
  const [first] = missing
  if (first !== undefined) throw new Error(`the job ${first} has not reached its worker`)
}
