// Creates or changes a group. A new one notes how many events it will never have to work on, so that
// it can count the ones that are forgotten later.

import type { ConsumeRequest } from '../../../client/contract/api/queue.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { QueueApi } from '../local/queue-service.ts'
import type { Group } from '../replicated/group.ts'
import type { SetUp } from '../replicated/ops.ts'

export async function setUpGroup(
  { service, backlog, monotonicMs, publishDeadlineMs }: QueueApi,
  op: Omit<SetUp, 'type' | 'base'>,
  isClientGone: () => boolean = () => false,
): Promise<Group> {
  const known = await service.find(op.topic, op.group)
  const deadlineMs = monotonicMs() + publishDeadlineMs
  // A known group needs the counts, too: if its removal is committed first, this op creates it again.
  const { passed: base, passedDeferred: deferredBase } = await backlog.count({
    topic: op.topic,
    frontier: op.after,
  })
  // A late pause would undo the resume that its client has sent to another node since.
  // The deadline is for a partition, which hides that the client has closed its connection.
  if (isClientGone() || (known !== null && monotonicMs() > deadlineMs))
    throw new SekaliError(
      'behind',
      'the store of this node is slow; nothing is changed, ask another',
    )
  return service.setUp({ ...op, base, deferredBase })
}

/** The first worker creates its group with the default settings. */
export async function groupFor(
  api: QueueApi,
  { topic, group, create_group }: ConsumeRequest & { readonly group: string },
): Promise<Group> {
  const known = await api.service.find(topic, group)
  if (known === null && create_group === false)
    throw new SekaliError('group_not_found', `the group ${group} was removed, or never created`)
  return known ?? setUpGroup(api, { topic, group, after: 0, settings: {} })
}
