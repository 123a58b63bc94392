// `sekali forget`: forgets one event, or all events that a topic has now. Nobody can read them any
// more, and this cannot be undone.

import { runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { inEachShard } from './common/one-call.ts'

await runCommand('forget', main)

async function main(values: ValuesOf<'forget'>): Promise<number> {
  const { topic, id, yes } = values
  if (topic === undefined) throw new UsageError('say which topic, or which topic and event_id')
  if (id === undefined && !yes) {
    throw new UsageError(`add --yes to forget all events of ${topic}`)
  }
  return inEachShard(values, async ({ sekali: { retention }, print }) => {
    if (id === undefined) {
      const { forgotten_to } = await retention.forget({ topic })
      print(`${topic} is forgotten up to position ${forgotten_to}`)
      return 0
    }
    const { results = [] } = await retention.forget({ ids: [{ topic, event_id: id }] })
    const { position } = results[0]!
    if (position === null) print('there is no such event')
    else print(`the event at position ${position} is forgotten`)
    return position === null ? 1 : 0
  })
}
