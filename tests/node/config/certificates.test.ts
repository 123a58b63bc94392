// Which TLS files a node takes at its start and as a renewal, and what it says of the others.

import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import {
  expiryOf,
  flawsOf,
  readServerCertificate,
  refuseWorse,
} from '../../../node/config/certificates.ts'
import { ClientAuthorities } from '../../../node/config/client-authorities.ts'
import { readConfig } from '../../../node/config/config.ts'
import { directoryOfFile } from '../../fixture.ts'
import { bundle, type Issued, Pki } from '../../pki.ts'

const pki = new Pki(directoryOfFile())
const root = pki.authority('/CN=root', { days: 900 })
const issuer = pki.authority('/CN=issuing', { issuer: root, days: 800 })
const shortIssuer = pki.authority('/CN=issuing', { issuer: root, renews: issuer, days: 1 })
const own = pki.leaf('/CN=n1', { issuer })
const short = pki.leaf('/CN=n1', { issuer, days: 1 })
const forClients = pki.leaf('/CN=n1', { issuer, extensions: ['extendedKeyUsage=clientAuth'] })

const endOf = ({ cert }: Issued) => Date.parse(new X509Certificate(cert).validTo)
const LATER_MS = endOf(short) + 1
const chainOf = (...all: Issued[]) => readServerCertificate(bundle(...all), all[0].key)
const half = (text: string) => text.slice(0, text.length / 2)
const keyOfAnotherType = generateKeyPairSync('ed25519').privateKey.export({
  type: 'pkcs8',
  format: 'pem',
})

function startWith(changed: Readonly<Record<string, string>>) {
  const texts = { cert: own.cert, key: own.key, ca: root.cert, ...changed }
  const node = { NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:9001' }
  const files = { TLS_CERT_FILE: 'cert', TLS_KEY_FILE: 'key', TLS_CLIENT_CA_FILE: 'ca' }
  return readConfig({ ...node, ...files }, (name) => ({ text: texts[name], mode: 0 }))
}

test.each([
  ['an empty certificate', { cert: '' }, 'TLS_CERT_FILE has no certificate'],
  ['half a certificate', { cert: half(own.cert) }, 'TLS_CERT_FILE ends in'],
  ['half a chain', { cert: own.cert + half(issuer.cert) }, 'TLS_CERT_FILE ends in'],
  ['a chain in reverse', { cert: bundle(issuer, own) }, 'the first certificate'],
  ['an empty key', { key: '' }, 'TLS_KEY_FILE has no readable'],
  ['half a key', { key: half(own.key) }, 'TLS_KEY_FILE has no readable'],
  ['the key of another certificate', { key: short.key }, 'is not the key'],
  ['a key of another type', { key: keyOfAnotherType }, 'is not the key'],
  ['an empty list of authorities', { ca: '' }, /^TLS_CLIENT_CA_FILE=ca.* has no certificate/],
  ['half an authority', { ca: root.cert + half(root.cert) }, 'TLS_CLIENT_CA_FILE ends'],
])('%s is refused by the name of its setting', (_, changed, message) => {
  expect(() => startWith(changed)).toThrow(message)
})

test('CAs of clients without a list of clients get a warning', () => {
  expect(startWith({}).warnings.join()).toContain('no effect without CLIENTS_FILE')
})

test('one file may have the key, the chain, comments and the line ends of Windows', () => {
  const all = `# n1\n${own.key}${bundle(own, issuer)}`.replaceAll('\n', '\r\n')

  expect(readServerCertificate(all, all).chain).toHaveLength(2)
})

test('a chain expires with its first link, and surplus certificates do not count', () => {
  expect(expiryOf(chainOf(own, root, shortIssuer))).toBe(endOf(shortIssuer))
  expect(expiryOf(chainOf(own, short, shortIssuer, issuer))).toBe(endOf(own))
})

test.each([
  ['has expired', [short, issuer], '"CN=n1" in TLS_CERT_FILE expired at'],
  ['has an expired intermediate', [own, shortIssuer], '"CN=issuing" in TLS_CERT_FILE expired at'],
  ['lacks its intermediate', [own], 'lacks the intermediate CA "CN=issuing"'],
  ['is only for clients', [forClients, issuer], 'is not for servers'],
])('a renewal that %s does not replace a working certificate', (_, next, message) => {
  expect(() => refuseWorse(chainOf(...next), chainOf(own, issuer), LATER_MS)).toThrow(message)
})

test('a renewal needs each intermediate of a longer chain', () => {
  const lower = pki.authority('/CN=lower', { issuer })
  const leaf = pki.leaf('/CN=n1', { issuer: lower })

  expect(() => refuseWorse(chainOf(leaf, lower), chainOf(leaf, lower, issuer), LATER_MS)).toThrow(
    'lacks the intermediate CA "CN=issuing"',
  )
  expect(() => refuseWorse(chainOf(leaf, issuer), chainOf(own, issuer), LATER_MS)).toThrow(
    'not its issuer "CN=lower"',
  )
})

test('a renewal may drop the cross-signed copy of a public root', () => {
  const crossSigned = pki.authority('/CN=root', {
    issuer: pki.authority('/CN=older root'),
    renews: root,
  })
  const renew = (roots) =>
    refuseWorse(chainOf(own, issuer), chainOf(own, issuer, crossSigned), LATER_MS, roots)

  expect(() => renew([])).toThrow('lacks the intermediate CA "CN=root"')
  expect(() => renew([root.cert])).not.toThrow()
})

test('a renewal that is not valid yet does not replace a certificate', () => {
  expect(() => refuseWorse(chainOf(own), chainOf(short), 0)).toThrow('valid only from')
})

test('a flaw that the present chain has too is reported, but does not hold up a renewal', () => {
  const next = chainOf(own, shortIssuer)

  expect(() => refuseWorse(next, chainOf(short, shortIssuer), LATER_MS)).not.toThrow()
  expect(flawsOf(next, LATER_MS)).toEqual([expect.stringContaining('"CN=issuing"')])
})

test.each([
  ['a leaf', own.cert, 'is no CA; give its issuer "CN=issuing"'],
  ['an expired CA', shortIssuer.cert, 'expired at'],
  ['a revocation list', '-----BEGIN X509 CRL-----\n-----END X509 CRL-----\n', 'is ignored'],
])('%s among the CAs of clients is reported', (_, more, flaw) => {
  const authorities = new ClientAuthorities(root.cert + more)

  expect(authorities.flaws(LATER_MS)).toEqual([expect.stringContaining(flaw)])
})

test('a CA that is commented out is withdrawn', () => {
  const authorities = new ClientAuthorities(`# ${issuer.cert}${root.cert}`)

  expect(authorities.pem).toBe(root.cert)
  expect(authorities.vouchUntilMs(new X509Certificate(own.cert))).toBe(Number.NEGATIVE_INFINITY)
})
