// `sekali push`: delivers the messages of a group to an HTTP endpoint, as signed webhooks.

import { readFile } from 'node:fs/promises'
import { PUSH_CONCURRENCY_MAX, PUSH_RESPONSE_MS_MAX } from '../../client/contract/api/push.ts'
import {
  DELIVERIES_MAX,
  REASON_LENGTH_MAX,
  RETRIES_MAX,
  VISIBILITY_SECONDS_MAX,
  WORK_ORDERS,
} from '../../client/contract/api/queue.ts'
import { patternFault } from '../../client/contract/api/topic.ts'
import { Endpoint } from '../../client/sdk/push/endpoint.ts'
import { PushError } from '../../client/sdk/push/push.ts'
import type { PushOptions } from '../../client/sdk/push/push-options.ts'
import { deliveryText } from '../../client/sdk/work/work-options.ts'
import { Sekali } from '../../client/sekali.ts'
import { CommandError, runCommand, UsageError, type ValuesOf, wholeNumber } from './common/args.ts'
import { sayIfHeldBack } from './common/group-note.ts'
import { tokenOf } from './common/nodes.ts'
import { scopeOf } from './common/shards.ts'
import { listenForStop } from './common/signals.ts'
import { say } from './common/terminal.ts'
import { encodingOf } from './input/encoding.ts'

const SECONDS = { min: 1, max: VISIBILITY_SECONDS_MAX }

await runCommand('push', main)

async function main(values: ValuesOf<'push'>): Promise<number> {
  const { topic } = values
  if (topic === undefined) throw new UsageError('TOPIC is missing')
  const fault = patternFault(topic)
  if (fault !== null) throw new UsageError(`TOPIC ${fault}`)
  const options = { ...(await endpointOf(values)), ...groupOf(values), raw: values.raw }

  const { address, shards } = await scopeOf(values, { topic, waitMs: Number.POSITIVE_INFINITY })
  if (values.shard !== undefined && shards[0]!.name !== null) say(`only ${shards[0]!.name}`)
  const stop = listenForStop(() => process.exit(1))
  const sekali = new Sekali({ ...address, token: tokenOf(), onWarning: say })
  let delivered = 0
  let failed = 0
  // The path and the query may hold a token.
  say(`pushing ${topic} to ${new URL(options.url).origin}`)
  const pusher = sekali.push(topic, {
    ...options,
    onDelivered: () => {
      delivered += 1
    },
    onProbing: (isProbing) =>
      say(
        isProbing
          ? 'the endpoint fails: probing with one message at a time'
          : 'the endpoint is back',
      ),
    onError: (error, message) => {
      if (message === undefined) return
      failed += 1
      say(`${deliveryText(message, options.group)}: ${reasonOf(error)}`)
    },
  })
  void sayIfHeldBack(sekali.queue.group(topic, options.group), pusher.ended)
  void stop.asked.then(() => {
    const seconds = Math.min(options.graceSeconds ?? Infinity, PUSH_RESPONSE_MS_MAX / 1_000)
    say(`stopping: requests in flight get up to ${seconds} s`)
    return pusher.stop()
  })
  try {
    await pusher.ended
  } catch (error) {
    if (!(error instanceof PushError)) throw new CommandError((error as Error).message)
    throw new CommandError(`the endpoint is gone; its messages stay queued (${reasonOf(error)})`)
  } finally {
    await sekali.close()
    stop.release()
    say(`${delivered} delivered, ${failed} failed tries`)
  }
  return 0
}

async function endpointOf(
  values: ValuesOf<'push'>,
): Promise<Pick<PushOptions, 'url' | 'secret' | 'headers'>> {
  const { url, 'secret-file': files, header = [] } = values
  if (url === undefined) throw new UsageError('--url is missing: the endpoint')
  if (files === undefined) throw new UsageError('--secret-file is missing')
  const secret: string[] = []
  for (const file of files) secret.push(...(await linesOf('--secret-file', file)))
  const headers = new Map<string, string>()
  for (const given of header) {
    const lines = given.startsWith('@') ? await linesOf('--header', given.slice(1)) : [given]
    for (const line of lines) {
      const [, name, value] = /^([^:]+):(.*)$/s.exec(line) ?? []
      if (name === undefined) throw new UsageError("--header must be 'NAME: VALUE' or @FILE")
      if (headers.has(name.toLowerCase())) throw new UsageError(`--header names ${name} twice`)
      headers.set(name.toLowerCase(), value!.trim())
    }
  }
  const options = { url, secret, headers: Object.fromEntries(headers) }
  try {
    new Endpoint(options) // A mistake shows before the command waits for the cluster.
  } catch (error) {
    const { message } = error as RangeError
    throw new UsageError(`--${message.replace(/^secret must be/, 'secret-file must hold')}`)
  }
  return options
}

function groupOf(values: ValuesOf<'push'>): Omit<PushOptions, 'url' | 'secret'> {
  const { group, concurrency, tries, timeout, grace } = values
  if (group === undefined)
    throw new UsageError(
      '--group is missing: each endpoint needs its own. To continue a pusher that had none, give --group default',
    )
  const order = WORK_ORDERS.find((known) => known === values.order)
  if (order !== values.order)
    throw new UsageError(`--order must be one of ${WORK_ORDERS.join(', ')}`)
  const waits = values.waits?.split(',').map((wait) => wholeNumber('--waits', wait.trim(), SECONDS))
  if (waits !== undefined && waits.length > RETRIES_MAX) {
    throw new UsageError(`--waits takes at most ${RETRIES_MAX} times; the last one repeats`)
  }
  return {
    group,
    ...(order !== undefined && { order }),
    changeOrder: values['change-order'],
    allowOverlap: values['allow-overlap'],
    ...(values.fair && { fair: true }),
    ...(values['from-now'] && { start: 'now' }),
    ...(waits !== undefined && { retrySeconds: waits }),
    ...(concurrency !== undefined && {
      concurrency: wholeNumber('--concurrency', concurrency, { min: 1, max: PUSH_CONCURRENCY_MAX }),
    }),
    ...(tries !== undefined && {
      maxDeliveries: wholeNumber('--tries', tries, { min: 1, max: DELIVERIES_MAX }),
    }),
    ...(grace !== undefined && { graceSeconds: wholeNumber('--grace', grace, SECONDS) }),
    ...(timeout !== undefined && { timeoutSeconds: wholeNumber('--timeout', timeout, SECONDS) }),
  }
}

/** The lines that are not blank. */
async function linesOf(option: string, file: string): Promise<string[]> {
  const bytes = await readFile(file).catch((error: NodeJS.ErrnoException) => {
    // The name is not shown if it is the secret itself.
    if (file.startsWith('whsec_')) throw new UsageError(`${option} takes a file, not the secret`)
    throw new UsageError(`${option}: cannot read ${file} (${error.code})`)
  })
  const encoding = encodingOf(bytes, true)
  if (typeof encoding !== 'string' || !encoding.startsWith('utf-')) {
    throw new UsageError(`${option}: ${file} is not a text file`)
  }
  const lines = new TextDecoder(encoding).decode(bytes).split(/[\r\n]/)
  const filled = lines.map((line) => line.trim()).filter((line) => line !== '')
  if (filled.length === 0) throw new UsageError(`${option}: ${file} is empty`)
  return filled
}

function reasonOf(error: unknown): string {
  return (error as Error).message.slice(0, REASON_LENGTH_MAX)
}
