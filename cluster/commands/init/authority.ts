// The cluster's own certificate authority, and the certificates that it issues to nodes. All keys and
// certificates come and go as PEM text.

import 'reflect-metadata' // @peculiar/x509 needs it loaded first.
import { createPrivateKey, createPublicKey, generateKeyPairSync, randomBytes } from 'node:crypto'
import { isIP } from 'node:net'
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'

export interface Authority {
  readonly certificate: string
  readonly key: string
}

export interface Subject {
  readonly id: string
  /** The host names and IP addresses under which clients reach the node. */
  readonly names: readonly string[]
  readonly key: string
}

/** The name of each authority begins with this. A random end tells it from those of other clusters. */
export const AUTHORITY_NAME = 'CN=sekali authority'

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const DAY_MS = 24 * 60 * 60 * 1_000
const AUTHORITY_DAYS = 3_650
const NODE_DAYS = 365
/** A new certificate is valid also for a client whose clock is behind by this much. */
const BACKDATED_MS = DAY_MS

export function drawKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: ALGORITHM.namedCurve })
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
}

export async function newAuthority(now: Date): Promise<Authority> {
  const key = drawKey()
  const keys = { privateKey: signingKeyOf(key), publicKey: publicKeyOf(key) }
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: `${AUTHORITY_NAME} ${randomBytes(4).toString('hex')}`,
    notBefore: new Date(now.getTime() - BACKDATED_MS),
    notAfter: new Date(now.getTime() + AUTHORITY_DAYS * DAY_MS),
    ...{ keys, signingAlgorithm: ALGORITHM },
    // Python verifies strictly, and rejects an authority that lacks one of these.
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  })
  return { certificate: `${certificate.toString('pem')}\n`, key }
}

/** The certificate never outlasts its authority, so the alert on its end covers both. */
export async function issue(authority: Authority, subject: Subject, now: Date): Promise<string> {
  const issuer = new X509Certificate(authority.certificate)
  const publicKey = publicKeyOf(subject.key)
  const certificate = await X509CertificateGenerator.create({
    subject: [{ CN: [`sekali ${subject.id}`] }],
    issuer: issuer.subjectName,
    notBefore: new Date(now.getTime() - BACKDATED_MS),
    notAfter: new Date(Math.min(now.getTime() + NODE_DAYS * DAY_MS, issuer.notAfter.getTime())),
    ...{ publicKey, signingKey: signingKeyOf(authority.key), signingAlgorithm: ALGORITHM },
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth]),
      new SubjectAlternativeNameExtension(
        subject.names.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
      ),
      await SubjectKeyIdentifierExtension.create(publicKey),
      await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  })
  return `${certificate.toString('pem')}\n`
}

const signingKeyOf = (key: string) => createPrivateKey(key).toCryptoKey(ALGORITHM, false, ['sign'])
const publicKeyOf = (key: string) => createPublicKey(key).toCryptoKey(ALGORITHM, true, ['verify'])
