// Gets a backup from the nodes. If a node fails, the next one goes on: after the last part that has
// arrived where that is safe, and otherwise after the last backup.

import { once } from 'node:events'
import http, { type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import https from 'node:https'
import { json } from 'node:stream/consumers'
import { crc32 } from 'node:zlib'
import { FIRST_HISTORY, HEADERS } from '../../../client/contract/api/headers.ts'
import { problemSchema } from '../../../client/contract/api/problem.ts'
import {
  BrokenBackupError,
  CLUSTER_HEADER,
  COMPRESSED_FORMAT,
  eventsOf,
  FORMAT_HEADER,
  FRAME,
  framesIn,
  readSummary,
  SAVED_HEADER,
  type Summary,
} from '../../../client/contract/files/backup.ts'
import { CommandError } from '../common/args.ts'
import { tokenOf } from '../common/nodes.ts'
import { decompress } from './decompress.ts'
import { BaseDroppedError, type Increment } from './increment.ts'
import { type Consistency, type Origin, OtherHistoryError, refuseStranger } from './lineage.ts'

/** For a node that hangs. While it works, it is never silent for so long. */
const SILENCE_MS_MAX = 60_000

export interface Downloaded {
  readonly url: string
  readonly summary: Summary
  /** Frames for the file of the state. The last one is the summary. */
  readonly frames: readonly Uint8Array[]
}

/** The folder has failed, which is no reason to ask another node. */
class WriteError extends Error {}

export async function download(
  nodes: readonly string[],
  consistency: Consistency,
  increment: Increment,
): Promise<Downloaded> {
  const failures = new Map<string, Error>()
  let furthest = increment.position
  // It ends when each node has failed once since the last progress.
  for (let place = 0, failed = 0; failed < nodes.length;) {
    const url = nodes[place % nodes.length]!
    try {
      return await from(url, consistency, increment)
    } catch (error) {
      if (error instanceof WriteError) throw error.cause
      if (error instanceof OtherHistoryError) throw error
      if (error instanceof BaseDroppedError) {
        furthest = 0
        continue
      }
      failures.set(url, error as Error)
      failed = increment.position > furthest ? 0 : failed + 1
      furthest = Math.max(furthest, increment.position)
      place += 1
    }
  }
  const reasons = [...failures].map(([url, error]) => `${url}: ${reasonOf(error)}`)
  throw new CommandError(`no node sent a complete backup: ${reasons.join('; ')}`)
}

/** Tells the node that has sent a backup that it is saved, for the alert on old backups. */
export async function reportSaved(url: string, position: number): Promise<void> {
  const route = `${url}/backup?after=${position}&consistency=local`
  const answer = await get(route, 'HEAD', { [SAVED_HEADER]: 'true' })
  answer.destroy()
  if (answer.statusCode !== 200) throw new Error(`it answered ${answer.statusCode}`)
}

async function from(
  url: string,
  consistency: Consistency,
  increment: Increment,
): Promise<Downloaded> {
  // Without a leader, this node may not know of an erasure that the one before has applied.
  if (consistency === 'local' || !increment.isResumable) await writing(increment.restart())
  const answer = await get(`${url}/backup?after=${increment.position}&consistency=${consistency}`)
  try {
    const refusal = answer.statusCode === 200 ? null : await refusalOf(answer)
    if (refusal !== null && !(refusal instanceof OtherHistoryError)) throw refusal
    refuseStranger(increment.known, originIn(answer.headers), consistency)
    if (refusal !== null) throw refusal
    const { summary, frames } = await receive(answer, increment)
    refuseStranger(increment.known, summary, consistency)
    increment.mustAddUpTo(summary)
    return { url, summary, frames }
  } finally {
    answer.destroy()
  }
}

async function receive(answer: IncomingMessage, increment: Increment) {
  const { socket } = answer
  const last = originIn(answer.headers).position
  const frames: Uint8Array[] = []
  for await (const frame of framesIn(answer, crc32)) {
    // The node is not silent while this command reads old files or waits for its disk.
    socket.setTimeout(0)
    const events = await eventsOf(frame, decompress)
    if (events === null) frames.push(frame.bytes)
    else await writing(increment.write(await increment.take(frame, events)))
    if (events !== null) increment.tellProgress(last)
    socket.setTimeout(SILENCE_MS_MAX)
    if (frame.kind === FRAME.summary) return { summary: readSummary(frame.content), frames }
  }
  throw new BrokenBackupError('the stream ended too early')
}

function writing(work: Promise<void>): Promise<void> {
  return work.catch((cause) => Promise.reject(new WriteError('', { cause })))
}

/** So the wrong cluster is refused before it has sent all its events. */
function originIn(headers: IncomingHttpHeaders): Origin {
  return {
    cluster: (headers[CLUSTER_HEADER] as string | undefined) || undefined,
    history: (headers[HEADERS.history] as string | undefined) ?? FIRST_HISTORY,
    position: Number(headers[HEADERS.position]),
    index: Number(headers[HEADERS.applied]),
  }
}

/** Not fetch(): it fails if a node ends while the disk is slower than the network. */
async function get(url: string, method = 'GET', more = {}): Promise<IncomingMessage> {
  const token = tokenOf()
  const headers = {
    ...more,
    [FORMAT_HEADER]: COMPRESSED_FORMAT,
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
  }
  // The global agent would ask the proxy of NODE_USE_ENV_PROXY.
  const options = { method, headers, timeout: SILENCE_MS_MAX, agent: false }
  const request = (url.startsWith('https:') ? https : http).get(url, options)
  request.on('timeout', () => request.destroy(new Error('it does not answer')))
  const [answer] = await once(request, 'response')
  request.on('error', () => {}) // the answer has the same error
  return answer
}

async function refusalOf(answer: IncomingMessage): Promise<Error> {
  const problem = problemSchema.safeParse(await json(answer).catch(() => null))
  if (!problem.success)
    return new Error(`it answered ${answer.statusCode}, but not as a sekali node`)
  const { code, detail, field } = problem.data
  return code === 'bad_parameter' && field === 'after' ? new OtherHistoryError() : new Error(detail)
}

function reasonOf({ message, cause }: Error): string {
  return cause instanceof Error ? `${message} (${cause.message})` : message
}
