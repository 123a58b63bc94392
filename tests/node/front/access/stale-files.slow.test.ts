// Three real nodes, each with its own clients and hooks files, of which one misses a change.

import { execFile } from 'node:child_process'
import { renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, vi } from 'vitest'
import { test } from '../../../fixture.ts'
import { clientOf } from './gossiping.ts'

const COMMAND = path.join(import.meta.dirname, '../../../../cluster/sekali.mjs')
const MINUTE = { timeout: 60_000 }
const ADMIN = clientOf('admin', { read: ['**'], may: ['observe'] })
const LEAKED = clientOf('leaked')

function write(file: string, content: object): string {
  writeFileSync(`${file}.new`, JSON.stringify(content), { mode: 0o600 })
  renameSync(`${file}.new`, file)
  return file
}

function asAdmin(): void {
  vi.stubEnv('SEKALI_TOKEN', 'admin')
  onTestFinished(() => void vi.unstubAllEnvs())
}

const get = (url: string, token: string | null) =>
  fetch(url, { headers: token === null ? {} : { authorization: `Bearer ${token}` } })

async function statusOf(url: string, token: string | null): Promise<number> {
  const response = await get(`${url}/events?consistency=local`, token)
  await response.text()
  return response.status
}

const sekali = (...words: string[]) =>
  promisify(execFile)(process.execPath, [COMMAND, ...words]).then(
    ({ stdout }) => ({ code: 0, stdout }),
    ({ code, stdout, stderr }) => ({ code, stdout: stdout + stderr }),
  )

test('a removed token ends at the node that has missed the file, and `compare` names that node', async ({
  newCluster,
  directory,
}) => {
  asAdmin()
  const clientsAt = (id: string, ...clients: object[]) =>
    write(path.join(directory, `${id}-clients.json`), { clients })
  const hooksAt = (id: string, secret: string) =>
    write(path.join(directory, `${id}-hooks.json`), {
      hooks: [{ name: 'code', kind: 'github', secrets: [secret] }],
    })
  const envOf = (id: string) => ({
    CLIENTS_FILE: clientsAt(id, ADMIN, LEAKED),
    HOOKS_FILE: hooksAt(id, 'old'),
  })
  const cluster = await newCluster({ envOf })
  const stale = cluster.url('n3')
  const compare = () => sekali('compare', '--nodes', cluster.urls.join())
  const stream = await get(`${stale}/subscribe`, 'leaked')
  expect([stream.status, (await compare()).code]).toEqual([200, 0])

  for (const id of ['n1', 'n2']) {
    hooksAt(id, 'new')
    clientsAt(id, ADMIN)
  }

  await expect.poll(() => statusOf(stale, 'leaked'), MINUTE).toBe(401)
  await stream.text()
  expect(await statusOf(stale, 'admin')).toBe(200)
  await expect
    .poll(async () => (await get(`${stale}/metrics`, 'admin')).text(), MINUTE)
    .toContain('sekali_settings_file_differs{variable="HOOKS_FILE"} 1')
  const { code, stdout } = await compare()
  expect([code, stdout.match(/^DIFFERENT.*/gm)]).toEqual([
    1,
    [
      'DIFFERENT: the CLIENTS_FILE of n3 is not that of most voters',
      'DIFFERENT: the HOOKS_FILE of n3 is not that of most voters',
    ],
  ])

  await cluster.restart('n3')
  const firstStatus = vi.waitFor(() => statusOf(stale, 'leaked'), { ...MINUTE, interval: 5 })
  expect(await firstStatus).toBeOneOf([401, 503])
  await cluster.waitForAll()
  await expect.poll(() => statusOf(stale, 'leaked'), MINUTE).toBe(401)
  expect(await statusOf(stale, 'admin')).toBe(200)

  clientsAt('n3', ADMIN)
  hooksAt('n3', 'new')
  await expect.poll(async () => (await compare()).code, MINUTE).toBe(0)
})

test('a node without a clients file serves the thousand clients of the others, and nobody else', async ({
  newCluster,
  directory,
}) => {
  asAdmin()
  const many = Array.from({ length: 998 }, (_, n) => clientOf(`c${n}`))
  const clients = [ADMIN, clientOf('saver', { may: ['backup'] }), ...many]
  const CLIENTS_FILE = write(path.join(directory, 'clients.json'), { clients })

  const cluster = await newCluster({ envOf: (id) => (id === 'n3' ? {} : { CLIENTS_FILE }) })

  const open = cluster.url('n3')
  await expect.poll(() => statusOf(open, null), MINUTE).toBe(401)
  expect([await statusOf(open, 'c997'), await statusOf(open, 'saver')]).toEqual([200, 403])
  vi.stubEnv('SEKALI_TOKEN', 'saver')
  const folder = path.join(directory, 'backup')
  for (const [url, ...options] of [[open], [cluster.url('n1'), '--local', '--check']]) {
    const saved = await sekali('backup', `${folder}${options.length}`, '--nodes', url, ...options)
    expect(saved).toMatchObject({ code: 0 })
  }
})
