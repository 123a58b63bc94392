// Decides what the command line of `sekali publish` names: nothing, or one file or pipe of a known kind.
//
// Stored lines never change, so an input that may be no log is refused before anything is sent.

import { kindOf } from '../../shipper/files/patterns.ts'
import { UsageError, type ValuesOf } from '../common/args.ts'
import { openInput } from '../input/file.ts'
import { OPTIONS_FOR, otherFormatOf } from '../input/not-a-log.ts'

const SAMPLE_BYTES = 64 * 1024
const TABLE_NAME = /\.[ct]sv(?:\.gz|\.zst)?$/i
const JSON_NAME = /\.(?:json|jsonl|ndjson)(?:\.gz|\.zst)?$/i
const FOR_LINES = 'for the lines of a log, --lines'

/** The log or table, as a list of one. Undefined for made-up events and for `--ndjson`. */
export async function oneInput(values: ValuesOf<'publish'>): Promise<string[] | undefined> {
  const paths = [...new Set([...(values.lines ?? []), ...(values.file ?? [])])]
  const [path] = paths
  if (path === undefined) return undefined
  if (values.ndjson !== undefined) throw new UsageError('use either --ndjson FILE or another input')
  const kind = kindOf(path)
  if (paths.length > 1 || kind === 'folder' || kind === 'glob') {
    throw new UsageError(
      'it takes one file or a pipe. For several logs, a folder or a glob, use `sekali ship --once`',
    )
  }
  if (values.lines !== undefined || values.csv || values['id-column'] !== undefined) return paths
  // A look at it would consume it, or depend on how much has arrived.
  if (kind === 'stream' || /^\/dev\/(?:stdin|fd\/)/.test(path)) {
    if (values.parse) return paths
    throw new UsageError(
      `say what the pipe holds: ${FOR_LINES} ${path}; for events, --ndjson ${path}; for a table, ${OPTIONS_FOR.table}`,
    )
  }
  // The content of a table with one column does not give it away.
  const format = TABLE_NAME.test(path) ? 'table' : otherFormatOf(await firstLinesOf(path))
  if (format === 'table')
    throw new UsageError(
      `${path} looks like a table. For its rows, add ${OPTIONS_FOR.table}; ${FOR_LINES} FILE`,
    )
  if (format === 'events' || (JSON_NAME.test(path) && !values.parse))
    throw new UsageError(
      `${path} may hold events. For them, use ${OPTIONS_FOR.events}; ${FOR_LINES} FILE`,
    )
  return paths
}

async function firstLinesOf(path: string): Promise<string[]> {
  let sample = Buffer.alloc(0)
  for await (const chunk of (await openInput(path)).text()) {
    sample = Buffer.concat([sample, chunk])
    if (sample.length >= SAMPLE_BYTES) break
  }
  return new TextDecoder().decode(sample).split(/\r?\n/)
}
