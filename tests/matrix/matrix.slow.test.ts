// The matrix of faults: while one of three real nodes is faulty, every call of every client goes on
// within its bound, and afterwards all values are right. It prints the longest pauses.
//
// The clients of several ways share one run of a fault. The small volume has a frozen leader and one
// drawn fault, and the full one has all faults with all ways.

import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFailed, vi } from 'vitest'
import { test } from '../fixture.ts'
import { drawn, rowsOf, volume } from '../volume.ts'
import { FAULTS, type Fault } from './faults.ts'
import { type Pause, tableOf } from './pauses.ts'
import { Stage, TOKENS } from './stage.ts'
import {
  CALLS,
  type Call,
  installDependencies,
  LANGUAGES,
  type Language,
  Subjects,
} from './subjects.ts'
import { publishTicks } from './ticks.ts'
import { checkValues } from './values.ts'
import { WAYS, type Way } from './ways.ts'

const BOUND_MS = 10_000
const NAMED_PUBLISH_BOUND_MS = 5_000
/** After this time, the fault lasts until each call has made one more step. */
const HOLD_MS = BOUND_MS + 500
/** Each call has begun its next step by then. */
const HANGING_MS = 700
/** Far above the bound, so that a miss shows its size. */
const PATIENCE = { timeout: 4 * BOUND_MS, interval: 100 }

interface Client {
  readonly name: string
  readonly language: Language
  readonly way: Way
}

const pauses: Pause[] = []

// The fixture needs it to find the leader.
vi.stubEnv('SEKALI_TOKEN', TOKENS.test)
beforeAll(installDependencies)
afterAll(() => console.log(`${tableOf(pauses, 'fault')}\n\n${tableOf(pauses, 'way')}`))

const OTHERS = Object.keys(FAULTS).filter(
  (name) => name !== 'frozen' && FAULTS[name].ways.length > 0,
)

for (const [name, fault] of rowsOf(FAULTS, ['frozen', ...drawn(OTHERS, 1)])) {
  const ways = volume(fault.ways, Object.keys(WAYS) as Way[])

  test(`${name}: ${ways.join(', ')}`, async ({ directory, ports, newCluster }) => {
    const stage = new Stage({ directory, ports, newCluster })
    await stage.start(fault.victim ?? 'leader')
    await fault.prepare?.(stage)
    const { cluster, network } = stage
    const others = network.nodes.slice(1).map((id) => cluster.url(id))
    const sekali = cluster.client({ nodes: others, token: TOKENS.test })
    const endTicks = publishTicks(sekali)
    const subjects = new Subjects()
    onTestFailed(() => console.log([subjects.stderr, ...subjects.errors].join('\n')))
    const clients = await startClients(stage, subjects, ways)

    await holdFault(stage, fault, subjects, clients)
    subjects.close()
    await expect.poll(() => subjects.running, PATIENCE).toEqual([])
    const tickCount = await endTicks()
    await fault.end?.(stage, network.victim)
    await cluster.waitForAll()
    // A node that wakes up has by then passed on the requests that it had found.
    await expect.poll(() => stage.ask(network.victim, '/locks/state')).toMatch(/^200/)

    expect.soft(subjects.errors).toEqual([])
    for (const client of clients) checkPauses(name, client, subjects, network.faultMs)
    expect.soft(await stage.ask(network.victim, '/locks/state')).toContain('"locks":{}')
    await Promise.all(clients.map(({ name }) => checkValues(sekali, subjects, name, tickCount)))
  })
}

async function startClients(stage: Stage, subjects: Subjects, ways: readonly Way[]) {
  const all: Client[] = []
  for (const language of LANGUAGES) {
    // The relays at the addresses that the nodes tell serve only one client.
    const own = ways.filter((way) => way !== 'discovery' || language === 'typescript')
    const clients = []
    for (const way of own) {
      const name = `${language}-${way}`
      all.push({ name, language, way })
      clients.push({ name, ...(await WAYS[way](stage, name)) })
    }
    subjects.start(language, { clients, tokenFile: stage.file('token') })
  }
  await progress(subjects, all, 0, ['held lock'])
  await progress(subjects, all, Date.now())
  return all
}

/** The fault is still in force afterwards. */
async function holdFault(stage: Stage, fault: Fault, subjects: Subjects, clients: Client[]) {
  const { network } = stage
  network.faultMs = Date.now()
  await fault.begin(stage, network.victim)
  await Promise.all([network.whenAllHaveMet(), sleep(fault.closesAtOnce ? HANGING_MS : HOLD_MS)])
  if (!fault.closesAtOnce) await progress(subjects, clients, Date.now())
}

/** Waits until each call has made a step that began after `sinceMs`. An error ends the wait. */
async function progress(subjects: Subjects, clients: Client[], sinceMs: number, more: Call[] = []) {
  const stuck = () =>
    clients.flatMap(({ name, language }) =>
      [...CALLS[language], ...more]
        .filter((call) => !subjects.of(name, call).some((note) => note.sinceMs >= sinceMs))
        .map((call) => `${name}: ${call}`),
    )
  await expect.poll(() => (subjects.errors.length > 0 ? [] : stuck()), PATIENCE).toEqual([])
  expect(subjects.errors).toEqual([])
}

function checkPauses(fault: string, client: Client, subjects: Subjects, startMs: number): void {
  const { name, language, way } = client
  for (const call of [...CALLS[language], 'close'] as const) {
    const notes = subjects.of(name, call)
    const ms = Math.max(0, ...notes.map(({ sinceMs, atMs }) => atMs - Math.max(sinceMs, startMs)))
    pauses.push({ fault, way, language, call, ms })
    const boundMs = call === 'publish' && way === 'list' ? NAMED_PUBLISH_BOUND_MS : BOUND_MS
    expect.soft(ms, `${name}: the pause of ${call}`).toBeLessThanOrEqual(boundMs)
  }
}
