// Who gets a backup, and from which position on. tests/cluster/commands/backup reads real ones.

import { expect, test, vi } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { hashToken } from '../../../../node/front/access/access.ts'
import { StoreDamagedError } from '../../../../node/leveldb/store-errors.ts'
import { startNode } from '../../harness.ts'

test('a backup needs the right `backup`, or those to operate and to read everything', async () => {
  const node = await startNode()
  const tokens = (name: string) => [{ sha256: hashToken(name) }]
  const clients = [
    { name: 'backup', may: ['backup'] },
    { name: 'both', may: ['operate'], read: ['**'] },
    { name: 'some', may: ['operate'], read: ['orders.**'] },
    { name: 'reader', read: ['**'] },
  ].map((client) => ({ ...client, tokens: tokens(client.name) }))
  node.api.access.replace(readClients(JSON.stringify({ clients })))

  const statuses: number[] = []
  for (const { name } of clients) {
    const headers = { authorization: `Bearer ${name}` }
    statuses.push((await node.request('/backup', { method: 'HEAD', headers })).status)
  }

  expect(statuses).toEqual([200, 200, 403, 403])
})

test('a backup begins only where an earlier one can have ended', async () => {
  const node = await startNode()
  await node.publish([
    { topic: 'a', event_id: '1' },
    { topic: 'a', event_id: '2' },
  ])
  await node.publish({ topic: 'a', event_id: '3' })

  const statuses = []
  for (const after of [0, 1, 2, 3, 4])
    statuses.push((await node.request(`/backup?after=${after}`, { method: 'HEAD' })).status)

  // The first two events were stored together.
  expect(statuses).toEqual([200, 400, 200, 200, 400])
})

test('a node sends four backups at once, and another when one has ended', async () => {
  const node = await startNode()
  const clients = Array.from({ length: 4 }, () => new AbortController())
  // With a signal, the connection stays open until it is aborted.
  for (const { signal } of clients) await node.request('/backup', { signal })

  expect((await node.request('/backup')).body.limit.name).toBe('backupsMax')
  clients[0].abort()
  expect((await node.request('/backup')).status).toBe(200)
})

test('a backup that meets damage at its first event gets 503', async () => {
  const node = await startNode()
  await node.publish({ topic: 'a', event_id: '1' })
  vi.spyOn(node.machine, 'readChunk').mockRejectedValue(new StoreDamagedError('a wrong checksum'))

  const { status, body } = await node.request('/backup')

  expect([status, body.code]).toEqual([503, 'rebuilding'])
  expect(body.detail).toContain('a wrong checksum')
})
