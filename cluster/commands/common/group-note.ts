// Tells the user of a worker why it may get no messages, or only few.

import type { ConsumerGroup } from '../../../client/sdk/queue/consumer-group.ts'
import { say } from './terminal.ts'

const LOOK_MS_MAX = 10_000

export async function sayIfHeldBack(group: ConsumerGroup, ended: Promise<void>): Promise<void> {
  const ending = new AbortController()
  void Promise.allSettled([ended]).then(() => ending.abort())
  // The group may not exist yet, and the worker reports any other failure.
  const infos = await group.info({ deadlineMs: LOOK_MS_MAX, signal: ending.signal }).catch(() => [])
  for (const { group: name, shard, paused, rate } of infos) {
    const subject = `the group ${name}${shard === undefined ? '' : ` in shard ${shard}`}`
    if (paused) say(`${subject} is paused, so no message comes until it is resumed`)
    if (rate) say(`${subject} has a rate of ${rate.count} in ${rate.seconds} s`)
  }
}
