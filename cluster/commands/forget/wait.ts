// `forget --wait`: waits until no member of one shard has erased content in a file, and names what is left.

import { setTimeout as sleep } from 'node:timers/promises'
import type { PurgeProgress } from '../../../client/sdk/retention/retention-types.ts'
import type { ShardCall } from '../common/one-call.ts'
import { say } from '../common/terminal.ts'

const ASK_EVERY_MS = 500
/** A node that has just started has not heard its peers yet. */
const DOWN_AFTER_MS = 3_000
/** Three times what the manual promises. A member with a full disk or another history never gets there. */
const WAIT_MS_MAX = 15 * 60_000

const EXPLAIN_AFTER_MS = 30_000
const HELD =
  'a worker may still hold an erased job, which stays until it ends (`sekali queue` counts the held jobs)'

type Members = PurgeProgress['members']

/** Returns the exit code. */
export async function waitForPurge({ sekali, print }: ShardCall): Promise<number> {
  const startMs = performance.now()
  let progress: PurgeProgress[] | undefined
  using _ = setTimeout(() => say(`still waiting; ${HELD}`), EXPLAIN_AFTER_MS)
  for (; ; await sleep(ASK_EVERY_MS)) {
    progress = await sekali.retention.purgeProgress(progress)
    if (hasEnded(progress[0]!.members, performance.now() - startMs)) break
  }
  const left = leftAt(progress[0]!.members)
  for (const line of left) print(line)
  if (left.length > 0) print('then check again with `sekali forget --wait`')
  else print('no file of any member has erased content')
  return left.length > 0 ? 1 : 0
}

export function hasEnded(members: Members, waitedMs: number): boolean {
  const isOpen = ({ state }: Members[number]): boolean =>
    state === 'working' || (state === 'down' && waitedMs < DOWN_AFTER_MS)
  return waitedMs >= WAIT_MS_MAX || !members.some(isOpen)
}

const STATES = {
  working: `is not done after ${WAIT_MS_MAX / 60_000} minutes: ${HELD}. Otherwise, look at its /readyz and its log`,
  down: 'is down, and may still have the content: start it, or remove it and delete its DATA_DIR',
  outdated: 'runs a release that keeps the content in its Raft log: upgrade it',
}

/** One line for each place that may still have the content. */
export function leftAt(members: Members): string[] {
  return members.flatMap(({ node_id, state, copies }) => [
    ...(state === 'done' ? [] : [`${node_id} ${STATES[state]}`]),
    ...copies.map(
      (name) =>
        `${node_id} keeps DATA_DIR/${name}, which may still have the content: delete it when docs/operations/repair.md allows that`,
    ),
  ])
}
