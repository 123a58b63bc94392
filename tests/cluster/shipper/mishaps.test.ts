// A follower lacks rights or room for a while, or shares its state with another one.

import fs from 'node:fs'
import os from 'node:os'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { cannotRemember, stateDirectory } from '../../../cluster/shipper/files/state-files.ts'
import { asOfRelease, idle, MapCluster, machine, ship, waiting } from './shipper.ts'

const LINES = [0, 1, 2, 3].map((second) => `2026-03-04 10:00:0${second} INFO a`)
const [A, B, C, D] = LINES
const NOBODY = 65_534

const copyTruncate = (file, copy = `${file}.1`) => {
  fs.copyFileSync(file, copy)
  fs.truncateSync(file)
}

/** Modes do not bind root. */
function machineOfUser() {
  if (process.geteuid() === 0) {
    process.seteuid(NOBODY)
    onTestFinished(() => process.seteuid(0))
  }
  return machine()
}

test.each([0, 1])('a copy in another folder is not called missing, after %i s', async (seconds) => {
  const { file, at, write, publish, lines } = machine()
  write(A, B)
  fs.mkdirSync(at('old'))
  const rotate = () => {
    write(C)
    copyTruncate(file, at('old/app.log.1'))
  }

  const { told } = await publish({
    paths: ['.'],
    steps: [...waiting(seconds), rotate, ...waiting(8)],
  })

  expect([lines(), told]).toEqual([[A, B, C], []])
})

test('a file that was moved to another folder between two runs is not called missing', async () => {
  const { file, at, write, publish, lines } = machine()
  write(A)
  await publish({ paths: ['.'], steps: [] })
  write(B)
  fs.mkdirSync(at('old'))
  fs.renameSync(file, at('old/app.log.1'))

  const { told } = await publish({ paths: ['.'], steps: waiting(8) })

  expect([lines(), told]).toEqual([[A, B], []])
})

test('a restart does not miss a file that was moved to another folder and compressed there', async () => {
  const { file, at, write, publish } = machine()
  const moved = at('old/app.log.1')
  write(A, B)
  fs.mkdirSync(at('old'))
  const compress = () => {
    fs.writeFileSync(`${moved}.gz`, gzipSync(fs.readFileSync(moved)))
    fs.rmSync(moved)
  }
  await publish({
    paths: ['.'],
    steps: [() => fs.renameSync(file, moved), ...waiting(3), compress, ...waiting(8)],
  })

  expect(await publish({ paths: ['.'], steps: waiting(8) })).toMatchObject({ sent: 0, told: [] })
})

test('a rotation brings back at most the last record of a log whose ids have expired', async () => {
  const { cluster, file, write, publish, lines } = machine()
  write(A, B, C)

  await publish({
    steps: [...waiting(12), () => cluster.stored.clear(), () => copyTruncate(file), ...waiting(3)],
  })

  expect(lines().filter((line) => line !== C)).toEqual([])
})

test('with a source, a new life that could not be remembered at first is not stored again', async () => {
  const { file, write, publish, lines } = machineOfUser()
  write(A, B)
  await publish({ source: 'web' })
  fs.truncateSync(file)
  write(A)
  fs.chmodSync(stateDirectory(), 0o500)
  const mend = () => fs.chmodSync(stateDirectory(), 0o700)
  const steps = [...waiting(3), mend, () => write(C), ...waiting(12)]
  const { notes } = await publish({ source: 'web', steps })

  await publish({ source: 'web' })

  expect(notes).toContain('cannot be written')
  expect(lines()).toEqual([A, B, A, C])
})

test('a copy that another follower has entered is not called missing', async () => {
  const { file, write, publish, lines } = machine()
  write(A, B)
  const other = () => {
    write(C)
    copyTruncate(file)
    write(D)
    return publish({ steps: waiting(12) })
  }

  const { told } = await publish({ steps: [idle, other, ...waiting(8)] })

  expect([lines().sort(), told]).toEqual([LINES, []])
})

test('with the state of a release, a follower for a second cluster sends the rotated files, too', async () => {
  const { file, state, write, publish } = machine()
  const second = new MapCluster()
  write(A)
  await publish({ steps: [() => fs.renameSync(file, `${file}.1`), () => write(B), ...waiting(8)] })
  asOfRelease(state)

  const { notes } = await ship(second, [file], { nodes: 'second', steps: [idle] })

  expect(notes).toContain('app.log.1 is read from its beginning')
  expect(second.stored.size).toBe(2)
})

test('the only log may be unreadable for a while after its rotation', async () => {
  const { file, write, publish, lines } = machineOfUser()
  write(A)
  const rotate = () => {
    fs.renameSync(file, `${file}.1`)
    fs.writeFileSync(file, '', { mode: 0 })
  }

  await publish({
    steps: [rotate, ...waiting(3), () => fs.chmodSync(file, 0o644), () => write(B), ...waiting(6)],
  })

  expect(lines()).toEqual([A, B])
})

test('the files of a closed folder are not called missing', async () => {
  const { at, write, publish } = machineOfUser()
  write(A)
  await publish({ paths: ['*.log'], steps: [] })

  fs.chmodSync(at('.'), 0)
  const { told } = await publish({ paths: ['*.log'], steps: waiting(8) })
  fs.chmodSync(at('.'), 0o755)

  expect(told).toEqual([`${at('.')} cannot be read (EACCES)`])
})

test('state that could not be written is written as soon as it can be', async () => {
  const { file, state, write, publish, lines, tick } = machine()
  fs.writeFileSync(state, '')
  write(A, B)
  await publish({ steps: [...waiting(12), () => fs.rmSync(state)] })

  write(C)
  copyTruncate(file)
  await publish({ startedMs: tick(), steps: waiting(3) })

  expect(lines()).toEqual([A, B, C])
})

test('a user without a home has a state directory', () => {
  machine()
  vi.stubEnv('XDG_STATE_HOME', '')
  const homedir = vi.spyOn(os, 'homedir').mockImplementation(() => {
    throw new Error('ENOENT')
  })
  onTestFinished(() => homedir.mockRestore())

  expect(stateDirectory()).toBe('/.local/state/sekali/published')
})

test('a link back into the tree needs no path of its own', async () => {
  const { at, writeTo, publish } = machine()
  writeTo('a/app.log', A)
  fs.symlinkSync('..', at('a/up'))

  expect(await publish({ paths: ['**/*.log'] })).toMatchObject({ sent: 1, told: [] })
})

test('a log waits rather than take the descriptors that its state needs', async () => {
  const { write, publish, lines } = machine()
  write(A)
  const { openSync } = fs
  let left = 1
  const open = vi.spyOn(fs, 'openSync').mockImplementation((file, ...rest) => {
    if (file === os.devNull && left-- <= 0) throw Object.assign(new Error(), { code: 'EMFILE' })
    return openSync(file, ...rest)
  })
  onTestFinished(() => open.mockRestore())
  const free = () => {
    expect(lines()).toEqual([])
    open.mockRestore()
  }

  const { failures } = await publish({ paths: ['.'], steps: [...waiting(3), free, ...waiting(6)] })

  expect(failures).toMatchObject([{ reason: expect.stringContaining('ulimit -n') }])
  expect(lines()).toEqual([A])
})

test.each([
  ['EMFILE', 'limit of open files'],
  ['ENFILE', 'limit of open files'],
  ['ENOSPC', 'XDG_STATE_HOME'],
])('the advice for %s names the %s', (cause, advice) => {
  expect(cannotRemember(cause)).toContain(advice)
})
