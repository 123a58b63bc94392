// Creates or changes a group. A new one notes how many events it will never have to work on, so that
// it can count the ones that are forgotten later.

import type { ConsumeRequest, GroupSettings } from '../../../../client/contract/api/queue.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Caller } from '../../../front/access/caller.ts'
import type { Guard } from '../../../front/http/env.ts'
import type { QueueApi } from '../local/queue-service.ts'
import type { Group } from '../replicated/group.ts'
import type { SetUp } from '../replicated/ops.ts'
import { overlapOf } from '../replicated/overlap.ts'

type Uncounted = Omit<SetUp, 'type' | 'base'>

interface Asker {
  readonly caller: Caller
  readonly guard: Guard
}

export function maySeeGroupOf(topic: string, caller: Caller): boolean {
  return caller.has('observe') || caller.may('read', topic) || caller.may('work', topic)
}

async function counted({ backlog }: QueueApi, op: Uncounted): Promise<Omit<SetUp, 'type'>> {
  const { passed, passedDeferred } = await backlog.count({ topic: op.topic, frontier: op.after })
  return { ...op, base: passed, deferredBase: passedDeferred }
}

export async function setUpGroup(
  api: QueueApi,
  asked: Uncounted,
  how: Pick<GroupSettings, 'change_order' | 'create_group'>,
  { caller, guard }: Asker,
  isClientGone: () => Promise<boolean>,
): Promise<Group> {
  const { service, monotonicMs, publishDeadlineMs } = api
  const hasExisted = (await service.find(asked.topic, asked.group)) !== null
  // A partition hides that the client has closed its connection.
  const deadlineMs = monotonicMs() + publishDeadlineMs
  const propose = async (op: Omit<SetUp, 'type'>): Promise<Group> => {
    // Without a session, a late pause would undo the resume that its client has sent to another node since.
    const isLate = (await isClientGone()) || monotonicMs() > deadlineMs
    const known = service.machine.group(op.topic, op.group)
    if (isLate && (hasExisted || known !== undefined))
      throw new SekaliError(
        'behind',
        'this node took too long, and has changed nothing; try another node',
      )
    const changesOrder = how.change_order && op.settings.order !== undefined
    return service.setUp(changesOrder ? { ...op, changesOrder } : op, guard)
  }
  if (hasExisted) {
    // Without `mustExist`, the op creates the group again if its removal is committed first.
    try {
      return await propose({ ...asked, mustExist: true })
    } catch (error) {
      if (!(error instanceof SekaliError && error.code === 'group_not_found')) throw error
    }
  }
  if (how.create_group === false) throw missing(asked)
  refuseOverlap(api, asked, caller)
  return propose(await counted(api, asked))
}

/** The state machine refuses an overlap, too, but not during an upgrade, and only at the price of a log entry. */
function refuseOverlap({ service }: QueueApi, op: Uncounted, caller: Caller): void {
  const detail = overlapOf(op, service.machine.groups, (topic) => maySeeGroupOf(topic, caller))
  if (detail !== null) throw new SekaliError('group_overlaps', detail, { field: 'topic' })
}

function missing({ topic, group }: Pick<SetUp, 'topic' | 'group'>): SekaliError {
  const detail = `the group ${group} of ${topic} was removed, or never created`
  return new SekaliError('group_not_found', detail, { field: 'group' })
}

/** The first worker creates its group with the default settings. */
export async function createGroup(
  api: QueueApi,
  { topic, group, create_group }: ConsumeRequest & { readonly group: string },
  { caller, guard }: Asker,
): Promise<Group> {
  if (create_group === false) throw missing({ topic, group })
  const op = { topic, group, after: 0, settings: {} }
  refuseOverlap(api, op, caller)
  return api.service.setUp(await counted(api, op), guard)
}
