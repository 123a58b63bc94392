// Publishes 300 batches per second, without values in the cache and with 30 MiB of them. The log is
// so short that the nodes write checkpoints all the time. So the lines show how much a large state
// slows publishers down. Two more lines show the same while other clients change 300 values per
// second, so that each checkpoint has values to write.

import { CommandError } from '../../../commands/common/args.ts'
import { httpLoad, type LoadOptions, publishing, requestText } from '../load.ts'
import { measure } from '../measure.ts'
import type { Line } from '../results.ts'
import type { Bench } from '../types.ts'

const PUBLISHING = { inFlight: 128, rate: 300, events: 10 }
const CHANGING = { inFlight: 64, rate: 300 }
const FILLING = { inFlight: 64 }
const VALUE = 'v'.repeat(1_000)
const FEW = 100
/** With its key and version, a value takes about 1,100 bytes. All together, they take 30 MiB. */
const MANY = 28_600

/**
 * The nodes write a checkpoint when the log has grown by so many bytes. They take no smaller
 * number.
 */
export const SHORT_LOG = { CHECKPOINT_BYTES: String(1024 * 1024) }

export async function records(bench: Bench): Promise<Line[]> {
  const publish = (label: string): Promise<Line> =>
    measure(bench, label, publishing(bench, PUBLISHING))
  const publishDuringChanges = async (label: string, values: number): Promise<Line> => {
    let isOver = false
    const changed = change(bench, values, CHANGING, () => isOver)
    const line = await publish(label)
    isOver = true
    await changed
    return line
  }
  const lines = [
    await publish('records: none'),
    await publishDuringChanges('records: 100, changing', FEW),
  ]
  bench.tell('filling the cache')
  await change(bench, MANY, FILLING, (written) => written >= MANY)
  lines.push(
    await publish('records: 30 MiB'),
    await publishDuringChanges('records: 30 MiB, changing', MANY),
  )
  return lines
}

/** Writes so many different values again and again, until `isEnough` returns true. */
async function change(
  { cluster, leader }: Bench,
  values: number,
  options: LoadOptions,
  isEnough: (written: number) => boolean,
): Promise<void> {
  let next = 0
  const load = httpLoad([cluster.url(leader)], options, () => {
    next = (next % values) + 1
    const body = JSON.stringify({ key: `k${next}`, value: VALUE })
    return { text: requestText('POST /cache/set', body), count: () => 1 }
  })
  const result = await load.run(Number.POSITIVE_INFINITY, ({ operations, failed }) => {
    return failed > 0 || isEnough(operations)
  })
  load.close()
  if (result.failed > 0) {
    throw new CommandError(`writing to the cache failed: ${result.firstFailure}`)
  }
}
