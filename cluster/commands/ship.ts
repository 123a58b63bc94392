// `sekali ship`: follows and parses log files.

import { COMMANDS } from '../commands.mjs'
import { kindOf } from '../shipper/files/patterns.ts'
import { parseCommand, runCommand, UsageError } from './common/args.ts'
import { listFiles, publish } from './publish/run.ts'

await runCommand('ship', async ({ path: lines, once, list, ...values }) => {
  if (lines === undefined) throw new UsageError('say what to ship, such as /var/log')
  const stream = lines.find((path) => kindOf(path) === 'stream')
  if (stream !== undefined)
    throw new UsageError(
      `${stream} is not a regular file; use \`publish --parse --lines ${stream}\``,
    )
  if (values.exclude?.includes('')) throw new UsageError('--exclude is empty')
  const other = (['dry-run', 'file-id'] as const).find((name) => values[name])
  if (list && other !== undefined) throw new UsageError(`use either --list or --${other}`)
  const follow = !once && !list && !values['dry-run']
  if (values.complete && follow) throw new UsageError('--complete needs --once')
  const unset = parseCommand(COMMANDS.publish, [])!
  const options = { ...unset, ...values, lines, follow, parse: true, isShip: true }
  return list ? listFiles(options) : publish(options)
})
