// `sekali work`: a worker for any language. It runs a command for each message, with the message as
// JSON on its standard input. If the exit code is 0, the message is done. Otherwise, it comes back
// later.

import type { Event } from '../../client/contract/api/event.ts'
import { type Message, WORK_ORDERS } from '../../client/contract/api/queue.ts'
import { patternFault } from '../../client/contract/api/topic.ts'
import { Nack } from '../../client/sdk/work/failures.ts'
import { deliveryText, HANDLER_SECONDS_MAX } from '../../client/sdk/work/work-options.ts'
import { Sekali } from '../../client/sekali.ts'
import { CommandError, runCommand, UsageError, type ValuesOf, wholeNumber } from './common/args.ts'
import { timeOf } from './common/filters.ts'
import { sayIfHeldBack } from './common/group-note.ts'
import { tokenOf } from './common/nodes.ts'
import { PAYLOADS_AS_TEXT, payloads } from './common/payload-text.ts'
import { isStop, runMessage, Terminated } from './common/run-message.ts'
import { scopeOf } from './common/shards.ts'
import { listenForStop } from './common/signals.ts'
import { say } from './common/terminal.ts'

/** By default, systemd sends SIGTERM to all processes of a service. A command may die before this one notices its own. */
const SIGNAL_LAG_MS = 1_000

await runCommand('work', main)

async function main(values: ValuesOf<'work'>): Promise<number> {
  const { topic, exec, group } = values
  if (topic === undefined) throw new UsageError('TOPIC is missing')
  const fault = patternFault(topic)
  if (fault !== null) throw new UsageError(`TOPIC ${fault}`)
  if (exec === undefined) throw new UsageError('--exec is missing: the command for each message')
  const order = WORK_ORDERS.find((known) => known === (values.order ?? 'none'))
  if (order === undefined) throw new UsageError(`--order must be one of ${WORK_ORDERS.join(', ')}`)
  const count = numberOf(values, 'count') ?? Number.POSITIVE_INFINITY
  const concurrency = numberOf(values, 'concurrency') ?? 1
  const timeoutSeconds = numberOf(values, 'timeout') ?? 30
  const maxSeconds = numberOf(values, 'max-seconds', HANDLER_SECONDS_MAX)
  const graceSeconds = numberOf(values, 'grace', HANDLER_SECONDS_MAX)
  const since = timeOf('--since', values.since, Date.now())
  if (graceSeconds !== undefined && values.count !== undefined)
    throw new UsageError(
      '--count waits for its last command; limit that with --max-seconds, not --grace',
    )

  const { address, shards } = await scopeOf(values, { topic, waitMs: Number.POSITIVE_INFINITY })
  if (values.shard !== undefined && shards[0]!.name !== null) say(`only ${shards[0]!.name}`)
  const stop = listenForStop(() => process.exit(1))
  const sekali = new Sekali({ ...address, token: tokenOf(), onWarning: say, ...PAYLOADS_AS_TEXT })
  let done = 0
  let begun = 0
  let released = 0
  const options = {
    ...(group !== undefined && { group }),
    ...(values.order !== undefined && { order }),
    changeOrder: values['change-order'],
    allowOverlap: values['allow-overlap'],
    ...(values.fair && { fair: true }),
    ...(since !== undefined && { start: { since } }),
    concurrency: Math.min(concurrency, count),
    timeoutSeconds,
    ...(maxSeconds !== undefined && { maxSeconds }),
    ...(graceSeconds !== undefined && { graceSeconds }),
    onError: (error: unknown, message?: Message) => {
      const { message: why } = error as Error
      if (message !== undefined) say(`${deliveryText(message, group)}: ${why}`)
    },
  }
  const worker = sekali.work(topic, options, async (message, { signal }) => {
    begun += 1
    if (begun >= count) void worker.stop()
    const input = `${payloads.stringifyEvent(message as unknown as Event)}\n`
    await runMessage(exec, input, signal).catch(async (error) => {
      if (error instanceof Terminated) await stop.sleep(SIGNAL_LAG_MS)
      if (!isStop(error) && !(stop.isAsked() && error instanceof Terminated)) throw error
      released += 1
      throw new Nack({ mode: 'release' })
    })
    done += 1
  })
  void sayIfHeldBack(sekali.queue.group(topic, group), worker.ended)
  void stop.asked.then(() => worker.stop())
  try {
    await worker.ended
  } catch (error) {
    throw new CommandError((error as Error).message)
  } finally {
    await sekali.close()
    stop.release()
    say(`${done} of ${begun} messages are done`)
  }
  return done + released === begun ? 0 : 1
}

function numberOf(
  values: ValuesOf<'work'>,
  name: 'count' | 'concurrency' | 'timeout' | 'max-seconds' | 'grace',
  max = 43_200,
): number | undefined {
  const value = values[name]
  return value === undefined ? undefined : wholeNumber(`--${name}`, value, { min: 1, max })
}
