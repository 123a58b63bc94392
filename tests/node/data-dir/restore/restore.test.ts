// Restores the backup of one node into an empty directory, and breaks it in the ways in which files
// and disks break.

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test, vi } from 'vitest'
import { FRAME } from '../../../../client/contract/files/backup.ts'
import { framesOf } from '../../../../node/capabilities/backup/frames.ts'
import { openBackup } from '../../../../node/data-dir/restore/backup.ts'
import type { RestoreOptions } from '../../../../node/data-dir/restore/restore.ts'
import { EXIT, exitCodeOf } from '../../../../node/exit-codes.ts'
import { encodeReport } from '../../../../node/peers/report.ts'
import { jobsOf, startJobs } from '../../capabilities/queue/jobs.ts'
import { startNode, type TestNode, turnsUntil } from '../../harness.ts'
import { into, newDirectory, restoreIfEmpty, started } from './tools.ts'

/** So large that the events are more than one part of a backup. */
const PAYLOAD = { text: 'x'.repeat(100) }
const KIND_AT = 8

/** Writes files of format 1. tests/cluster/commands/backup restores those of the present format. */
async function save(node: TestNode, folder: string, after = 0): Promise<void> {
  const snapshot = await node.backend.snapshot()
  const { position } = snapshot
  const frames: Uint8Array[] = []
  for await (const frame of framesOf(snapshot, after, () => node.backend.snapshot()))
    frames.push(frame)
  const [events, state] = [true, false].map((wanted) =>
    Buffer.concat(frames.filter((frame) => (frame[KIND_AT] === FRAME.events) === wanted)),
  )
  if (position > after) writeFileSync(path.join(folder, `events-${after + 1}-${position}`), events!)
  writeFileSync(path.join(folder, `state-${position}`), state!)
}

async function publish(node: TestNode, topic: string, count: number): Promise<void> {
  for (let place = 0; place < count; place += 1) {
    const reply = await node.publish({ topic, event_id: `${place}`, payload: PAYLOAD })
    expect(reply.status).toBe(200)
  }
}

/** A node with 30 events and a lock, saved at position 20 and at position 30. */
async function savedNode() {
  const node = await startNode()
  const folder = newDirectory()
  await publish(node, 'a', 20)
  await save(node, folder)
  await publish(node, 'b', 10)
  const lock = { resource: 'r', client_id: 'c', ttl_ms: 60_000 }
  const headers = { 'content-type': 'application/json' }
  const body = JSON.stringify(lock)
  const held = await node.request('/locks/acquire', { method: 'POST', headers, body })
  await save(node, folder, 20)
  return { node, folder, token: held.body.token as number, body, headers }
}

const filesIn = (directory: string) => readdirSync(directory, { recursive: true }).toSorted()

test('everything is as it was, and no token is given out a second time', async () => {
  const { node, folder, token, body, headers } = await savedNode()
  const options = into(newDirectory(), folder)

  await restoreIfEmpty(options)
  const restored = await started(options)

  const { stateDigest: _, appliedIndex: __, ...before } = node.machine.stats() // the restore itself is a new record
  expect(restored.machine.stats()).toMatchObject(before)
  expect((await restored.request('/locks/state')).body).toEqual(
    (await node.request('/locks/state')).body,
  )
  const again = await restored.publish({ topic: 'a', event_id: '0', payload: PAYLOAD })
  expect(again.body.results).toMatchObject([{ outcome: 'duplicate', position: 1 }])
  const other = body.replace('"r"', '"s"')
  const next = await restored.request('/locks/acquire', { method: 'POST', headers, body: other })
  expect(next.body.token).toBeGreaterThan(token + 2 ** 31)
})

test('a restore says to redeliver from a minute before its last event, however late it was saved', async () => {
  const [node, folder] = [await startNode(), newDirectory()]
  await publish(node, 'a', 1)
  node.clock.advance(5_000)
  const lastArrivalMs = node.clock.wallMs()
  await publish(node, 'b', 1)
  node.clock.advance(5_000)
  await save(node, folder)
  const info = vi.fn()

  await restoreIfEmpty({ ...into(newDirectory(), folder), log: { info, warn: () => {} } })

  expect(info).toHaveBeenCalledWith('restored a backup', {
    ...{ from: folder, position: 2 },
    redeliver_from: new Date(lastArrivalMs - 60_000).toISOString(),
  })
})

test('scheduled jobs come at their time, except those that were done, discarded or erased', async () => {
  const old = await startJobs()
  const later = { delay_sec: 60 }
  await old.publish({ done: { delay_sec: 1 }, kept: later, discarded: later, erased: later })
  await old.fallDue(1)
  await old.work()
  await old.send('discard', { id: 'discarded' })
  await old.ok(old.request('/forget', { ids: [{ topic: 'jobs', event_id: 'erased' }] }))
  const folder = newDirectory()
  await save(old.node, folder)
  const options = into(newDirectory(), folder)

  await restoreIfEmpty(options)
  const jobs = jobsOf(await started(options))

  expect(await jobs.figures()).toMatchObject({ scheduled: 1, waiting: 0, forgotten: 1, done: 2 })
  const ended = await jobs.node.request('/queue/messages?topic=jobs&state=done&discarded=true')
  expect(ended.body.messages).toMatchObject([{ id: 'discarded', discarded: true }])
  expect(await jobs.work()).toEqual([])
  await jobs.fallDue(120)
  expect(await jobs.work()).toEqual(['kept'])
  expect(await jobs.work({ topic: '*', group: 'other' })).toEqual(['done', 'kept', 'discarded'])
})

