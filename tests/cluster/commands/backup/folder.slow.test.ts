// What a folder of backups has after runs that overlap, are killed, or meet damage.

import fs, { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import path from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { FRAME, sealFrame } from '../../../../client/contract/files/backup.ts'
import { listBackups } from '../../../../cluster/commands/backup/list.ts'
import { restored } from '../../../node/data-dir/restore/tools.ts'
import {
  backup,
  backupOfFormat1,
  DAMAGE,
  fileIn,
  filesIn,
  joined,
  newFolder,
  post,
  publish,
  type Served,
  servedNode,
  shown,
  through,
} from './tools.ts'

/** Backups at the positions 2, 3 and 5. */
async function threeBackups() {
  const [node, folder] = [await servedNode(), newFolder()]
  const names: string[] = []
  for (const count of [2, 1, 2]) {
    await publish(node, 'a', count)
    names.push((await backup(node, folder)).name)
  }
  return { node, folder, names }
}

/** A backup whose response has left the node, and arrives when the test says so. */
async function slowBackup(node: Served, folder: string) {
  const [asked, arrives] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const slow = await through(node, {
    async bytes(frames) {
      asked.resolve()
      await arrives.promise
      return joined(frames)
    },
  })
  const saved = backup(slow, folder)
  await asked.promise
  return () => {
    arrives.resolve()
    return saved
  }
}

function breakLock(folder: string): void {
  rmSync(fileIn(folder, '.backup.lock'))
}

/** Replaces the sync of directories; files are synced through their handles. */
function onDirectorySync(call: () => void): void {
  const spy = vi.spyOn(fs, 'fsyncSync').mockImplementation(call)
  syncBuiltinESMExports()
  onTestFinished(() => {
    spy.mockRestore()
    syncBuiltinESMExports()
  })
}

test('each backup adds only what is new, and only its owner can read it', async () => {
  const { folder } = await threeBackups()

  expect(filesIn(folder)).toEqual([
    ...['events-1-2', 'events-3-3', 'events-4-5'],
    ...['state-2', 'state-3', 'state-5'],
  ])
  expect(statSync(folder).mode & 0o777).toBe(0o700)
  expect(statSync(fileIn(folder, 'state-5')).mode & 0o777).toBe(0o600)
  expect(await shown(await restored(folder))).toHaveLength(5)
})

test('an idle cluster adds no file, but a change without an event is a backup of its own', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await post(node, '/cache/set', { key: 'k', value: 1, ttl_ms: 86_400_000 })
  const first = await backup(node, folder)
  const [bytes, { appliedIndex }] = [readFileSync(fileIn(folder, first.name)), node.machine]

  node.clock.advance(5_000)
  const idle = await backup(node, folder)
  expect(node.machine.appliedIndex).toBeGreaterThan(appliedIndex)
  await post(node, '/cache/set', { key: 'k', value: 2 })
  const changed = await backup(node, folder)

  expect(idle.name).toBe(first.name)
  expect(readdirSync(folder).sort()).toEqual([first.name, changed.name].sort())
  expect(readFileSync(fileIn(folder, first.name))).toEqual(bytes)
  const valueAt = async (to: string | null) =>
    (await (await restored(folder, { to })).request('/cache/get?key=k')).body.value
  expect([await valueAt(first.name), await valueAt(null)]).toEqual([1, 2])
})

test('a second run is refused while the first one has the folder', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'a')
  const finish = await slowBackup(node, folder)

  await expect(backup(node, folder)).rejects.toThrow(`another backup writes to ${folder} now`)

  await finish()
  expect(filesIn(folder)).toEqual(['events-1-1', 'state-1'])
})

test.each([0, 1])(
  'if the lock fails, both runs restore, though one has lost content and has %i more events',
  async (more) => {
    const { node, folder } = await threeBackups()
    await publish(node, 'secret')
    const finish = await slowBackup(node, folder)
    breakLock(folder)
    await post(node, '/forget', { topic: 'secret' })
    await publish(node, 'b', more)

    const second = await backup(node, folder)
    const first = await finish()
    await publish(node, 'c')
    await backup(node, folder, { checkAll: true })

    const at = async (to: string) => shown(await restored(folder, { to, forgotten: true }))
    expect(await at(first.name)).toContain('6 secret')
    expect(await at(second.name)).toHaveLength(5 + more)
    expect(await shown(await restored(folder))).toEqual(await shown(node))
  },
)

test('a run whose unfinished file was taken away fails, and leaves the other run alone', async () => {
  const { node, folder } = await threeBackups()
  await publish(node, 'b')
  const [asked, goesOn] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const noState = await through(node, { bytes: (frames) => frames[0]!.bytes })
  const late = await through(node, {
    async bytes(frames) {
      asked.resolve()
      await goesOn.promise
      return joined(frames)
    },
  })
  const first = backup([noState, late], folder)
  await asked.promise
  breakLock(folder)
  const finishSecond = await slowBackup(node, folder)

  goesOn.resolve()
  await expect(first).rejects.toThrow('it has taken the folder over')
  await expect(backup(node, folder)).rejects.toThrow('another backup writes')
  await finishSecond()

  expect(await shown(await restored(folder))).toHaveLength(6)
  expect(filesIn(folder).filter((name) => !/^(events|state)-/.test(name))).toEqual([])
})

