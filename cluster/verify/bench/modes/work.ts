// Workers take events from the queue. With one request, a worker says that its messages are done
// and gets the next ones. Each measurement has its own consumer group, which gets all events.

import { Connection } from '../connection.ts'
import type { Workers } from '../driver.ts'
import { fillUpTo, Load, requestText } from '../load.ts'
import { measure } from '../measure.ts'
import type { Line } from '../results.ts'
import type { Bench, Measurable } from '../types.ts'

export const STORED_FOR_WORKERS = 300_000
const LOADS = [
  { label: 'work: 64 workers', inFlight: 64, max: 1 },
  { label: 'work: one worker', inFlight: 1, max: 1 },
  { label: 'work: batches of 100', inFlight: 16, max: 100 },
]

export async function work(bench: Bench): Promise<Line[]> {
  const { cluster, leader, options } = bench
  await fillUpTo(bench, options.events || STORED_FOR_WORKERS)
  return measureWorkers(bench, async (group) => workersAt(cluster.url(leader), group))
}

/** When a group has had all stored events, a new one takes its place. */
export async function measureWorkers(
  bench: Measurable,
  newGroup: (name: string) => Promise<Workers>,
): Promise<Line[]> {
  const lines: Line[] = []
  for (const { label, inFlight, max } of LOADS) {
    const groups: Promise<Workers>[] = []
    let left = 0
    const next = async (worker: number): Promise<number> => {
      if (left < max) {
        groups.push(newGroup(`group-${lines.length}-${groups.length}`))
        left = bench.sent.distinct
      }
      left -= max
      return (await groups.at(-1)!).next(worker, max)
    }
    lines.push(await measure(bench, label, new Load({ inFlight }, next)))
    for (const group of groups) await (await group).close()
  }
  return lines
}

function workersAt(url: string, group: string): Workers {
  const connections: Connection[] = []
  /** For each worker: the number that it gives back when its messages are done. */
  const tokens: (number | undefined)[] = []
  return {
    async next(worker, max) {
      const token = tokens[worker]
      const consume = { max, visibility_timeout_sec: 60 }
      const text =
        token === undefined
          ? requestText('POST /queue/consume', JSON.stringify({ topic: '**', group, ...consume }))
          : requestText('POST /queue/ack', JSON.stringify({ topic: '**', group, token, consume }))
      connections[worker] ??= new Connection(url)
      const { status, body } = await connections[worker].send(text)
      if (status !== 200) throw new Error(`status ${status}: ${body.slice(0, 200)}`)
      // The token comes after the messages, which may contain any text.
      const found = /^"token":(\d+)/.exec(body.slice(body.lastIndexOf('"token":')))
      tokens[worker] = found === null ? undefined : Number(found[1])
      return body.split('"deliveries":').length - 1
    },
    async close() {
      for (const connection of connections) connection?.close()
    },
  }
}
