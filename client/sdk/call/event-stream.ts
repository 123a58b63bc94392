// Reads the stream of Server-Sent Events of GET /subscribe, in the form in which a node writes it:
// a field a line, each with a colon and a space, and an empty line at the end of each item.
//
// With eventsource-parser, this file is only 4 lines shorter, because ids and comments come by callbacks
// of their own. And that package is ESM only, so Jest fails with the setting of our manual.

import { MEMBERS_LINE } from '../../contract/api/members.ts'
import type { ByteStream } from '../platform/transport.ts'
import type { Span } from './span.ts'

export interface StreamItem {
  /** Empty for a stored event. */
  readonly name: string
  /** Empty if there is none. */
  readonly id: string
  /** Null if the item only says that everything up to its id was sent. */
  readonly data: string | null
  /** The members have changed. */
  readonly members?: { readonly list: string; readonly appliedIndex: number }
}

const NOTHING: StreamItem = { name: '', id: '', data: null }

/**
 * Reads more only when the next item is needed, so the node sends no faster. Ends with the stream.
 * Rejects if the connection is lost, or with a TimeoutError after `silenceMs` without any bytes.
 */
export async function* streamItems(
  stream: ByteStream,
  span: Span,
  silenceMs: number,
): AsyncGenerator<StreamItem, void, undefined> {
  const decoder = new TextDecoder()
  let rest = ''
  let item = NOTHING
  try {
    for (;;) {
      const next = await span.wait(stream.next(), silenceMs)
      if (next.done === true) return
      const lines = (rest + decoder.decode(next.value, { stream: true })).split('\n')
      rest = lines.pop()!
      for (const line of lines) {
        if (line !== '') item = withLine(item, line)
        else {
          if (item !== NOTHING) yield item
          item = NOTHING
        }
      }
    }
  } finally {
    stream.close()
  }
}

/** Other lines are comments, or say how long to wait before the next connection. */
function withLine(item: StreamItem, line: string): StreamItem {
  if (line.startsWith('data: ')) return { ...item, data: line.slice(6) }
  if (line.startsWith('id: ')) return { ...item, id: line.slice(4) }
  if (line.startsWith('event: ')) return { ...item, name: line.slice(7) }
  if (!line.startsWith(MEMBERS_LINE)) return item
  const [index, ...list] = line.slice(MEMBERS_LINE.length).split(' ')
  return { ...item, members: { list: list.join(' '), appliedIndex: Number(index) } }
}
