// The cache as a program uses it: reads from its own memory, and writes. A write has to wait until
// the copies of other programs are gone.

import { Sekali } from '../../../../client/sekali.ts'
import { QUIET } from '../../ledger/quiet.ts'
import type { Line, Value } from '../results.ts'
import type { Bench } from '../types.ts'

const PROGRAMS_MAX = 8
const READS_IN_A_ROW = 10_000
const KEY = 'flags'

export async function cache({ cluster, options, tell }: Bench): Promise<Line[]> {
  const clients = Array.from(
    { length: 1 + PROGRAMS_MAX },
    () => new Sekali({ nodes: cluster.urls, ...QUIET }),
  )
  const [writer, ...others] = clients.map((client) => client.cache({ near: true }))
  const write = () => writer!.set(KEY, { dark: true })
  const read = async () => {
    for (let reads = 0; reads < READS_IN_A_ROW; reads += 1) await writer!.get(KEY)
  }
  /** The median time of the work. `prepare` runs before it each time, and is not counted. */
  const median = async (
    seconds: number,
    work: () => Promise<unknown>,
    prepare?: () => Promise<unknown>,
  ): Promise<number> => {
    const times: number[] = []
    for (const endMs = performance.now() + 1_000 * seconds; performance.now() < endMs;) {
      await prepare?.()
      const startMs = performance.now()
      await work()
      times.push(performance.now() - startMs)
    }
    return times.toSorted((a, b) => a - b)[times.length >> 1]!
  }
  const milliseconds = async (programs: number): Promise<Value> => {
    tell(`writes, copies in ${programs} other programs`)
    const copy = () => Promise.all(others.slice(0, programs).map((other) => other.get(KEY)))
    return { value: await median(options.seconds, write, copy), unit: 'ms' }
  }

  await write()
  tell('reads')
  await median(options.warmUpSeconds, read)
  const readMs = await median(options.seconds, read)
  await median(options.warmUpSeconds, write)
  const values = {
    'reads from memory': { value: (READS_IN_A_ROW * 1_000) / readMs, unit: 'a second' },
    'a write, alone': await milliseconds(0),
    'a write, copies elsewhere: 1': await milliseconds(1),
    [`a write, copies elsewhere: ${PROGRAMS_MAX}`]: await milliseconds(PROGRAMS_MAX),
  }
  await Promise.all(clients.map((client) => client.close()))
  return [{ label: 'cache', values }]
}
