// Only a real socket can hold a request and its FIN while the process is frozen.

import { once } from 'node:events'
import { connect } from 'node:net'
import { expect } from 'vitest'
import { test } from '../fixture.ts'

async function pauseAndLeave(url) {
  const { host, hostname, port } = new URL(url)
  const body = JSON.stringify({ topic: 'jobs', paused: true })
  const headers = `host: ${host}\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`
  const socket = connect(Number(port), hostname)
  socket.end(`PUT /queue/groups HTTP/1.1\r\n${headers}\r\n\r\n${body}`)
  await once(socket, 'finish')
  return socket.resume()
}

test('a pause that was left with a frozen node undoes no later resume', async ({ newCluster }) => {
  const cluster = await newCluster()
  const setUp = async (id, settings) => {
    const response = await fetch(`${cluster.url(id)}/queue/groups`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 'jobs', ...settings }),
    })
    return response.json()
  }
  const leader = await cluster.waitForAll()
  const frozen = cluster.running.find((id) => id !== leader)
  // A pause needs the newest log format.
  await expect.poll(() => setUp(frozen, { paused: true })).toMatchObject({ paused: true })

  cluster.signal(frozen, 'SIGSTOP')
  const isRead = once(await pauseAndLeave(cluster.url(frozen)), 'close')
  expect(await setUp(leader, { paused: false })).toMatchObject({ paused: false })
  cluster.signal(frozen, 'SIGCONT')
  await isRead

  // This request takes the same steps, so it would be committed after the pause.
  expect(await setUp(frozen, {})).toMatchObject({ paused: false })
})
