// `npm run client` writes a file that a node accepts.

import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { readClients } from '../../../client/contract/files/clients-file.ts'
import { FileLock } from '../../../cluster/commands/common/file-lock.ts'

const COMMAND = join(import.meta.dirname, '../../../cluster/commands/client.ts')

test('a client is added, gets another token, and is removed', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'sekali-client-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const file = join(directory, 'clients.json')
  const run = async (...words: string[]) => {
    const env = { ...process.env, CLIENTS_FILE: file }
    return promisify(execFile)(process.execPath, [COMMAND, ...words], { env })
  }
  const clients = async () => readClients(await readFile(file, 'utf8'))

  const rights = ['--publish', 'billing.**, stock', '--sources', '/billing', '--may', 'observe']
  rights.push('--forget', 'billing.drafts.**')
  const first = await run('add', 'billing', ...rights, '--events-per-second', '50')
  const [added] = await clients()
  expect(added).toMatchObject({
    name: 'billing',
    tokens: [{ sha256: hash('sha256', first.stdout.trim()) }],
    publish: ['billing.**', 'stock'],
    forget: ['billing.drafts.**'],
    sources: ['/billing'],
    may: ['observe'],
    limits: { events_per_second: 50 },
  })

  expect(first.stderr).toContain(`Created the new file ${file}`)

  const kept = join(directory, 'billing.token')
  await writeFile(kept, first.stdout)
  const second = await run('rotate', 'billing', '--days', '1')
  expect(second.stderr).toContain(`Changed ${file}`)
  expect(await readFile(kept, 'utf8')).toBe(second.stdout)
  await rm(kept)
  const [rotated] = await clients()
  expect(rotated!.tokens).toEqual([
    { ...added!.tokens[0], until: expect.any(String) },
    { sha256: hash('sha256', second.stdout.trim()) },
  ])
  expect((await run('list')).stdout).toMatch(/^billing {2}tokens: until .*, no end {2}publish/)

  await expect(run('add', 'billing')).rejects.toThrow('billing stands there twice')
  await expect(run('add', 'other', '--read', 'a..b')).rejects.toThrow('has an empty level')
  await expect(run('rotate', 'other')).rejects.toThrow('there is no client other')
  expect(await clients()).toEqual([rotated])
  await run('remove', 'billing')
  expect(await clients()).toEqual([])
})

test('`change` replaces the rights that it names, and keeps the tokens and all others', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'sekali-client-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const file = join(directory, 'clients.json')
  const run = (...words: string[]) =>
    promisify(execFile)(process.execPath, [COMMAND, ...words, '--file', file])
  const tokens = [{ sha256: hash('sha256', 't'), until: '2099-01-01T00:00:00Z' }]
  const kept = { name: 'shop', tokens, publish: ['orders'] }
  const before = {
    ...kept,
    read: ['**'],
    lock: ['a'],
    limits: { streams: 2, events_per_second: 5 },
  }
  await writeFile(file, JSON.stringify({ clients: [before, { name: 'other', lock: ['a'] }] }))

  const rights = ['--read', 'orders,stock', '--lock', '', '--may', 'backup', '--streams', '']
  const { stdout } = await run('change', 'shop', ...rights)
  await expect(run('change', 'shop')).rejects.toThrow('name a right or a limit')
  await expect(run('change', 'shop', '--may', 'all')).rejects.toThrow('must be one of')
  await expect(run('change', 'shop', '--streams', 'x')).rejects.toThrow('must be a whole number')
  await expect(run('change', 'shop', '--days', '1')).rejects.toThrow('is for add and rotate')
  await expect(run('change', 'nobody', '--read', 'a')).rejects.toThrow('there is no client nobody')
  await expect(run('rotate', 'shop', '--read', 'a')).rejects.toThrow('is for add and change')

  expect(stdout).toContain('read ["orders","stock"]')
  expect(JSON.parse(await readFile(file, 'utf8')).clients).toEqual([
    { ...kept, read: ['orders', 'stock'], may: ['backup'], limits: { events_per_second: 5 } },
    { name: 'other', lock: ['a'] },
  ])
})

test('commands that run at once keep the changes of each other, and the mode of the file', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'sekali-client-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const file = join(directory, 'clients.json')
  await writeFile(file, '{"clients":[{"name":"leaves"}]}', { mode: 0o640 })
  const lock = FileLock.take(directory, 'clients.json')
  const commands = [
    ['add', 'a'],
    ['add', 'b'],
    ['remove', 'leaves'],
  ].map((words) => promisify(execFile)(process.execPath, [COMMAND, ...words, '--file', file]))
  // Without the lock, this one would be lost, or one of theirs.
  await promisify(execFile)(process.execPath, [COMMAND, 'list', '--file', file])
  await writeFile(file, '{"clients":[{"name":"leaves"},{"name":"c"}]}')
  lock.release()
  await Promise.all(commands)

  const names = readClients(await readFile(file, 'utf8')).map(({ name }) => name)
  expect(names.sort()).toEqual(['a', 'b', 'c'])
  expect((await stat(file)).mode & 0o777).toBe(0o640)
  expect(await readdir(directory)).toEqual(['clients.json'])
})
