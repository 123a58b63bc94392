// Mutual TLS: which certificates name a client, why others do not, and how they lose their rights.

import { Agent, type RequestOptions } from 'node:https'
import { json, text } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { readServerCertificate } from '../../../../node/config/certificates.ts'
import { ClientAuthorities } from '../../../../node/config/client-authorities.ts'
import { directoryOfFile } from '../../../fixture.ts'
import { bundle, type Issued, Pki, presented } from '../../../pki.ts'
import { startSecureNode } from './secure-node.ts'

const DAY_MS = 86_400_000
const CLIENTS = '{"clients":[{"name":"shop","publish":["orders"],"read":["orders"]}]}'
const FOR_SERVERS = ['extendedKeyUsage=serverAuth']

const pki = new Pki(directoryOfFile())
const root = pki.authority('/CN=root')
const issuer = pki.authority('/CN=issuing', { issuer: root })
const sibling = pki.authority('/CN=sibling', { issuer: root })
const ofServers = pki.authority('/CN=servers', { issuer: root, extensions: FOR_SERVERS })
const own = pki.leaf('/CN=n1', { issuer: root })
const shop = pki.leaf('/CN=shop', { issuer })
const ofSibling = pki.leaf('/CN=shop', { issuer: sibling })
const selfSigned = pki.leaf('/CN=shop')
const shortRoot = pki.authority('/CN=root', { renews: root, days: 1 })
const shortIssuer = pki.authority('/CN=issuing', { issuer: root, renews: issuer, days: 1 })

async function start(...trusted: Issued[]) {
  const settingsOf = (all: Issued[]) => ({
    own: readServerCertificate(own.cert, own.key),
    authorities: new ClientAuthorities(bundle(...all)),
  })
  const { node, server, send } = await startSecureNode(settingsOf(trusted), root.cert)
  node.api.access.replace(readClients(CLIENTS))
  const trust = (...all: Issued[]) => server.renew(settingsOf(all))
  /** Resolves with `committed`, or with the status and the reason. */
  const publish = async (client: RequestOptions, id = 'first') => {
    const response = await send('/publish', client, { topic: 'orders', event_id: id })
    const { status, detail } = await json(response)
    return detail === undefined ? status : `${status} ${detail}`
  }
  return { node, send, trust, publish }
}

function keptAlive(...chain: Issued[]): RequestOptions {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  onTestFinished(() => agent.destroy())
  return { agent, ...presented(...chain) }
}

test.each([
  ['the root, and the client sends its intermediate', [root], [shop, issuer]],
  ['the root, and the client sends more in any order', [root], [shop, root, sibling, issuer]],
  ['the root and the intermediate', [root, issuer], [shop]],
  ['the intermediate alone', [issuer], [shop]],
  ['the intermediate alone, and the client sends all', [issuer], [shop, issuer, root]],
  ['the self-signed certificate itself', [selfSigned], [selfSigned]],
])('a certificate names its client if the file has %s', async (_, trusted, chain) => {
  const { publish } = await start(...trusted)

  expect(await publish(presented(...chain))).toBe('committed')
})

test.each(['TLSv1.2', 'TLSv1.3'])(
  'a client that caches sessions reconnects with %s',
  async (maxVersion) => {
    const { publish } = await start(root)
    const client = { agent: new Agent(), maxVersion, ...presented(shop, issuer) }

    expect([await publish(client), await publish(client)]).toEqual(['committed', 'committed'])
  },
)

test.each([
  ['without its intermediate', root, [shop], 'does not send its intermediate'],
  ['of a sibling CA', issuer, [ofSibling, sibling, root], 'its issuer "CN=sibling"'],
  ['that is self-signed', root, [selfSigned], 'self-signed'],
  ['without a common name', issuer, [pki.leaf('/O=shop', { issuer })], 'one common name'],
  ['without a subject', issuer, [pki.leaf('/', { issuer })], 'one common name'],
  ['with two common names', issuer, [pki.leaf('/CN=shop/CN=a', { issuer })], 'one common name'],
  ['of an unknown client', issuer, [pki.leaf('/CN=till', { issuer })], 'no such client'],
  [
    'for servers',
    issuer,
    [pki.leaf('/CN=shop', { issuer, extensions: FOR_SERVERS })],
    'clientAuth',
  ],
  ['of a CA for servers', ofServers, [pki.leaf('/CN=shop', { issuer: ofServers })], 'is refused'],
])('a certificate %s gets 401 with the reason, as does the log', async (_, ca, chain, reason) => {
  const { node, publish } = await start(ca)

  expect(await publish(presented(...chain))).toMatch(new RegExp(`^401 .*${reason}`))
  expect(node.warnings.join().replaceAll('\\', '')).toContain(reason)
})

test('a client without a certificate is asked for a token', async () => {
  const { publish } = await start(root)

  expect(await publish({})).toBe('401 this needs a valid token of a client')
})

describe('an open connection', () => {
  test('loses its rights and its stream when its CA is removed, and others keep theirs', async () => {
    const { send, trust, publish } = await start(root)
    const leaked = keptAlive(shop, issuer)
    const other = keptAlive(ofSibling, sibling)
    for (const client of [leaked, leaked, other]) expect(await publish(client)).toBe('committed')
    const stream = await send('/subscribe?topic=orders', presented(shop, issuer))

    trust(sibling)

    expect(await publish(leaked)).toMatch(/^401 .*no longer in TLS_CLIENT_CA_FILE/)
    expect(await publish(other, 'secret')).toBe('committed')
    expect(await text(stream)).not.toContain('secret')
  })

  test('loses its rights to a new CA of the same name', async () => {
    const { trust, publish } = await start(issuer)
    const client = keptAlive(shop, issuer)
    await publish(client)

    trust(pki.authority('/CN=issuing', { issuer: root }))

    expect(await publish(client)).toMatch(/^401 .*no longer/)
    expect(await publish(client)).toMatch(/^401 .*its issuer/)
  })

  test.each([
    ['its certificate', [root], [pki.leaf('/CN=shop', { issuer, days: 1 }), issuer]],
    ['the intermediate that it has sent', [root], [shop, shortIssuer]],
    ['the intermediate in the file', [shortIssuer], [shop]],
    ['the root', [shortRoot, issuer], [shop]],
  ])('loses its rights when %s expires', async (_, trusted, chain) => {
    const { node, publish } = await start(...trusted)
    const client = keptAlive(...chain)
    expect(await publish(client)).toBe('committed')

    node.clock.wallShiftMs += 2 * DAY_MS

    expect(await publish(client)).toMatch(/^401 .*expired at/)
  })

  test('keeps its rights if its CA is renewed in time', async () => {
    const { node, trust, publish } = await start(shortIssuer)
    const client = keptAlive(shop, shortIssuer)
    await publish(client)

    trust(shortIssuer, issuer)
    node.clock.wallShiftMs += 2 * DAY_MS

    expect(await publish(client)).toBe('committed')
  })

  test('does not keep a client out after its CA is added', async () => {
    const { trust, publish } = await start(sibling)
    const client = keptAlive(shop)
    expect(await publish(client)).toMatch(/^401/)

    trust(sibling, issuer)

    expect(await publish(client)).toBe('committed')
  })
})
