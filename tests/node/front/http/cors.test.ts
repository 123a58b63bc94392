// Pages of other origins: nothing is said to them by default; named ones may read, and only read.

import { hash } from 'node:crypto'
import { type IncomingMessage, request } from 'node:http'
import { describe, expect, onTestFinished, test } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { corsHeaders } from '../../../../node/front/http/foreign-pages.ts'
import { createApiServer } from '../../../../node/front/http/server.ts'
import { startNode } from '../../harness.ts'

const PAGE = 'https://shop.example'
const ALLOW = 'access-control-allow-origin'

const asked = (
  corsOrigins: string[],
  method: string,
  headers: Record<string, string>,
  knowsClients = false,
) => corsHeaders({ corsOrigins, access: { knowsClients } }, { method, headers })

describe('who may', () => {
  test('nobody, by default', () => {
    expect(asked([], 'GET', { origin: PAGE })).toEqual({})
  })

  test('an origin that is named, for itself; caches keep its answers apart', () => {
    const headers = asked(['https://other.example', PAGE], 'GET', { origin: PAGE })

    expect(headers).toMatchObject({ [ALLOW]: PAGE, vary: 'Origin' })
    // The last two are only in the answers of some routes.
    for (const name of ['sekali-position', 'sekali-outcome', 'sekali-next']) {
      expect(headers['access-control-expose-headers']).toContain(name)
    }
  })

  test.each([
    'https://shop.example.org',
    'http://shop.example',
    'null',
    'https://shop.example:444',
  ])('not %s, which looks like it', (origin) => {
    expect(asked([PAGE], 'GET', { origin })).toEqual({ vary: 'Origin' })
  })

  test('everybody, where that was asked for', () => {
    expect(asked(['*'], 'HEAD', { origin: PAGE })[ALLOW]).toBe('*')
  })
})

describe('what', () => {
  test('not publishing', () => {
    expect(asked(['*'], 'POST', { origin: PAGE })).toEqual({})
  })

  test('a preflight allows reading only, and the header of an EventSource that comes back', () => {
    const preflight = { origin: PAGE, 'access-control-request-method': 'POST' }
    const headers = asked([PAGE], 'OPTIONS', preflight)

    expect(headers['access-control-allow-methods']).toBe('GET, HEAD')
    expect(headers['access-control-allow-headers']).toContain('last-event-id')
    expect(asked([PAGE], 'OPTIONS', { origin: PAGE })).toEqual({ vary: 'Origin' })
  })
})

describe('writing, where clients have tokens', () => {
  test('a preflight allows it, and the header for the token', () => {
    const preflight = { origin: PAGE, 'access-control-request-method': 'POST' }
    const headers = asked([PAGE], 'OPTIONS', preflight, true)

    expect(headers['access-control-allow-methods']).toContain('POST')
    expect(headers['access-control-allow-headers']).toContain('authorization')
    expect(asked([PAGE], 'POST', { origin: PAGE }, true)[ALLOW]).toBe(PAGE)
  })

  test.each([
    ['a token that the page sends', 200, PAGE, 'Bearer t'],
    ['a password that the browser remembers', 403, PAGE, `Basic ${btoa('billing:t')}`],
    ['no token', 403, PAGE, undefined],
    ['a page that is not named', 403, 'https://evil.example', 'Bearer t'],
  ])('%s: %i', async (_, status, origin, authorization) => {
    const node = await startNode({ corsOrigins: [PAGE] })
    const sha256 = hash('sha256', 't')
    const client = { name: 'billing', tokens: [{ sha256 }], publish: ['a'] }
    node.api.access.replace(readClients(JSON.stringify({ clients: [client] })))

    const reply = await node.request('/publish', {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        'sec-fetch-site': 'cross-site',
        origin,
        ...(authorization !== undefined && { authorization }),
      },
      body: '{"topic":"a","event_id":"1"}',
    })

    expect(reply.status).toBe(status)
  })

  test('without CLIENTS_FILE a token changes nothing', async () => {
    const node = await startNode({ corsOrigins: ['*'] })
    const headers = { 'content-type': 'application/json', authorization: 'Bearer t', origin: PAGE }

    const reply = await node.request('/publish', {
      method: 'POST',
      headers: { ...headers, 'sec-fetch-site': 'cross-site' },
      body: '{"topic":"a","event_id":"1"}',
    })

    expect(reply.body).toMatchObject({ code: 'foreign_origin' })
  })
})

test.each([
  ['GET', '/stats', 200],
  ['GET', '/subscribe', 200],
  ['GET', '/events?limit=0', 400],
  ['OPTIONS', '/subscribe', 204],
])('%s %s says so in every answer', async (method, path, status) => {
  const node = await startNode({ corsOrigins: [PAGE] })
  const server = createApiServer(node.api, node.app, 10)
  const port = await server.listen('127.0.0.1', 0)
  onTestFinished(() => server.close(0))

  const answer = await new Promise<IncomingMessage>((resolve) => {
    const headers = { origin: PAGE, 'access-control-request-method': 'GET' }
    const outgoing = request({ host: '127.0.0.1', port, path, method, headers }, resolve)
    onTestFinished(() => void outgoing.destroy())
    outgoing.end()
  })

  expect(answer.statusCode).toBe(status)
  expect(answer.headers).toMatchObject({ [ALLOW]: PAGE, 'sekali-node': 'n1' })
})