test('a worker from before the restore cannot end the message that has its position now', async () => {
  const [old, folder] = [await startNode(), newDirectory()]
  const post = async (node: TestNode, route: string, body: object) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' } }
    const text = JSON.stringify({ topic: 'jobs', ...body })
    return (await node.request(`/queue/${route}`, { ...init, body: text })).body
  }
  await publish(old, 'jobs', 1)
  const kept = await post(old, 'consume', {})
  await save(old, folder)
  await old.publish({ topic: 'jobs', event_id: 'lost' })
  const lost = await post(old, 'consume', {})
  const options = into(newDirectory(), folder)
  await restoreIfEmpty(options)
  const restored = await started(options)
  await restored.publish({ topic: 'jobs', event_id: 'new' })
  await post(restored, 'nack', { token: (await post(restored, 'consume', {})).token })

  expect(await post(restored, 'ack', { token: lost.token, positions: [2] })).toMatchObject({
    code: 'not_held',
  })
  expect((await post(restored, 'ack', { token: kept.token, positions: [1] })).acked).toEqual([1])
})

test.each([
  [11, undefined],
  [10, 10],
])('a backup of log format 10 is served in format %i at once', async (format, logFormatMax) => {
  const [node, folder] = [await startNode({ logFormatMax: 10 }), newDirectory()]
  await publish(node, 'a', 1)
  await save(node, folder, 0)
  const options = into(newDirectory(), folder)
  await restoreIfEmpty(options)

  const restored = await started(options, { logFormatMax })

  expect(restored.backend.process().log_format).toBe(format)
})

test('readers are told when they know events that a restore has lost', async () => {
  const { folder } = await savedNode()
  const options = into(newDirectory(), folder, 20)
  await restoreIfEmpty(options)
  const restored = await started(options)
  const statusOf = async (after: number, history: string) => {
    const path = `/events?after=${after}&history=${history}`
    const { status, body } = await restored.request(path)
    return status === 200 ? status : [status, body.code, body.shared_position]
  }

  restored.clock.advance(100) // the leader gives the history its name
  await turnsUntil(() => restored.backend.standing().history !== '')
  await publish(restored, 'other', 5)
  const history = (await restored.request('/stats')).headers.get('sekali-history')!

  expect(history).toMatch(/^\w+$/)
  expect(await statusOf(20, 'first')).toBe(200)
  expect(await statusOf(21, 'first')).toEqual([409, 'history_changed', 20])
  expect(await statusOf(21, history)).toBe(200)
  expect(await statusOf(1, 'another')).toEqual([409, 'history_changed', 0])
})

test('an older backup can be chosen, and the right positions are named', async () => {
  const { folder } = await savedNode()
  const options = into(newDirectory(), folder, 20)

  await restoreIfEmpty(options)
  const restored = await started(options)
  const failure = restoreIfEmpty(into(newDirectory(), folder, 25))

  expect(restored.machine.stats().lastPosition).toBe(20)
  await expect(failure).rejects.toThrow('30, 20')
  expect(exitCodeOf(await failure.catch((error) => error))).toBe(EXIT.configuration)
})

test('what was forgotten later does not come back with an older backup', async () => {
  const { node, folder, headers } = await savedNode()
  const forget = async (body: object) => {
    const init = { method: 'POST', headers, body: JSON.stringify(body) }
    expect((await node.request('/forget', init)).status).toBe(200)
  }
  await forget({ ids: ['a/3', 'b/0'].map((id) => ({ topic: id[0], event_id: id[2] })) })
  await forget({ topic: 'b' })
  await publish(node, 'c', 1)
  await save(node, folder, 30)
  const options = into(newDirectory(), folder, 20)

  await restoreIfEmpty(options)
  const restored = await started(options)
  await publish(restored, 'b', 2) // at the positions of events that were forgotten
  const statusOf = async (id: string) => (await restored.request(`/events/${id}`)).status

  expect(await Promise.all(['a/3', 'a/4', 'b/0', 'b/1'].map(statusOf))).toEqual([
    410, 200, 200, 200,
  ])
})

