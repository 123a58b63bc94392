// Everything that is no route: paths, methods, and what every answer carries all the same.

import { describe, expect, test } from 'vitest'
import { HEADERS } from '../../../../client/contract/api/headers.ts'
import { startNode } from '../../harness.ts'

describe('paths', () => {
  test.each([
    '/admin',
    '/assets',
    '/assets/',
    '/assets/tsconfig.json',
    '/assets/index.html',
    '/assets/explore.html',
    '/assets/../http/app.ts',
    '/assets/%2e%2e/http/app.ts',
    '/assets/..%2fcommon%2fdom.mjs',
    '/assets/missing.mjs',
    '/client/contract/log-line.ts',
    '/index.html',
    '//events',
    '/events/',
    '/events//',
    '/events/a/',
    '/events/a/b/c',
    '/EVENTS',
    '/%65vents',
    '/publish/',
    '/__proto__',
    '/constructor',
  ])('nothing is at %s', async (path) => {
    const node = await startNode()

    const reply = await node.request(path)

    expect(reply.status).toBe(404)
    expect(reply.body).toMatchObject({ code: 'not_found', retryable: false })
  })
})

describe('methods', () => {
  test.each([
    ['POST', '/events', 'GET, HEAD, OPTIONS'],
    ['PUT', '/publish', 'POST, OPTIONS'],
    ['GET', '/publish', 'POST, OPTIONS'],
    ['HEAD', '/publish', 'POST, OPTIONS'],
    ['DELETE', '/events/a/b', 'GET, HEAD, OPTIONS'],
    ['PATCH', '/stats', 'GET, HEAD, OPTIONS'],
    ['QUERY', '/events', 'GET, HEAD, OPTIONS'],
  ])('%s %s', async (method, path, allow) => {
    const node = await startNode()

    const reply = await node.request(path, { method })

    expect(reply.status).toBe(405)
    expect(reply.headers.get('allow')).toBe(allow)
  })

  test('OPTIONS tells what a path takes', async () => {
    const node = await startNode()

    const reply = await node.request('/publish', { method: 'OPTIONS' })

    expect(reply.status).toBe(204)
    expect(reply.headers.get('allow')).toBe('POST, OPTIONS')
    expect((await node.request('/nowhere', { method: 'OPTIONS' })).status).toBe(404)
  })

  test('HEAD is GET without the body', async () => {
    const node = await startNode()

    const reply = await node.request('/stats', { method: 'HEAD' })

    expect(reply.status).toBe(200)
    expect(reply.text).toBe('')
    expect(reply.headers.get('sekali-node')).toBe('n1')
  })
})

test.each([
  ['/stats', 200],
  ['/nowhere', 404],
  ['/publish', 405],
  ['/events?limit=0', 400],
  ['/events/a/b', 404],
])('the answer to GET %s carries the headers of every answer', async (path, status) => {
  const node = await startNode()

  const reply = await node.request(path)

  expect(reply.status).toBe(status)
  const {
    outcome: _,
    identity: _onlyFromLogFormat10,
    history: _onlyAfterARestore,
    shard: _onlyInAShard,
    ...everywhere
  } = HEADERS
  for (const name of Object.values(everywhere)) expect(reply.headers.has(name)).toBe(true)
})

test('whoever wants HTML gets JSON', async () => {
  const node = await startNode()

  const reply = await node.request('/stats', { headers: { accept: 'text/html' } })

  expect(reply.headers.get('content-type')).toBe('application/json')
})

test('an error names the whole path, as a URI reference', async () => {
  const node = await startNode()
  const path = `/events/${'a%20'.repeat(60)}/1`

  expect((await node.request(path)).body).toMatchObject({ instance: path })
  const asNodeReadsIt = Buffer.from('/ü"').toString('latin1')
  expect((await node.request(asNodeReadsIt)).body).toMatchObject({ instance: '/%C3%BC%22' })
})

test.each([
  [{ 'content-type': 'text/html' }, null],
  [{ 'content-type': 'application/json', 'content-encoding': 'br' }, 'gzip, deflate, zstd'],
])('only who compressed the body is told which coding to use: %o', async (headers, coding) => {
  const node = await startNode()

  const reply = await node.request('/publish', { method: 'POST', headers, body: '{}' })

  expect([reply.status, reply.headers.get('accept-encoding')]).toEqual([415, coding])
})
