// Reads the command line of `npm run bench`.

import { existsSync } from 'node:fs'
import {
  decimalNumber,
  UsageError,
  type ValuesOf,
  wholeNumber,
} from '../../commands/common/args.ts'
import { nodeEnv } from '../../local/node-env.ts'
import { basePortOf } from '../../local/ports.ts'
import { type Opponent, opponentAt } from './driver.ts'
import { MODE_NAMES, type ModeName, OUR_NAME } from './names.ts'

const SECONDS_MAX = 86_400
/** The record of the events that were sent must fit into one array. */
const EVENTS_MAX = 50_000_000
const DELAY_MS = { min: 0, max: 100 }
const MODES_DEFAULT = 'single,concurrent,batch,sdk,read'

export type BenchOptions = ReturnType<typeof benchOptions>

export function benchOptions(values: ValuesOf<'bench'>) {
  const { events, against, entry } = values
  const opponents = against ? opponentsOf(against) : []
  return {
    modes: modesOf(values.mode ?? MODES_DEFAULT),
    seconds: decimalNumber('--seconds', values.seconds ?? '5', { min: 0.1, max: SECONDS_MAX }),
    warmUpSeconds: decimalNumber('--warm-up', values['warm-up'] ?? '5', {
      min: 0,
      max: SECONDS_MAX,
    }),
    repeats: wholeNumber('--repeats', values.repeats ?? '3', { min: 1, max: 1_000 }),
    signal: signalOf(values.signal ?? 'SIGKILL'),
    kills: wholeNumber('--kills', values.kills ?? '10', { min: 1, max: 1_000 }),
    /** If absent, each mode has its own number. */
    events: events && wholeNumber('--events', events, { min: 1_000, max: EVENTS_MAX }),
    basePort: basePortOf(values['base-port'] ?? '8201'),
    delays: {
      syncMs: decimalNumber('--sync-delay', values['sync-delay'] ?? '0', DELAY_MS),
      linkMs: decimalNumber('--link-delay', values['link-delay'] ?? '0', DELAY_MS),
    },
    env: nodeEnv(values['node-env']),
    /** The program of a node. If absent, the one of this clone. */
    entry,
    /** Other systems, which run directly after ours each time. */
    opponents,
    /** For programs that read `--json`. */
    opponent: opponents[0],
  }
}

function opponentsOf(text: string): Opponent[] {
  const places = existsSync(text) ? [text] : text.split(',').map((place) => place.trim())
  if (places.includes(''))
    throw new UsageError(`--against: ${JSON.stringify(text)} has an empty part`)
  const opponents = places.map(opponentAt)
  const names = [OUR_NAME, ...opponents.map(({ name }) => name)]
  const repeated = names.find((name, place) => names.indexOf(name) !== place)
  if (repeated !== undefined)
    throw new UsageError(`--against gives two systems of the same name, ${repeated}`)
  return opponents
}

function signalOf(text: string): 'SIGKILL' | 'SIGSTOP' {
  if (text === 'SIGKILL' || text === 'SIGSTOP') return text
  throw new UsageError(`--signal must be SIGKILL or SIGSTOP, not ${JSON.stringify(text)}`)
}

function modesOf(text: string): ModeName[] {
  const names = text.split(',').map((name) => name.trim())
  return names.map((given, place) => {
    const name = MODE_NAMES.find((known) => known === given)
    if (name === undefined)
      throw new UsageError(`--mode: ${JSON.stringify(given)} is none of ${MODE_NAMES.join(', ')}`)
    if (names.indexOf(given) !== place) throw new UsageError(`--mode names ${given} twice`)
    return name
  })
}
