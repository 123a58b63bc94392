// `sekali forget`: forgets one event, the events that pass filters, or all events that a topic has now.
// Nobody can read them any more, and this cannot be undone.
//
// Each shard does its part and prints its lines. Whether nothing has matched is judged over all of them.

import { SekaliError } from '../../client/errors.ts'
import { runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { inEachShard, type ShardCall } from './common/one-call.ts'
import { PAYLOADS_AS_TEXT } from './common/payload-text.ts'
import { say } from './common/terminal.ts'
import { forgetMatches } from './forget/matches.ts'
import { namesNothing, type Request, requestOf } from './forget/request.ts'
import { forgetEvent, forgetTopic } from './forget/topic.ts'
import { waitForPurge } from './forget/wait.ts'

/** Nodes of 0.8 lack the routes for the preview and for --wait. Exit code 1 would pass for "nothing matches". */
function refuseOldNodes(error: unknown): never {
  if (!(error instanceof SekaliError && error.code === 'not_found')) throw error
  throw new UsageError('a node runs release 0.8: upgrade all nodes, and then repeat the command')
}

const wait = (call: ShardCall): Promise<number> => waitForPurge(call).catch(refuseOldNodes)

await runCommand('forget', main)

async function main(values: ValuesOf<'forget'>): Promise<number> {
  if (values.wait && namesNothing(values, Date.now()))
    return inEachShard({ ...values, topic: undefined }, wait)
  const request = requestOf(values, Date.now())
  if (values.wait && !values.yes && request.type !== 'event')
    throw new UsageError('--wait needs --yes, because a preview erases nothing')
  let hasMatched = false
  const inShard = async (call: ShardCall): Promise<number> => {
    if (await carryOut(request, call, values.yes).catch(refuseOldNodes)) hasMatched = true
    return 0
  }
  await inEachShard({ ...values, topic: request.topic }, inShard, PAYLOADS_AS_TEXT)
  // Without a match, an earlier run may have been interrupted while it waited.
  if (values.wait && (await inEachShard({ ...values, topic: request.topic }, wait)) !== 0) return 1
  if (!hasMatched && values.wait) say('Nothing has matched, so this run has erased nothing.')
  if (!hasMatched) return 1
  if (!values.yes && request.type !== 'event')
    say('Nothing has changed. Add --yes to forget for good.')
  return 0
}

/** Returns whether anything has matched. */
function carryOut(request: Request, call: ShardCall, isConfirmed: boolean): Promise<boolean> {
  switch (request.type) {
    case 'event':
      return forgetEvent(call, request.topic, request.id)
    case 'topic':
      return forgetTopic(call, request.topic, isConfirmed)
    case 'matches':
      return forgetMatches(call, request, isConfirmed)
  }
}
