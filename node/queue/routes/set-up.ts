// Creates or changes a group. A new one notes how many events it will never have to work on, so that
// it can count the ones that are forgotten later.

import type { QueueApi } from '../local/queue-service.ts'
import type { Group } from '../replicated/group.ts'
import type { SetUp } from '../replicated/ops.ts'

export async function setUpGroup(
  { service, backlog }: QueueApi,
  op: Omit<SetUp, 'type' | 'base'>,
): Promise<Group> {
  if ((await service.find(op.topic, op.group)) !== null) return service.setUp(op)
  const { passed: base } = await backlog.count({ topic: op.topic, frontier: op.after })
  return service.setUp({ ...op, base })
}

/** The first worker creates its group with the default settings. */
export function groupFor(api: QueueApi, topic: string, group: string): Group | Promise<Group> {
  const known = api.service.machine.group(topic, group)
  return known ?? setUpGroup(api, { topic, group, after: 0, settings: {} })
}
