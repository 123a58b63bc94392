// Opens the input of `sekali publish`: the lines of a file or stream, or events as JSON.
//
// It also says how much has been read, and ends early when the user wants to stop.

import type { TimeOptions } from '../../client/contract/log-time.ts'
import type { StopWish } from '../cli/signals.ts'
import { type InputFile, openInput } from '../input/file.ts'
import { Recoder } from '../input/recoder.ts'
import { type LineOptions, lineEvents } from './line-events.ts'
import { LineParser } from './line-parser.ts'
import { Lives } from './lives.ts'
import { ndjsonEvents } from './ndjson-events.ts'
import type { Source } from './outgoing.ts'
import { Rotation } from './rotation.ts'
import { type TailPart, tail } from './tail.ts'

/** With --follow, the file is checked so often. */
const FOLLOW_MS = 250
/** A record of a stream waits so long for its next line. */
const PAUSE_MS = 500
/** The id of a stream that has no inode number and no name from the user. */
const STREAM_ID = 'stdin'

export interface Input {
  readonly source: Source
  /** How many events there will be. Null if they come from a file or a stream. */
  readonly events: number | null
  /** How much of the file has been read, from 0 to 1. Null if it has no known end. */
  readonly share: () => number | null
  /** What the user should know at the end. */
  readonly notes?: () => readonly string[]
}

export interface LinesWanted {
  readonly path: string
  /** Continue when the file grows. */
  readonly follow: boolean
  /** Nobody writes to the file any more. So its last line is whole, also without a newline. */
  readonly complete: boolean
  /** The file was emptied since the last time; see lives.ts. */
  readonly emptied: boolean
  /** It leaves no trace. */
  readonly isDryRun?: boolean
  /** Only with `--parse`. */
  readonly times?: TimeOptions | undefined
}

export async function lineInput(
  { path, follow, complete, emptied, isDryRun, times }: LinesWanted,
  options: Pick<LineOptions, 'topic' | 'source' | 'fileId' | 'store'> & {
    tell(text: string): void
  },
  stop: StopWish,
): Promise<Input> {
  const { topic, fileId, store, tell } = options
  const file = await openInput(path, stop.asked)
  const wait = async (): Promise<boolean> => {
    await stop.sleep(FOLLOW_MS)
    return !stop.isAsked()
  }
  const isFollowed = follow && file.id !== null
  if (isFollowed) await file.close()
  const rotation = isFollowed ? new Rotation(path, topic, tell) : null
  const parts = rotation ? recoded(tail(path, wait, rotation), path) : partsOf(file, complete)
  const isPlain = path !== '-' && file.id !== null && fileId === null
  const lives = isPlain && !isDryRun ? new Lives(path, { emptied }) : null
  const parser = times && new LineParser({ ...times, isLive: isFollowed || file.id === null })
  async function joins(): Promise<boolean> {
    if (parser === undefined) return false
    if ((await store?.mayRead()) !== false) return true
    tell(`this client may not read ${topic}, so each line of a stack trace is an event of its own`)
    return false
  }
  const paused = parser && file.id === null ? withPauses(parts) : parts
  const lines = async (): Promise<Source> =>
    lineEvents(paused, file.id ?? STREAM_ID, {
      ...options,
      parser,
      lives,
      rotation,
      joins: await joins(),
    })
  return {
    source: untilStopped(lines, stop),
    events: null,
    share: isFollowed ? () => null : file.share,
    notes: () => [...(parser?.summary() ?? []), ...(lives?.note ? [lives.note] : [])],
  }
}

export async function ndjsonInput(path: string, stop: StopWish): Promise<Input> {
  const file = await openInput(path, stop.asked)
  const source = untilStopped(ndjsonEvents(file.text(), file.name), stop)
  return { source, events: null, share: file.share }
}

/** Passes the events on until the source ends or the user stops the command. */
export async function* untilStopped(
  source: Source | (() => Promise<Source>),
  stop: StopWish,
): Source {
  for await (const item of typeof source === 'function' ? await source() : source) {
    if (stop.isAsked()) return
    yield item
  }
}

async function* partsOf(file: InputFile, complete: boolean): AsyncGenerator<TailPart> {
  for await (const bytes of file.text()) yield { type: 'bytes', bytes }
  yield { type: 'end', read: file.bytesRead(), mayGrow: file.mayGrow() && !complete }
}

async function* withPauses(parts: AsyncGenerator<TailPart>): AsyncGenerator<TailPart> {
  for (;;) {
    const next = parts.next()
    const { promise: pause, resolve } = Promise.withResolvers<null>()
    const timer = setTimeout(resolve, PAUSE_MS, null)
    const isSilent = (await Promise.race([next, pause]).finally(() => clearTimeout(timer))) === null
    if (isSilent) yield { type: 'pause' }
    const { done, value } = await next
    if (done) return
    yield value
  }
}

async function* recoded(parts: AsyncIterable<TailPart>, path: string): AsyncGenerator<TailPart> {
  let recoder = new Recoder(path)
  for await (const part of parts) {
    if (part.type === 'bytes') yield { type: 'bytes', bytes: recoder.push(part.bytes) }
    else {
      if (part.type === 'open') {
        yield { type: 'bytes', bytes: recoder.end() }
        recoder = new Recoder(path)
      }
      yield part
    }
  }
}
