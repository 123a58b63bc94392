// Decides what the command line of `sekali publish` names: nothing, or one file or pipe of a known kind.
//
// Stored lines never change, so the kind is never guessed.

import { kindOf } from '../../shipper/files/patterns.ts'
import { UsageError, type ValuesOf } from '../common/args.ts'
import { OPTIONS_FOR } from '../input/not-a-log.ts'

/** The log or table, as a list of one. Undefined for made-up events and for `--ndjson`. */
export function oneInput(values: ValuesOf<'publish'>): string[] | undefined {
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
  throw new UsageError(
    `say what ${path === '-' ? 'the pipe' : path} holds: for the lines of a log, use --lines FILE; for events, ${OPTIONS_FOR.events}; for a table, FILE ${OPTIONS_FOR.table}`,
  )
}
