// What a large store costs its operator: a start after kill -9, and the purge of the oldest day. Both change the store.

import { holdsWithin } from '../../../cluster/commands/common/poll.ts'
import { diskBytesOf } from '../../../cluster/verify/bench/accounting.ts'
import { rest, stepOf } from './fill.ts'
import { DAY_LINES, REQUEST_LINES } from './shop.ts'

/** Stored just before the kill, so that the start has a log to replay. */
const FRESH_LINES_MAX = 200_000
const PURGE = { ms: 1_000, msMax: 7_200_000 }
const TOPIC = 'logs.**'

export async function startAfterKill(store, shape, lines) {
  const end = lines + Math.min(lines, FRESH_LINES_MAX)
  await store.fill(shape, lines, end)
  await store.kill()
  const startMs = performance.now()
  const secondsAfter = async (step) => {
    await step
    return (performance.now() - startMs) / 1_000
  }
  await store.start()
  const figures = {
    'seconds from the start to a stored line': await secondsAfter(
      store.fill(shape, end, end + REQUEST_LINES),
    ),
    'and to the end of a search over all time': await secondsAfter(store.find('deadlock')),
  }
  const stored = await store.stored()
  if (stored !== end + REQUEST_LINES) throw new Error(`${stored} lines are left after the kill`)
  await rest(store)
  return figures
}

/** An age counts from the arrival, and the days have arrived within hours. So a size stands for it. */
export async function purgeOfDay(store) {
  const { retention } = store.client
  const rule = async () => (await retention.rules())[0]
  const before = { lines: await store.stored(), bytes: diskBytesOf(store.files) }
  await retention.changeRule({ topic: TOPIC, max_bytes: Number.MAX_SAFE_INTEGER })
  const keptShare = Math.max(0.5, 1 - DAY_LINES / before.lines)
  const max_bytes = Math.round((await rule()).kept_bytes * keptShare)
  const isPurged = async () => {
    const { forgotten_to, ids_forgotten_to, kept_bytes } = await rule()
    const isForgotten = kept_bytes <= max_bytes && ids_forgotten_to >= forgotten_to
    return isForgotten && (await store.isPurged())
  }
  const purge = async () => {
    await retention.changeRule({ topic: TOPIC, max_bytes, max_id_age_sec: 60 })
    if (!(await holdsWithin(PURGE.msMax, isPurged, PURGE.ms))) throw new Error('the purge hangs')
  }

  const step = await stepOf(store, purge, true)

  return {
    'lines purged, with their ids': before.lines - (await store.stored()),
    'seconds for that': step.seconds,
    'seconds of CPU time': step.cpuSeconds,
    'MB written': step.writtenBytes / 1e6,
    'MB freed': (before.bytes - step.storedBytes) / 1e6,
    'MB of anonymous memory at most': step.memoryBytes / 1e6,
  }
}
