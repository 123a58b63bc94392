// `sekali forget`: forgets one event, the events that pass filters, or all events that a topic has now.
// Nobody can read them any more, and this cannot be undone.
//
// Each shard does its part and prints its lines. Whether nothing has matched is judged over all of them.

import { runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { inEachShard, type ShardCall } from './common/one-call.ts'
import { PAYLOADS_AS_TEXT } from './common/payload-text.ts'
import { say } from './common/terminal.ts'
import { forgetMatches } from './forget/matches.ts'
import { namesNothing, type Request, requestOf } from './forget/request.ts'
import { forgetEvent, forgetTopic } from './forget/topic.ts'
import { waitForPurge } from './forget/wait.ts'

await runCommand('forget', main)

async function main(values: ValuesOf<'forget'>): Promise<number> {
  if (values.wait && namesNothing(values, Date.now()))
    return inEachShard({ ...values, topic: undefined }, waitForPurge)
  const request = requestOf(values, Date.now())
  if (values.wait && !values.yes && request.type !== 'event')
    throw new UsageError('--wait needs --yes, because a preview erases nothing')
  let hasMatched = false
  const inShard = async (call: ShardCall): Promise<number> => {
    if (await carryOut(request, call, values.yes)) hasMatched = true
    return 0
  }
  await inEachShard({ ...values, topic: request.topic }, inShard, PAYLOADS_AS_TEXT)
  // Without a match, an earlier run may have been interrupted while it waited.
  if (values.wait && (await inEachShard({ ...values, topic: request.topic }, waitForPurge)) !== 0)
    return 1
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
