// Runs one mode with another system. The events, the loads and the measurements are the same as for
// our nodes.
//
// The run counts the events that the system acknowledges, and asks how many it stores. It does not
// check whether they are correct.

import { mkdirSync, rmSync } from 'node:fs'
import { CommandError } from '../../commands/common/args.ts'
import type { Driver, DriverCluster, DriverEvent } from './driver.ts'
import { Load, type LoadOptions } from './load.ts'
import { measure } from './measure.ts'
import { CONCURRENT_REQUESTS, measureCalls, measureSteady } from './modes/publish.ts'
import { measureWorkers, STORED_FOR_WORKERS } from './modes/work.ts'
import { measureLibraryWorkers } from './modes/workers.ts'
import type { ModeName } from './names.ts'
import type { Line, Run } from './results.ts'
import type { SentEvents } from './sent-events.ts'
import type { Measurable } from './types.ts'

/** The modes in which every driver can take part. */
export const DRIVER_MODES: readonly ModeName[] = ['single', 'concurrent', 'batch', 'steady']

const TIMEOUT_MS = 10_000
const FILL_MS_MAX = 3_600_000
/** Only sekali has positions. For another system, this number just means "acknowledged". */
const SOME_POSITION = 1

export async function runDriver(
  driver: Driver,
  mode: ModeName,
  common: Omit<Measurable, 'pids'>,
): Promise<Omit<Run, 'mode' | 'repeat' | 'by'>> {
  const { directory, sent, tell } = common
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory, { recursive: true })
  tell('starting')
  const cluster = await start(driver, directory)
  try {
    const bench = { ...common, pids: () => [...cluster.pids] }
    const lines = await (mode === 'calls'
      ? callLibrary(cluster, bench)
      : publishFor(mode, driver, cluster, bench))
    return {
      ...{ lines, promise: driver.promise, proved: false, stored: await cluster.stored() },
      ...{ distinct: sent.distinct, leaderChanges: 0, faults: [] },
    }
  } finally {
    await cluster.stop()
  }
}

async function start(driver: Driver, directory: string): Promise<DriverCluster> {
  try {
    return await driver.start(directory)
  } catch (error) {
    throw new CommandError(`${driver.name} did not start: ${(error as Error).message}`)
  }
}

async function callLibrary(cluster: DriverCluster, bench: Measurable): Promise<Line[]> {
  const library = await cluster.library!()
  const lines = await measureCalls(bench, (event) =>
    library.publish(event).then(() => SOME_POSITION),
  )
  await library.close()
  return lines
}

async function publishFor(
  mode: ModeName,
  { batch }: Driver,
  cluster: DriverCluster,
  bench: Measurable,
): Promise<Line[]> {
  const { sent, options } = bench
  const client = await cluster.connect([await cluster.leader()], TIMEOUT_MS)
  const loadOf = ({ eventsPerRequest, ...pace }: Driver['batch'] & LoadOptions): Load =>
    new Load(pace, async () => {
      const numbers = sent.take(eventsPerRequest)
      await client.publish(numbers.map((number) => eventOf(sent, number)))
      for (const number of numbers) sent.acknowledge(number, SOME_POSITION)
      return eventsPerRequest
    })
  try {
    if (mode === 'batch') return [await measure(bench, mode, loadOf(batch))]
    if (mode === 'steady')
      return await measureSteady(bench, (pace) => loadOf({ ...pace, eventsPerRequest: 1 }))
    if (mode === 'work' || mode === 'workers') {
      const stored = options.events || STORED_FOR_WORKERS
      await loadOf(batch).run(FILL_MS_MAX, () => sent.distinct >= stored)
      if (mode === 'work')
        return await measureWorkers(bench, (name) => cluster.group!(name, TIMEOUT_MS))
      const library = await cluster.library!()
      return await measureLibraryWorkers(bench, library.work!).finally(() => library.close())
    }
    // As for our nodes: if there is one client, the warm-up has many.
    const many = loadOf({ inFlight: CONCURRENT_REQUESTS, eventsPerRequest: 1 })
    const load = mode === 'single' ? loadOf({ inFlight: 1, eventsPerRequest: 1 }) : many
    return [await measure(bench, mode, load, many)]
  } finally {
    await client.close()
  }
}

function eventOf(sent: SentEvents, number: number): DriverEvent {
  const { topic, event_id: eventId } = sent.event(number)
  return { topic, eventId, key: `${topic}/${eventId}`, json: Buffer.from(sent.json(number)) }
}
