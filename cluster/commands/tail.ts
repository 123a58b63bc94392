// `sekali tail`: shows new events until Ctrl-C, or those that exist. If a node dies, it continues at another one. It
// only reads.
//
// Events are written to standard output, one per line. Everything else is written to standard
// error. So it works in a pipe: it prints only as fast as the next program reads, and it ends with
// that program.

import type { StoredEvent } from '../../client/contract/api/event.ts'
import { jsonWithoutColours } from '../../client/contract/logs/colours.mjs'
import { notesAbout } from '../../client/contract/query/query-notes.mjs'
import { SekaliError } from '../../client/errors.ts'
import { lossText } from '../../client/sdk/base/forgotten.ts'
import { Sekali } from '../../client/sekali.ts'
import { CommandError, runCommand, UsageError, type ValuesOf, wholeNumber } from './common/args.ts'
import { filtersOf } from './common/filters.ts'
import { Complaints, tokenOf } from './common/nodes.ts'
import { PAYLOADS_AS_TEXT, type PayloadText, payloads } from './common/payload-text.ts'
import { scopeOf } from './common/shards.ts'
import { listenForStop } from './common/signals.ts'
import { endWithReader, printEvents, say } from './common/terminal.ts'

const NUMBERS = { min: 0, max: Number.MAX_SAFE_INTEGER }

await runCommand('tail', main)

async function main(values: ValuesOf<'tail'>): Promise<number> {
  const { topic } = values
  const filters = filtersOf(values, Date.now())
  if (filters.until !== undefined && !values.existing) {
    throw new UsageError(
      '--until needs --existing: an event with an early timestamp can come at any time',
    )
  }
  say(...notesAbout(filters.q ?? ''))
  const after = startOf(values)
  const count =
    values.count === undefined ? null : wholeNumber('--count', values.count, { ...NUMBERS, min: 1 })

  const { address, shards } = await scopeOf(values, { topic, waitMs: Number.POSITIVE_INFINITY })
  if (typeof after === 'string' && address.shards === undefined) {
    throw new UsageError('--after is a place in several shards, but the nodes are those of one')
  }
  if (values.shard !== undefined && shards[0]!.name !== null) say(`only ${shards[0]!.name}`)
  const stop = listenForStop(() => process.exit(1))
  const complaints = new Complaints(
    shards.flatMap(({ urls }) => urls),
    say,
  )
  const sekali = new Sekali({
    ...{ ...address, token: tokenOf(), ...complaints.options },
    ...PAYLOADS_AS_TEXT,
  })
  void stop.asked.then(() => sekali.close())
  endWithReader()

  const show = values.json ? (event: StoredEvent) => payloads.stringifyEvent(event) : line
  const wanted = {
    ...filters,
    ...(after !== undefined && { after }),
    onForgotten: (position: number, shard?: number) => say(lossText(position, shard)),
  }
  let shown = 0
  try {
    const existing = { ...wanted, consistency: values.local ? 'local' : 'linearizable' } as const
    for await (const event of values.existing ? sekali.events(existing) : sekali.follow(wanted)) {
      complaints.answered()
      await printEvents([show(event)], values.json ? 'json' : 'text')
      shown += 1
      if (shown === count) break
    }
  } catch (error) {
    if (error instanceof SekaliError || error instanceof RangeError)
      throw new CommandError(error.message)
    throw error
  } finally {
    await sekali.close()
    stop.release()
  }
  return 0
}

function startOf(values: ValuesOf<'tail'>): number | string | undefined {
  if (values['from-start']) {
    if (values.after !== undefined) throw new UsageError('use either --after or --from-start')
    return 0
  }
  const { after } = values
  return after === undefined || after.includes(':') ? after : wholeNumber('--after', after, NUMBERS)
}

function line({ position, topic, event_id, payload }: StoredEvent): string {
  const json = jsonWithoutColours((payload as unknown as PayloadText).json)
  return `${position}  ${topic}  ${event_id}  ${json}`
}
