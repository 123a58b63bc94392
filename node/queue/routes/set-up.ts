// Creates or changes a group. A new one notes how many events it will never have to work on, so that
// it can count the ones that are forgotten later.

import type { ConsumeRequest } from '../../../client/contract/api/queue.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { QueueApi } from '../local/queue-service.ts'
import type { Group } from '../replicated/group.ts'
import type { SetUp } from '../replicated/ops.ts'

type Uncounted = Omit<SetUp, 'type' | 'base'>

async function counted({ backlog }: QueueApi, op: Uncounted): Promise<Omit<SetUp, 'type'>> {
  const { passed, passedDeferred } = await backlog.count({ topic: op.topic, frontier: op.after })
  return { ...op, base: passed, deferredBase: passedDeferred }
}

export async function setUpGroup(
  api: QueueApi,
  asked: Uncounted,
  isClientGone: () => Promise<boolean>,
): Promise<Group> {
  const { service, monotonicMs, publishDeadlineMs } = api
  const known = await service.find(asked.topic, asked.group)
  // A partition hides that the client has closed its connection.
  const deadlineMs = monotonicMs() + publishDeadlineMs
  // A known group needs the counts, too: if its removal is committed first, this op creates it again.
  const op = await counted(api, asked)
  // A late pause would undo the resume that its client has sent to another node since.
  const isLate = (await isClientGone()) || monotonicMs() > deadlineMs
  if (isLate && (known ?? service.machine.group(op.topic, op.group)) !== undefined)
    throw new SekaliError('behind', 'this node is slow; nothing is changed, ask another')
  return service.setUp(op)
}

/** The first worker creates its group with the default settings. */
export async function groupFor(
  api: QueueApi,
  { topic, group, create_group }: ConsumeRequest & { readonly group: string },
): Promise<Group> {
  const known = await api.service.find(topic, group)
  if (known === null && create_group === false)
    throw new SekaliError('group_not_found', `the group ${group} was removed, or never created`)
  return known ?? api.service.setUp(await counted(api, { topic, group, after: 0, settings: {} }))
}
