// Opens the input of `sekali publish` or `sekali ship`: the lines of files or a stream, or events as JSON or CSV.
//
// It also says how much has been read, and ends early when the user wants to stop.

import { statfsSync, statSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import type { TimeOptions } from '../../../client/contract/logs/log-time.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { RunOptions } from '../../shipper/files/family.ts'
import { Follower } from '../../shipper/files/follow.ts'
import { kindOf } from '../../shipper/files/patterns.ts'
import { Destination, type DestinationOptions } from '../../shipper/lines/destination.ts'
import { streamEvents } from '../../shipper/lines/stream.ts'
import type { Source, SourceItem } from '../../shipper/outgoing.ts'
import { CommandError, UsageError } from '../common/args.ts'
import type { StopWish } from '../common/signals.ts'
import { openInput } from '../input/file.ts'
import type { CsvOptions } from './csv-events.ts'
import { ndjsonEvents } from './ndjson-events.ts'

/** So many notes are remembered, so that each is told once. */
const NOTES_KEPT = 10_000

export interface Input {
  readonly source: Source
  /** How many events there will be. Null if they come from a file or a stream. */
  readonly events: number | null
  /** How much of the file has been read, from 0 to 1. Null if it has no known end. */
  readonly share: () => number | null
  /** What the user should know at the end. */
  readonly notes?: () => readonly string[]
}

/** Its `paths` may also be one stream. */
export interface LinesWanted extends Omit<RunOptions, 'nowMs' | 'startedMs' | 'mode'> {
  /** Only for `ship`. */
  readonly follow: boolean
  /** It leaves no trace. */
  readonly isDryRun?: boolean
  /** Only with `--parse`. */
  readonly times?: TimeOptions | undefined
  readonly clock?: { readonly startedMs: number; nowMs(): number }
}

/** It goes on evenly when the system's clock is set. */
const CLOCK = {
  startedMs: performance.timeOrigin,
  nowMs: () => performance.timeOrigin + performance.now(),
}

export async function lineInput(
  wanted: LinesWanted,
  options: DestinationOptions,
  stop: StopWish,
): Promise<Input> {
  const { paths, follow, times, clock = CLOCK } = wanted
  const kind = kindOf(paths[0]!)
  const hasMany = paths.length > 1 || kind === 'folder' || kind === 'glob'
  if (hasMany && options.fileId !== null)
    throw new UsageError('--file-id names one file, so it needs one FILE')
  const isStateless = wanted.isDryRun || (!follow && options.fileId !== null)
  const state = isStateless ? 'unused' : undefined
  const tell = eachOnce(options.tell)
  const destination = new Destination({ ...options, state, tell }, times, hasMany)
  const input = { events: null, notes: () => destination.findings.summary(times !== undefined) }

  const only = hasMany ? null : await openInput(paths[0]!, stop.asked)
  // The files of /proc have the size 0, and a here-document has no name.
  if (only !== null && (kind === 'stream' || (!follow && isVirtual(paths[0]!)))) {
    return { ...input, source: itemsOf(streamEvents(only, destination), stop), share: only.share }
  }
  await only?.close()
  const mode = follow ? 'follow' : options.isShip && !isStateless ? 'once' : 'matched'
  const follower = new Follower({ ...wanted, ...clock, mode }, destination)
  return { ...input, source: itemsOf(follower.batches(stop), stop, follow), share: follower.share }
}

/** An empty file on a disk is none: it may be a log that was just rotated. */
function isVirtual(path: string): boolean {
  const { size, nlink } = statSync(path)
  return nlink === 0 || (size === 0 && statfsSync(path).blocks === 0)
}

function eachOnce(tell: (text: string) => void): (text: string) => void {
  const told = new Set<string>()
  return (text) => {
    if (told.size === NOTES_KEPT) told.clear()
    if (!told.has(text)) tell(text)
    told.add(text)
  }
}

/** A stop ends the batch that it interrupts, and with it the source. `windsUp`: otherwise, the source ends by itself. */
async function* itemsOf(
  batches: AsyncIterable<readonly SourceItem[]>,
  stop: StopWish,
  windsUp = false,
): Source {
  try {
    for await (const items of batches) {
      const isWindingUp = windsUp && stop.isAsked()
      for (const item of items) {
        if (stop.isAsked() && !isWindingUp) return
        yield item
      }
    }
  } catch (error) {
    throw error instanceof SekaliError ? new CommandError(`${error.code}: ${error.message}`) : error
  }
}

export async function ndjsonInput(path: string, stop: StopWish): Promise<Input> {
  const file = await openInput(path, stop.asked)
  const source = untilStopped(ndjsonEvents(file.text(), file.name), stop)
  return { source, events: null, share: file.share }
}

export async function csvInput(path: string, options: CsvOptions, stop: StopWish): Promise<Input> {
  // A follower of logs does not pay for the parser's memory.
  const { csvEvents } = await import('./csv-events.ts')
  const file = await openInput(path, stop.asked)
  const source = untilStopped(csvEvents(file.text(), file.name, options), stop)
  return { source, events: null, share: file.share }
}

/** Passes the events on until the source ends or the user stops the command. */
export async function* untilStopped(source: Source, stop: StopWish): Source {
  for await (const item of source) {
    if (stop.isAsked()) return
    yield item
  }
}
