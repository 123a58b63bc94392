// Makes a file of all matches of a search, as NDJSON or CSV. It is complete, or there is none.

import { hostOf, levelOf, messageOf } from '../../../../client/contract/logs/log-record.mjs'
import { isNumber } from '../../../../client/contract/query/query.mjs'
import { AskError } from '../common/ask.mjs'
import { fieldsOf } from './fields.mjs'

/**
 * @typedef {import('./fields.mjs').StoredEvent} StoredEvent
 * @typedef {{ head: string, lineOf: (event: StoredEvent) => string }} Format
 */

/** The browser holds the whole file before it saves it. */
const DOWNLOAD_BYTES_MAX = 512 * 1024 * 1024
const COLUMNS = ['timestamp', 'level', 'host', 'topic', 'source', 'event_id', 'message']
/** A spreadsheet that splits at semicolons or tabs ignores our quotes, so its cells also begin there. */
const FORMULA_START = /(^|[;\t\r\n])(?=[ "]*[=+@＝＋－＠-])/g

/** @type {Format} */
export const NDJSON = { head: '', lineOf: (event) => `${JSON.stringify(event)}\n` }

/**
 * @param {readonly string[]} fields each gets a column; `payload` also has those that are not named here
 * @returns {Format}
 */
export function csvWith(fields) {
  const names = fields.filter((name) => ![...COLUMNS, 'payload'].includes(name))
  return {
    // Without the byte order mark, Excel does not read UTF-8.
    head: `\uFEFF${csvLine([...COLUMNS, ...names, 'payload'])}`,
    lineOf: ({ timestamp, topic, source, event_id, payload = {} }) => {
      const byName = Map.groupBy(fieldsOf(payload), ({ name }) => name)
      return csvLine([
        ...[timestamp, levelOf(payload), hostOf(payload, source), topic, source, event_id],
        messageOf(payload),
        ...names.map((name) => (byName.get(name) ?? []).map(({ text }) => text).join(', ')),
        // An apostrophe would change the payload, while JSON can escape the semicolon instead.
        JSON.stringify(payload).replaceAll(FORMULA_START, (start) => start && '\\u003b'),
      ])
    },
  }
}

/** @param {readonly (string | undefined)[]} cells */
function csvLine(cells) {
  const written = cells.map((text = '') =>
    isNumber(text) ? text : `"${text.replaceAll(FORMULA_START, "$1'").replaceAll('"', '""')}"`,
  )
  return `${written.join(',')}\r\n`
}

/**
 * @param {AsyncIterable<StoredEvent[]>} pages
 * @param {Format} format
 * @param {(count: number) => void} progressed
 */
export async function fileOf(pages, { head, lineOf }, progressed, bytesMax = DOWNLOAD_BYTES_MAX) {
  const parts = [new Blob([head])]
  let [count, bytes] = [0, 0]
  for await (const events of pages) {
    const part = new Blob([events.map(lineOf).join('')])
    parts.push(part)
    count += events.length
    bytes += part.size
    if (bytes > bytesMax) {
      const advice = 'Narrow the search, or use sekali search.'
      throw new AskError(`The file would exceed ${bytesMax / 2 ** 20} MiB. ${advice}`)
    }
    progressed(count)
  }
  return { file: new Blob(parts), count }
}