test('a file that is damaged or missing is named, and the directory keeps no data', async () => {
  const { folder } = await savedNode()
  for (const name of ['events-1-20', 'events-21-30', 'state-30']) {
    const file = path.join(folder, name)
    const bytes = readFileSync(file)
    const damaged = Buffer.from(bytes)
    damaged[damaged.length >> 1]! ^= 1
    for (const wrong of [damaged, bytes.subarray(0, -1), Buffer.alloc(0)]) {
      writeFileSync(file, wrong)
      const directory = newDirectory()

      const error = await restoreIfEmpty(into(directory, folder)).catch((reason) => reason)

      expect(error.message).toContain(name)
      expect(exitCodeOf(error)).toBe(EXIT.damagedLog)
      // A damaged summary is found before the restore begins.
      expect(filesIn(directory)).toEqual(name === 'state-30' ? [] : ['.restore-failed'])
    }
    writeFileSync(file, bytes)
  }
  rmSync(path.join(folder, 'events-21-30'))
  await expect(restoreIfEmpty(into(newDirectory(), folder))).rejects.toThrow('events-…-30')
})

test('undamaged files with other events than the summary says are refused', async () => {
  const { folder } = await savedNode()
  const other = await startNode()
  await publish(other, 'c', 30)
  const foreign = newDirectory()
  await save(other, foreign)
  const directory = newDirectory()
  writeFileSync(path.join(foreign, 'state-30'), readFileSync(path.join(folder, 'state-30')))

  await expect(restoreIfEmpty(into(directory, foreign))).rejects.toThrow('of their summary')
  expect(filesIn(directory)).toEqual(['.restore-failed'])
})

test.each([
  ['no backup', newDirectory],
  ['no folder', () => '/nowhere/at/all'],
])('with %s in RESTORE_FROM, the node does not start', async (_, from) => {
  const error = await restoreIfEmpty(into(newDirectory(), from())).catch((reason) => reason)

  expect(error.message).toContain('RESTORE_FROM')
  expect(exitCodeOf(error)).toBe(EXIT.configuration)
})

test('a directory with data is never touched', async () => {
  const { folder } = await savedNode()
  const directory = newDirectory()
  mkdirSync(path.join(directory, 'log'))
  writeFileSync(path.join(directory, 'log', 'data'), '')

  await restoreIfEmpty(into(directory, folder))

  expect(filesIn(directory)).toEqual(['log', 'log/data'])
})

test('an interrupted restore begins again, under the store id that other nodes may know', async () => {
  const { folder } = await savedNode()
  const options = into(newDirectory(), folder)
  const { dataDir, stateDirectory } = options
  const store = 'f'.repeat(32)
  mkdirSync(stateDirectory)
  writeFileSync(path.join(stateDirectory, 'half'), '')
  writeFileSync(path.join(dataDir, 'restoring'), store)

  await restoreIfEmpty(options)
  const restored = await started(options)

  expect(restored.machine.stats().lastPosition).toBe(30)
  expect(readdirSync(path.join(dataDir, 'log')).join()).toContain(store)
  expect(readdirSync(dataDir).toSorted()).toEqual(['log', 'state'])
})

test('a failed restore is repeated under the store id that other nodes may have pinned', async () => {
  const { folder } = await savedNode()
  const alone = into(newDirectory(), folder)
  const { report } = await openBackup({ ...alone, from: folder }, alone.log)
  const shownStores: string[] = []
  const options: RestoreOptions = {
    ...alone,
    logOptions: { ...alone.logOptions, members: ['n1', 'n2'] },
    openLinks: (store, onReport) => {
      shownStores.push(store)
      return {
        start: async () => onReport('n2', encodeReport(report)),
        tell() {},
        async close() {},
      }
    },
  }
  const file = path.join(folder, 'events-21-30')
  const bytes = readFileSync(file)
  writeFileSync(file, bytes.subarray(0, -1))
  await expect(restoreIfEmpty(options)).rejects.toThrow('events-21-30')
  expect(readdirSync(options.dataDir)).toEqual(['.restore-failed'])
  writeFileSync(file, bytes)

  await restoreIfEmpty(options)

  expect(shownStores[1]).toBe(shownStores[0])
  expect(readdirSync(options.logOptions.directory).join()).toContain(shownStores[0])
  expect(readdirSync(options.dataDir).toSorted()).toEqual(['log', 'state'])
})

test('quarantined stores do not keep a directory from being restored, and stay', async () => {
  const { folder } = await savedNode()
  const options = into(newDirectory(), folder)
  const kept = ['state.damaged', 'state.damaged.superseded-1'].map((name) =>
    path.join(options.dataDir, name),
  )
  for (const directory of kept) mkdirSync(directory)

  await restoreIfEmpty(options)

  expect(readdirSync(options.dataDir).toSorted()).toEqual([
    ...['log', 'state'],
    ...kept.map((directory) => path.basename(directory)),
  ])
  expect((await started(options)).machine.stats().lastPosition).toBe(30)
})

test('a node with data says that it does not use RESTORE_FROM', async () => {
  const info = vi.fn()
  const options = { ...into(newDirectory(), newDirectory()), log: { info, warn: info } }
  mkdirSync(options.stateDirectory)

  await restoreIfEmpty(options)

  expect(info.mock.calls).toEqual([[expect.stringContaining('not used'), { found: 'state' }]])
})
