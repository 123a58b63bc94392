// What a browser sends for a page of another site is refused; everybody else notices nothing.

import { expect, test } from 'vitest'
import { startNode } from '../../harness.ts'

const BODY = JSON.stringify({ topic: 'a', event_id: '1' })

async function publish(headers: Record<string, string>, allowedHosts: readonly string[] = []) {
  const node = await startNode({ allowedHosts })
  const reply = await node.request('/publish', {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: BODY,
  })
  return { reply, stored: node.backend.events.stats().unique }
}

test.each([
  ['a page of another site', { 'sec-fetch-site': 'cross-site', origin: 'https://evil.example' }],
  ['a page of this machine, at another port', { 'sec-fetch-site': 'same-site' }],
  ['a page of another site, over plain http', { origin: 'http://evil.example' }],
  ['another port, over plain http', { origin: 'http://10.0.0.1:3000', host: '10.0.0.1:8001' }],
  ['a page without an address', { origin: 'null', host: '10.0.0.1:8001' }],
  ['a browser extension', { origin: 'moz-extension://7f' }],
])('%s stores nothing', async (_, headers) => {
  const { reply, stored } = await publish(headers)

  expect(reply.body).toMatchObject({ status: 403, code: 'foreign_origin', retryable: false })
  expect(stored).toBe(0)
})

test('behind a proxy that replaces Host, the refusal names the remedy', async () => {
  const { reply } = await publish({
    origin: 'http://jobs.test',
    host: '10.0.0.1:8001',
    'x-forwarded-host': 'jobs.test',
  })

  expect(reply.status).toBe(403)
  expect(reply.body.detail).toMatch(/Host header.*proxy_set_header Host \$http_host/)
})

test.each([
  ['curl', {}],
  ['the page of this node', { 'sec-fetch-site': 'same-origin', origin: 'http://localhost:8001' }],
  [
    'the same behind a proxy that changes Host',
    { 'sec-fetch-site': 'same-origin', origin: 'https://events.example.com', host: 'n1:8001' },
  ],
  ['the same over plain http', { origin: 'http://10.0.0.1:8001', host: '10.0.0.1:8001' }],
  ['the same at the usual port', { origin: 'http://n1', host: 'n1:80' }],
  ['an address that a person has typed', { 'sec-fetch-site': 'none' }],
  ['a web hook of CloudEvents', { origin: 'events.example.com' }],
])('%s publishes', async (_, headers) => {
  const { reply, stored } = await publish(headers)

  expect(reply.status).toBe(200)
  expect(stored).toBe(1)
})

test.each([
  'localhost',
  'localhost:8001',
  'LOCALHOST.',
  'sekali.localhost',
  'n1:8001',
  '127.0.0.1:8001',
  '[::1]:8001',
  'events.example.com:443',
])('the host %s is ours', async (host) => {
  const node = await startNode({ allowedHosts: ['events.example.com'] })

  expect((await node.request('/events', { headers: { host } })).status).toBe(200)
})

test.each([
  'evil.example',
  'evil.example:8001',
  '127.0.0.1.evil.example',
  '1.2.3.4.5',
  'localhost.evil.example',
  'xevents.example.com',
])('the host %s could belong to any site', async (host) => {
  const node = await startNode({ allowedHosts: ['events.example.com'] })

  for (const path of ['/events', '/subscribe', '/stats', '/', '/nowhere']) {
    const reply = await node.request(path, { headers: { host } })
    expect(reply.body).toMatchObject({ status: 421, code: 'wrong_host' })
    expect(reply.body.detail).toContain('ALLOWED_HOSTS')
  }
})

test('ALLOWED_HOSTS=* allows every host', async () => {
  const { reply } = await publish({ host: 'any.example' }, ['*'])

  expect(reply.status).toBe(200)
})
