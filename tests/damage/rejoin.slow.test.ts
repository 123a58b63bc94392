// Real nodes that have lost data under load: their whole directory, or the end of the log. Each node comes back by itself,
// or refuses to run and says what to do. At the end, every acknowledged event is on every node. The simulation has all
// other losses, such as a directory that was set back to an older copy.

import { readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, describe, expect, test } from 'vitest'
import { isRefusal, type NodeExit } from '../../cluster/local/exits.ts'
import { compare, expectAllStored, Load } from '../cluster/load.ts'
import { clusterOfFile } from '../fixture.ts'

const BATCHES = 15
const POLL_MS = 20
const LOG_WRITTEN_MS_MAX = 20_000

const cluster = await clusterOfFile()
const { clients } = cluster
let load: Load | null = null

afterEach(async () => {
  await load?.stop()
  load = null
})

const nodeDir = (id: string): string => cluster.dataDir.nodeDir(id)

/** `of` resolves when a node refuses to run. `forget` ends the waiting. */
function refusal(): { of: Promise<NodeExit>; forget: () => void } {
  const { promise, resolve } = Promise.withResolvers<NodeExit>()
  const onExit = (exit: NodeExit) => {
    if (isRefusal(exit.code)) resolve(exit)
  }
  cluster.on('exited', onExit)
  return { of: promise, forget: () => cluster.off('exited', onExit) }
}

/** Waits until all nodes say that this node counts for majorities again. */
async function counts(id: string): Promise<void> {
  for (;;) {
    const views = await Promise.all(clients.map((client) => client.cluster().catch(() => null)))
    const members = views.map((view) => view?.members.find(({ node_id }) => node_id === id))
    if (members.every((member) => member?.counts === true)) return
    await sleep(POLL_MS)
  }
}

/** Kills the node under load. Then `lose` deletes a part of its data, and the node starts again. */
async function comesBackAfter(id: string, lose: () => void): Promise<'rejoined' | NodeExit> {
  load = new Load(clients)
  await load.more(BATCHES)
  await cluster.kill(id, 'SIGKILL')
  lose()
  await load.more(BATCHES) // the two other nodes continue
  const refused = refusal()
  cluster.start(id)
  const outcome = await Promise.race([counts(id).then(() => 'rejoined' as const), refused.of])
  refused.forget()
  if (outcome !== 'rejoined') {
    // The message says: delete the directory. Then the node gets everything from the others.
    rmSync(nodeDir(id), { recursive: true })
    cluster.start(id)
    await counts(id)
  }
  await load.more(BATCHES)
  await load.stop()
  return outcome
}

/**
 * A leader writes `vouch` into its log when it has found that a node has lost its data. Returns how
 * often this happened to the node `id`.
 */
function vouched(id: string): number {
  const told = cluster.ids.map((other) => readFileSync(cluster.logPath(other), 'utf8'))
  const lines = told.flatMap((text) => text.split('\n'))
  return lines.filter((line) => line.includes('raft: vouch') && line.includes(`"peer":"${id}"`))
    .length
}

/** The line may come late, because a node writes its log when it has time. */
const expectVouched = (id: string, moreThan: number) =>
  expect.poll(() => vouched(id), { timeout: LOG_WRITTEN_MS_MAX }).toBeGreaterThan(moreThan)

async function expectNothingLost(): Promise<void> {
  await expectAllStored(load!, clients)
  expect(await compare(cluster.urls)).toMatchObject({
    code: 0,
    text: expect.stringContaining('equal at'),
  })
}

/** The newest file of the Raft log, and where its data end. After them, the file has only zeros. */
function newestSegment(id: string): { file: string; end: number } {
  const log = path.join(nodeDir(id), 'log')
  const named = readdirSync(log).sort()
  const written = named
    .map((name) => path.join(log, name))
    .map((file) => ({ file, end: readFileSync(file).findLastIndex((byte) => byte !== 0) + 1 }))
    .filter(({ end }) => end > 0)
  return written.at(-1)!
}

describe('a node that has lost', () => {
  test('its directory, as the leader, is given all of it again', async () => {
    const id = await cluster.waitForAll()
    const before = vouched(id)

    const outcome = await comesBackAfter(id, () => rmSync(nodeDir(id), { recursive: true }))

    expect(outcome).toBe('rejoined')
    await expectVouched(id, before)
    await expectNothingLost()
  })

  test('the end of its log rejoins, or says what to do', async () => {
    const leader = await cluster.waitForAll()
    const id = cluster.ids.find((other) => other !== leader)!

    const outcome = await comesBackAfter(id, () => {
      const { file, end } = newestSegment(id)
      truncateSync(file, end - 3_000)
    })

    if (outcome !== 'rejoined') expect(outcome.lastWords.join(' ')).toMatch(/delete|remove|empty/i)
    await expectNothingLost()
  })
})
