// `sekali count`: counts the stored events that pass the filters, by field, pattern and interval. It only reads.
//
// The result goes to standard output, and notes to standard error. A count of 0 is a success.

import { stepMsOf } from '../../client/contract/api/search.ts'
import { asInstant } from '../../client/contract/instant.ts'
import { notesAbout } from '../../client/contract/query/query-notes.mjs'
import { SekaliError } from '../../client/errors.ts'
import { type CountQuery, Sekali } from '../../client/sekali.ts'
import { CommandError, runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { filtersOf } from './common/filters.ts'
import { Complaints, tokenOf } from './common/nodes.ts'
import { scopeOf } from './common/shards.ts'
import { endWithReader, printEvents, say } from './common/terminal.ts'
import { notesOf, rowsOf, tableOf } from './search/count-table.ts'
import { hintsFor } from './search/hints.ts'

await runCommand('count', async (values) => {
  const filters = filtersOf(values, Date.now())
  const query = { ...filters, ...groupingOf(values) }
  const { address, shards, of } = await scopeOf(values, { topic: values.topic })
  if (values.shard !== undefined && of > 1) say(`only ${shards[0]!.name}`)
  const complaints = new Complaints(
    shards.flatMap(({ urls }) => urls),
    say,
  )
  const sekali = new Sekali({ ...address, token: tokenOf(), ...complaints.options })
  endWithReader()
  try {
    const counted = await sekali.count({ ...query, consistency: 'linearizable' })
    const rows = rowsOf(counted, query)
    const lines = values.json ? rows.map((row) => JSON.stringify(row)) : tableOf(rows, query)
    if (rows.length > 0) await printEvents(lines, values.json ? 'json' : 'text')
    say(...notesAbout(query.q ?? ''), ...notesOf(counted, query))
    if (counted.count === 0) say('No event was found.', ...(await hintsFor(sekali, filters)))
    return 0
  } catch (error) {
    if (!(error instanceof SekaliError)) throw error
    throw new (error.code === 'bad_parameter' ? UsageError : CommandError)(error.message)
  } finally {
    await sekali.close()
  }
})

function groupingOf({
  mask,
  by = mask ? 'message' : undefined,
  of,
  step,
  since,
}: ValuesOf<'count'>): CountQuery {
  const stepMs = step === undefined ? undefined : stepMsOf(step)
  if (stepMs === null)
    throw new UsageError(
      `--step must be a whole duration such as 30s, 5m, 1h or 1d, not ${JSON.stringify(step)}`,
    )
  if (stepMs !== undefined && since === undefined) throw new UsageError('--step needs --since')
  // A start with an offset fixes the zone, so its days have 24 hours.
  const [, days] = (!asInstant(since ?? '') && /^(\d{1,4})d$/.exec(step ?? '')) || []
  return {
    ...(by !== undefined && { by }),
    ...(of !== undefined && { of }),
    ...(mask && { mask }),
    ...(stepMs !== undefined && (days ? { stepDays: Number(days) } : { stepMs })),
  }
}