test('what a killed run has left does not disturb the next one', async () => {
  const { node, folder } = await threeBackups()
  await publish(node, 'b', 2)
  rmSync(path.join(folder, (await backup(node, folder)).name)) // killed between its two names
  writeFileSync(path.join(folder, 'unfinished-12345678'), 'half')
  await publish(node, 'c')

  expect(await backup(node, folder)).toMatchObject({ newEvents: 3, position: 8 })
  expect(filesIn(folder)).not.toContain('unfinished-12345678')
  expect(await shown(await restored(folder))).toHaveLength(8)
})

test('the name of the events is durable before the state gets its own', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  mkdirSync(folder)
  await publish(node, 'a')
  const named: string[][] = []
  onDirectorySync(() => named.push(filesIn(folder).filter((name) => /^(events|state)/.test(name))))

  await backup(node, folder)

  expect(named).toEqual([['events-1-1'], ['events-1-1', 'state-1']])
})

test.each([
  ['EINVAL', true],
  ['ENOTSUP', true],
  ['EIO', false],
])('if the sync of a directory fails with %s, success is %s', async (code, succeeds) => {
  const [node, folder] = [await servedNode(), newFolder()]
  onDirectorySync(() => {
    throw Object.assign(new Error(code), { code })
  })

  const outcome = await backup(node, folder).catch((error) => error.message)

  if (succeeds) expect(outcome).toMatchObject({ position: 0 })
  else expect(outcome).toBe(`${folder} cannot be used (${code})`)
})

const BREAKS = [
  ['changed', 'events-3-3', 0],
  ['missing', 'events-3-3', 0],
  ['cut', 'state-5', 1],
  ['empty', 'state-5', 1],
] as const

test.each(BREAKS)(
  'after damage (%s %s), backup and restore name the last good backup, and go on',
  async (how, file, good) => {
    const { node, folder, names } = await threeBackups()
    DAMAGE[how]!(fileIn(folder, file))
    const named = how === 'missing' ? 'events-…-3' : file

    const refusal = await restored(folder).catch((error) => error.message)
    const older = await restored(folder, { to: /RESTORE_TO=(\S+)/.exec(refusal)![1]! })
    const listed = await listBackups(folder, true)
    const onDamage = vi.fn()
    await backup(node, folder, { onDamage })
    await backup(node, folder, { checkAll: true })

    expect(refusal).toContain(named)
    expect(older.machine.stats().lastPosition).toBe(2 + good)
    expect(listed.map(({ damage }) => damage === null)).toEqual([true, good === 1, false])
    expect(onDamage.mock.calls).toEqual([[expect.stringContaining(named), names[good]]])
    expect(await shown(await restored(folder))).toHaveLength(5)
  },
)

test('without any intact backup, the folder still refuses another cluster', async () => {
  const [node, other, folder] = [await servedNode(), await servedNode(), newFolder()]
  mkdirSync(folder)
  for (const each of [node, other]) await publish(each, 'a', 2)
  await backupOfFormat1(node, folder)
  DAMAGE.cut!(fileIn(folder, 'events-1-2'))
  const onDamage = vi.fn()

  await expect(restored(folder)).rejects.toThrow('No backup in this folder is intact')
  await expect(backup(other, folder, { onDamage })).rejects.toThrow('another cluster')
  await backup(node, folder, { onDamage })

  expect(onDamage).toHaveBeenLastCalledWith(expect.stringContaining('events-1-2'), null)
  expect(await shown(await restored(folder))).toHaveLength(2)
})

test('a folder of format 1 that two runs have ruined is mended', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  mkdirSync(folder)
  for (const after of [0, 1, 1]) {
    await publish(node, 'a')
    await backupOfFormat1(node, folder, after)
  }
  fs.renameSync(path.join(folder, 'events-2-3'), path.join(folder, 'events-2-2'))
  rmSync(path.join(folder, 'state-3'))
  const onDamage = vi.fn()

  await backup(node, folder, { onDamage })

  expect(onDamage.mock.calls).toEqual([['events-2-2 ends at event 3', 'state-1']])
  expect(await shown(await restored(folder))).toHaveLength(3)
})

test('a backup of a newer release is not taken for damage', async () => {
  const { node, folder } = await threeBackups()
  const label = sealFrame(FRAME.label, Buffer.from('{"version":3}'), crc32)
  writeFileSync(fileIn(folder, 'state-5'), label)

  await expect(backup(node, folder)).rejects.toThrow('written by a newer release')
  await expect(restored(folder)).rejects.toThrow(/written by a newer release$/)
})

test('old state files can be deleted', async () => {
  const { node, folder, names } = await threeBackups()
  for (const name of names.slice(0, -1)) rmSync(path.join(folder, name))
  await publish(node, 'b')

  expect(await backup(node, folder, { checkAll: true })).toMatchObject({ newEvents: 1 })
  expect(await shown(await restored(folder))).toHaveLength(6)
})
