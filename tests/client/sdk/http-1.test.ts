// A server that offers HTTP/2 still gets HTTP/1.1, in which a timeout closes a dead connection.

import { once } from 'node:events'
import { createSecureServer } from 'node:http2'
import { Agent, getGlobalDispatcher, setGlobalDispatcher } from 'undici'
import { expect, onTestFinished, test } from 'vitest'
import { HttpTransport } from '../../../client/sdk/platform/node.ts'
import { Endpoint } from '../../../client/sdk/push/endpoint.ts'
import { directoryOfFile } from '../../fixture.ts'
import { Pki } from '../../pki.ts'

const pki = new Pki(directoryOfFile())
const root = pki.authority('/CN=root')
const { cert, key } = pki.leaf('/CN=proxy', { issuer: root })
const { signal } = new AbortController()
const clock = { after: () => () => {} }

/** It responds with the version of the request. */
async function startServer() {
  const server = createSecureServer({ cert, key, allowHTTP1: true }, (request, response) =>
    response.end(request.httpVersion),
  )
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `https://127.0.0.1:${server.address().port}`
}

function newAgent() {
  const agent = new Agent({ connect: { ca: root.cert } })
  onTestFinished(() => agent.destroy())
  return agent
}

test.each([
  ['its own connections', () => ({ ca: root.cert })],
  ['the dispatcher of a program', () => ({ dispatcher: newAgent() })],
])('a client uses HTTP/1.1 over %s', async (_, options) => {
  const transport = new HttpTransport(options())
  onTestFinished(() => transport.close())

  const { text } = await transport.request(await startServer(), {
    method: 'GET',
    path: '/',
    signal,
  })

  expect(text).toBe('1.1')
})

test('a pusher uses HTTP/1.1, with the certificates that the program has set for fetch()', async () => {
  const url = await startServer()
  const before = getGlobalDispatcher()
  const agent = newAgent()
  setGlobalDispatcher({ dispatch: (options, handler) => agent.dispatch(options, handler) })
  onTestFinished(() => setGlobalDispatcher(before))
  const endpoint = new Endpoint({ url, secret: `whsec_${btoa('s'.repeat(32))}` })

  const { text } = await endpoint.post({ id: '1', body: '{}', wallMs: 0 }, signal, clock)

  expect(text).toBe('1.1')
  expect(await (await fetch(url)).text()).toBe('2.0')
})
