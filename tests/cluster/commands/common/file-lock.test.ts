// Who gets a lock whose last owner ran here, in another container, or on another machine.

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { FileLock, LEASE_MS } from '../../../../cluster/commands/common/file-lock.ts'
import { clusterOn, markOf, writeRunning } from '../../../../cluster/commands/common/running.ts'
import { DataDir } from '../../../../cluster/local/data-dir.ts'

/** Its pid and its start are those of a living process here, which must not count. */
const FOREIGNER = { ...markOf(process.pid), namespace: 'another', host: 'web-2' }
/** No process here has this pid, which must not count either. */
const UNKNOWN = { ...FOREIGNER, pid: 2 ** 22 + 1 }

function newDirectory(): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-lock-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

function lockedBy(text: string, whileWaiting: (file: string, ms: number) => void = () => {}) {
  const directory = newDirectory()
  const file = path.join(directory, '.it.lock-other')
  writeFileSync(file, text)
  let ms = 0
  const sleep = () => {
    ms += 100
    whileWaiting(file, ms)
  }
  const take = () => FileLock.take(directory, 'it', { clock: { nowMs: () => ms, sleep } })
  return { directory, file, take, waitedMs: () => ms }
}

test('the lock of a process that has ended here is taken at once', () => {
  const { take, waitedMs, directory } = lockedBy(
    JSON.stringify({ ...markOf(process.pid), startedTicks: 1, pid: UNKNOWN.pid }),
  )

  take().release()

  expect([waitedMs(), readdirSync(directory)]).toEqual([0, []])
})

test('an owner elsewhere keeps the lock while it renews it', () => {
  const { take, file } = lockedBy(JSON.stringify(UNKNOWN), (own, ms) => {
    if (ms % 1_000 === 0) writeFileSync(own, JSON.stringify({ ...UNKNOWN, renewals: ms }))
  })

  expect(take).toThrow(`pid ${UNKNOWN.pid} on web-2`)
  expect(existsSync(file)).toBe(true)
})

test.each([
  ['of an owner elsewhere', JSON.stringify(FOREIGNER)],
  ['that a power cut has emptied', ''],
])('a lock %s is taken when nobody has renewed it for the time of the lease', (_, text) => {
  const { take, waitedMs } = lockedBy(text)

  take().release()

  expect(waitedMs()).toBe(LEASE_MS)
})

test('an owner renews its lock, but not one that it has lost', () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const directory = newDirectory()
  const lock = FileLock.take(directory, 'it')
  const file = path.join(directory, readdirSync(directory)[0]!)
  const before = readFileSync(file, 'utf8')

  vi.advanceTimersByTime(LEASE_MS / 2)
  expect(readFileSync(file, 'utf8')).not.toBe(before)
  rmSync(file)
  vi.advanceTimersByTime(LEASE_MS)

  expect([lock.isHeld(), readdirSync(directory)]).toEqual([false, []])
  lock.release()
})

test('a start that has lost its directory leaves the files of the next one alone', () => {
  const directory = newDirectory()
  const first = DataDir.open(directory)
  const lock = readdirSync(directory).find((name) => name.startsWith('.start.lock'))!
  for (const name of [lock, 'running.json']) rmSync(path.join(directory, name))
  const second = DataDir.open(directory)

  first.release()

  expect(clusterOn(directory)).not.toBeNull()
  expect(() => DataDir.open(directory)).toThrow('in use by another start')
  second.release()
})

test('running.json of another container names no cluster here', () => {
  const directory = newDirectory()

  writeRunning(directory, { starter: FOREIGNER, urls: ['http://127.0.0.1:1'], control: null })

  expect(clusterOn(directory)).toBeNull()
})
