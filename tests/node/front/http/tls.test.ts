// The client port over https, with a chain of root, intermediate and leaf.

import type { TLSSocket } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { HttpTransport } from '../../../../client/sdk/platform/node.ts'
import { failureText, wasNeverSent } from '../../../../client/sdk/platform/transport.ts'
import { Sekali } from '../../../../client/sekali.ts'
import { readServerCertificate } from '../../../../node/config/certificates.ts'
import { directoryOfFile } from '../../../fixture.ts'
import { bundle, type Issued, Pki } from '../../../pki.ts'
import { startSecureNode } from './secure-node.ts'

const pki = new Pki(directoryOfFile())
const root = pki.authority('/CN=root')
const issuer = pki.authority('/CN=issuing', { issuer: root })
const own = pki.leaf('/CN=n1', { issuer })
const forClients = pki.leaf('/CN=n1', { issuer, extensions: ['extendedKeyUsage=clientAuth'] })

const serving = (...chain: Issued[]) => ({
  own: readServerCertificate(bundle(...chain), chain[0].key),
  authorities: null,
})

test('the SDK publishes over https, and refuses a node whose certificate it cannot verify', async () => {
  const { url } = await startSecureNode(serving(own, issuer), root.cert)
  const clientOf = (options) => {
    const sekali = new Sekali({ nodes: url, ...options })
    onTestFinished(() => sekali.close())
    return sekali
  }

  const event = { topic: 'a', event_id: '1' }
  const trusting = clientOf({ ca: root.cert })
  const doubting = clientOf({ deadlineMs: 500 })
  expect(await trusting.publish(event)).toMatchObject({ outcome: 'accepted' })
  await expect(doubting.publish(event)).rejects.toMatchObject({ code: 'unreachable' })
})

test.each([
  ['the client trusts only the intermediate', [own, issuer], issuer, 'trust the root CA'],
  ['the node sends no intermediate', [own], root, 'send its intermediate CAs'],
  ['the certificate is not for servers', [forClients, issuer], root, 'certificate purpose'],
])('if %s, the SDK says so, and knows that it has sent nothing', async (_, chain, ca, reason) => {
  const { url } = await startSecureNode(serving(...chain), root.cert)
  const transport = new HttpTransport({ ca: ca.cert })
  onTestFinished(() => transport.close())
  const { signal } = new AbortController()

  const error = await transport
    .request(url, { method: 'GET', path: '/livez', body: null, signal })
    .catch((thrown) => thrown)

  expect(failureText(error)).toContain(reason)
  expect(wasNeverSent(error)).toBe(true)
})

test('a renewed certificate is shown to the next connection', async () => {
  const { server, send } = await startSecureNode(serving(own, issuer), root.cert)
  const shown = async () => {
    const { socket } = (await send('/livez')).resume()
    return (socket as TLSSocket).getPeerCertificate().subject.CN
  }

  expect(await shown()).toBe('n1')
  server.renew(serving(pki.leaf('/CN=n1-renewed', { issuer }), issuer))

  expect(await shown()).toBe('n1-renewed')
})
