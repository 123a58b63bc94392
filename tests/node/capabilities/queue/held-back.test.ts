// A worker that waits must not get its message late (raft/README.md, "Who gets an entry at once").

import { expect, test } from 'vitest'
import { startNode, turnsUntil } from '../../harness.ts'

test('while a worker waits, the node asks its leader to hold nothing back', async () => {
  const node = await startNode()
  const send = (path: string, method: string, body: object) =>
    node.request(path, {
      method,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 'jobs', ...body }),
    })
  await send('/queue/groups', 'PUT', {})

  const consumed = send('/queue/consume', 'POST', { wait_sec: 10 })
  await turnsUntil(() => node.backend.clientsWait && node.backend.waiting === 0)
  await node.publish([{ topic: 'jobs', event_id: 'a' }])

  expect((await consumed).body.messages).toHaveLength(1)
  expect(node.backend.clientsWait).toBe(false)
})
