// Publishes the lines of standard input, or of a pipe.

import type { InputFile } from '../../commands/input/file.ts'
import { inParts, LineSplitter, type RawLine } from '../../commands/input/lines.ts'
import type { SourceItem } from '../outgoing.ts'
import { DEFAULT_TOPIC, type Destination } from './destination.ts'
import { LINE_BYTES_MAX, LineIds } from './line.ts'
import type { LineEvents } from './line-events.ts'
import { FRAGMENT_PAUSES_MAX } from './records.ts'

/** A record waits for its next line at least so long, and at most twice as long. */
const PAUSE_MS = 250
/** The id of a stream that has no inode number and no name from the user. */
const STREAM_ID = 'stdin'

export async function* streamEvents(
  stream: Pick<InputFile, 'name' | 'id' | 'text'>,
  destination: Destination,
): AsyncGenerator<SourceItem[]> {
  const splitter = new LineSplitter(LINE_BYTES_MAX, { skipsZeros: true })
  let events: LineEvents | undefined
  const parts = inParts(stream.text())
  for await (const bytes of stream.id === null ? withPauses(parts) : parts) {
    const lines = bytes && splitter.push(bytes)
    if (lines?.[0]) events ??= await eventsOf(stream, lines[0], destination)
    yield (lines ? await events?.add(lines) : events?.pause()) ?? []
  }
  const last = splitter.end()
  if (last !== null) events ??= await eventsOf(stream, last, destination)
  yield (await events?.end(last)) ?? []
}

/** Equal lines of two sources are two events. A stream keeps the id without its source if it is stored under that. */
async function eventsOf(
  { name, id }: Pick<InputFile, 'name' | 'id'>,
  first: RawLine,
  destination: Destination,
): Promise<LineEvents> {
  const { source, fileId } = destination.options
  const topic = destination.options.topic ?? DEFAULT_TOPIC
  const input = { name, topic, origin: {}, isLive: id === null, fileId: fileId ?? id ?? STREAM_ID }
  if ((fileId ?? id) !== null) return destination.eventsOf({ ...input, isFile: true })

  const stored = await destination.sourceOf(topic, STREAM_ID, first)
  const isOwn = stored !== undefined && stored !== source && (source !== '' || stored !== null)
  const own = isOwn ? `${STREAM_ID}@${source}` : STREAM_ID
  if (await destination.has(topic, new LineIds(own).next(first)))
    destination.options.tell(`${name} ${BEGINS_ALIKE}`)
  return destination.eventsOf({
    ...input,
    fileId: own,
    ifConflict: stored === undefined ? OF_ANOTHER : undefined,
  })
}

const BEGINS_ALIKE =
  'begins like an earlier input, so the first lines that are the same in both count as duplicates. Give each machine and run its own --file-id'
const OF_ANOTHER =
  'is not stored, because another source has sent an identical line. Give each machine and run its own --file-id'

/** Yields null for each PAUSE_MS of silence. */
async function* withPauses(chunks: AsyncGenerator<Buffer>): AsyncGenerator<Buffer | null> {
  for (;;) {
    const next = chunks.next()
    for (let pauses = 0; pauses <= FRAGMENT_PAUSES_MAX; pauses++) {
      const { promise: pause, resolve } = Promise.withResolvers<null>()
      const timer = setTimeout(resolve, PAUSE_MS, null)
      if ((await Promise.race([next, pause]).finally(() => clearTimeout(timer))) !== null) break
      yield null
    }
    const { done, value } = await next
    if (done) return
    yield value
  }
}
