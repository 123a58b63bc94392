// The folder of `sekali init`: what is in it, what a change touches, and what is refused.
// tests/cluster/commands/init/life.slow.test.ts runs nodes from it.

import { execFileSync } from 'node:child_process'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import * as fs from 'node:fs'
import path from 'node:path'
import { parseEnv } from 'node:util'
import { describe, expect, onTestFinished } from 'vitest'
import { addressesOf, namesOf } from '../../../../cluster/commands/init/addresses.ts'
import { createFolder } from '../../../../cluster/commands/init/create.ts'
import {
  changeMachines,
  machinesForRestore,
  renewCertificates,
} from '../../../../cluster/commands/init/maintain.ts'
import {
  stepsAfterChange,
  stepsAfterCreation,
  stepsOfRestore,
} from '../../../../cluster/commands/init/steps.ts'
import { readConfig } from '../../../../node/config/config.ts'
import { test as base } from '../../../fixture.ts'
import { Pki } from '../../../pki.ts'

const NOW = new Date()
const inDays = (days: number) => new Date(NOW.getTime() + days * 86_400_000)
const hosts = (text: string) => (text === '' ? [] : addressesOf('--hosts', text))
const create = (dir: string, text = '10.0.0.1,db2.example.com,10.0.0.3:443') =>
  createFolder(dir, hosts(text), ['sekali.example.com'], NOW)
const change = (dir: string, added: string, ...removed: string[]) =>
  changeMachines(dir, hosts(added), removed, NOW)

const test = base.extend<{ dir: string }>({
  async dir({ directory }, use) {
    await create(path.join(directory, 'production'))
    await use(path.join(directory, 'production'))
  },
})

const read = (...parts: string[]) => fs.readFileSync(path.join(...parts), 'utf8')
const settingsOf = (dir: string, id: string) => parseEnv(read(dir, id, 'settings'))
const certificateOf = (dir: string, id: string) => new X509Certificate(read(dir, id, 'node.pem'))

/** The text of each file, without the links. */
function filesIn(dir: string): Record<string, string> {
  const entries = fs.readdirSync(dir, { recursive: true, withFileTypes: true })
  const files = entries.filter((entry) => entry.isFile())
  return Object.fromEntries(
    files.map(({ parentPath, name }) => {
      return [path.relative(dir, path.join(parentPath, name)), read(parentPath, name)]
    }),
  )
}

function changedSince(before: Record<string, string>, dir: string): string[] {
  const now = filesIn(dir)
  return Object.keys(before)
    .filter((name) => now[name] !== before[name])
    .sort()
}

/** As strictly as Python does. */
function verify(dir: string, id: string): string {
  const options = ['-x509_strict', '-purpose', 'sslserver', '-CAfile', 'ca.pem', 'node.pem']
  return String(execFileSync('openssl', ['verify', ...options], { cwd: path.join(dir, id) }))
}

describe('a new folder', () => {
  test('has settings that each node accepts without a warning', ({ dir }) => {
    for (const id of ['n1', 'n2', 'n3']) {
      const { config, warnings } = readConfig(settingsOf(dir, id), (file) => ({
        text: read(dir, id, file),
        mode: fs.statSync(path.join(dir, id, file)).mode,
      }))

      expect(warnings).toEqual([])
      expect(config.peers.map(({ url }) => url)).toEqual([
        'http://10.0.0.1:9001',
        'http://db2.example.com:9001',
        'http://10.0.0.3:1443',
      ])
    }
    expect(settingsOf(dir, 'n3')).toMatchObject({ HOST: '0.0.0.0', PORT: '443' })
  })

  test('listens on IPv6 too where a host has, or may have, such an address', async ({
    directory,
  }) => {
    await create(directory, 'db1,[fd00::2]:443')

    for (const id of ['n1', 'n2'])
      expect(settingsOf(directory, id)).toMatchObject({ HOST: '::', PEER_HOST: '::' })
    expect(settingsOf(directory, 'n1').PEERS).toBe('n1=http://db1:9001,n2=http://[fd00::2]:1443')
    expect(certificateOf(directory, 'n2').subjectAltName).toContain('IP Address:FD00:0:0:0:0:0:0:2')
  })

  test('certifies each machine for its own host and the shared names', ({ dir }) => {
    expect(['n1', 'n2', 'n3'].map((id) => certificateOf(dir, id).subjectAltName)).toEqual([
      'IP Address:10.0.0.1, DNS:sekali.example.com',
      'DNS:db2.example.com, DNS:sekali.example.com',
      'IP Address:10.0.0.3, DNS:sekali.example.com',
    ])
    expect(verify(dir, 'n1')).toContain('OK')
  })

  test('gives a machine no token, and no key but its own; and Prometheus only its token', ({
    dir,
  }) => {
    const secrets = Object.entries(filesIn(dir)).filter(([name]) =>
      /(key|token|secret)$/.test(name),
    )
    const secretsIn = (folder: string) => {
      const texts = fs.readdirSync(path.join(dir, folder)).map((name) => read(dir, folder, name))
      const isThere = (secret: string) => texts.some((text) => text.includes(secret.trim()))
      return secrets.flatMap(([name, secret]) => (isThere(secret) ? name : [])).sort()
    }

    expect(secretsIn('n1')).toEqual(['n1/node.key', 'secret'])
    expect(secretsIn('prometheus')).toEqual(['prometheus.token'])
  })

  test('keeps its secrets from other users, whatever the umask', async ({ directory }) => {
    const umask = process.umask(0)
    onTestFinished(() => void process.umask(umask))
    await create(directory, 'a')
    await change(directory, 'b')

    const open = ['', ...fs.readdirSync(directory, { recursive: true, encoding: 'utf8' })].filter(
      (name) => (fs.statSync(path.join(directory, name)).mode & 0o077) !== 0,
    )

    expect(open.filter((name) => !/\.(pem|env|yml|service|sh)$|targets/.test(name))).toEqual([])
  })

  test('overwrites nothing, also if two commands run at once', async ({ dir, directory }) => {
    const before = filesIn(dir)
    const raced = path.join(directory, 'raced')

    await expect(create(dir)).rejects.toThrow('is not empty')
    const results = await Promise.allSettled([create(raced, 'a'), create(raced, 'b')])

    expect(filesIn(dir)).toEqual(before)
    const winners = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []))
    expect(winners.map(({ settings }) => settings)).toEqual([read(raced, 'n1/settings')])
    expect(fs.readdirSync(directory)).toEqual(['production', 'raced'])
  })

  test.for([
    ['a,a:8001', 'twice'],
    ['a:8001,a:9001', 'two nodes would listen on a:9001'],
    ['a,localhost', 'loopback'],
    ['10.0.0.1,[fd00::2]', 'or all IPv6'],
    ['a,b,c,d,e,f,g,h,i,j', '1 to 9 machines'],
    ['a:65000', 'from 1 to 64535'],
    ...['a,', 'https://a', 'a b', '-oa', '$(a)', 'a\nb=c', '10.0.1', '0.0.0.0', '::', 'a.'].map(
      (text) => [text, 'is not a machine'],
    ),
  ])('is not written for --hosts %j', async ([text, reason], { directory }) => {
    await expect(async () => create(directory, text)).rejects.toThrow(reason)
    expect(fs.readdirSync(directory)).toEqual([])
  })

  test.for(['*', 'a:8001', 'a,'])('takes no --names %j', (text) => {
    expect(() => namesOf('--names', text)).toThrow('is not a host name')
  })

  test.for(["a b'$c", '-a', '.'])('can be named %j in the printed commands', (dir) => {
    const source = stepsAfterCreation(dir, []).find((line) => line.startsWith('. '))!
    const word = String(execFileSync('sh', ['-c', `printf %s ${source.slice(2)}`]))

    expect(word).toMatch(/^[^-].*\//)
    expect(path.resolve(word)).toBe(path.resolve(dir, 'operator.env'))
  })
})

describe('a change of machines', () => {
  const LISTS = ['backup.env', 'operator.env', 'prometheus/targets.json']

  test("touches only the lists of nodes, and passes on the operator's settings", async ({
    dir,
  }) => {
    fs.appendFileSync(path.join(dir, 'n1/settings'), 'HOOKS_PORT=8443\nRESTORE_FROM=/backup\n')
    const [before, n1] = [filesIn(dir), settingsOf(dir, 'n1')]

    await change(dir, 'db4')

    const settings = ['n1/settings', 'n2/settings', 'n3/settings']
    expect(changedSince(before, dir)).toEqual([...LISTS, ...settings].sort())
    expect(settingsOf(dir, 'n1')).toEqual({ ...n1, PEERS: `${n1.PEERS},n4=http://db4:9001` })
    expect(settingsOf(dir, 'n4')).toEqual({
      ...settingsOf(dir, 'n1'),
      ...{ NODE_ID: 'n4', ADVERTISE_URL: 'https://db4:8001', RESTORE_FROM: undefined },
      ...{ HOST: '::', PEER_HOST: '::' },
    })
    for (const list of LISTS) expect(read(dir, list)).toContain('db4:8001')
    expect(verify(dir, 'n4')).toContain('OK')
  })

  test('never gives out the id of a removed machine again', async ({ dir }) => {
    await change(dir, '', 'n3')

    const { added } = await change(dir, '10.0.0.3:443')

    expect(added.map(({ id }) => id)).toEqual(['n4'])
    expect(settingsOf(dir, 'n1').PEERS).not.toContain('n3')
  })

  test('that replaces all machines leads to a restore', async ({ dir }) => {
    const steps = stepsAfterChange(dir, await change(dir, 'a,b', 'n1', 'n2', 'n3'))

    expect(settingsOf(dir, 'n5').PEERS).toBe('n4=http://a:9001,n5=http://b:9001')
    expect(steps.at(-1)).toContain('restore a backup')
  })

  test('for a restore keeps the id of an address that stays', async ({ dir }) => {
    const machines = await machinesForRestore(dir, hosts('10.0.0.1,a'), NOW)

    expect(machines.map(({ id }) => id)).toEqual(['n1', 'n4'])
    expect(settingsOf(dir, 'n1').PEERS).toBe('n1=http://10.0.0.1:9001,n4=http://a:9001')
    expect(await machinesForRestore(dir, null, NOW)).toEqual(machines)
  })

  test('for a restore copies no backup after a failed install', async ({ dir }) => {
    const steps = stepsOfRestore(dir, await machinesForRestore(dir, null, NOW), dir).join('\n')
    const stubs = 'sh() { echo install; false; }; tar() { :; }; ssh() { echo copy; }'

    const printed = execFileSync('sh', ['-c', `${stubs}\n${steps}\necho $?`])

    expect(String(printed)).toBe('install\n1\n')
  })

  test('is completed by repeating it after a failed write', async ({ dir }) => {
    fs.renameSync(path.join(dir, 'backup.env'), path.join(dir, 'aside'))
    fs.mkdirSync(path.join(dir, 'backup.env'))
    await expect(change(dir, 'db4', 'n3')).rejects.toThrow('EISDIR')
    fs.rmdirSync(path.join(dir, 'backup.env'))
    fs.renameSync(path.join(dir, 'aside'), path.join(dir, 'backup.env'))
    const before = filesIn(dir)

    const again = await change(dir, 'db4', 'n3')

    expect(again).toMatchObject({ added: [{ id: 'n4' }], removedIds: ['n3'] })
    expect(changedSince(before, dir)).toEqual(['backup.env', 'prometheus/targets.json'])
  })

  test('is refused while another one runs', async ({ dir }) => {
    const results = await Promise.allSettled([change(dir, 'a'), change(dir, 'b')])

    expect(results).toMatchObject([{ status: 'fulfilled' }, { reason: { name: 'LockedError' } }])
  })

  test.for([
    ['db4', ['n7'], 'there is no machine "n7"'],
    ['', ['../n1'], 'there is no machine'],
    ['', ['n1', 'n2', 'n3'], '1 to 9 machines'],
    ['10.0.0.1', ['n1'], 'is n1 already'],
    ['localhost', [], 'loopback'],
  ] as const)('--add %j --remove %j changes nothing', async ([added, removed, reason], { dir }) => {
    const before = filesIn(dir)

    await expect(change(dir, added, ...removed)).rejects.toThrow(reason)

    expect(filesIn(dir)).toEqual(before)
  })
})

describe('a renewal', () => {
  test("replaces only the nodes' certificates, and takes up new names", async ({ dir }) => {
    fs.appendFileSync(path.join(dir, 'n1/settings'), 'ALLOWED_HOSTS=new.example.com,*\n')
    const before = filesIn(dir)

    await renewCertificates(dir, inDays(300))

    const certificate = certificateOf(dir, 'n1')
    expect(changedSince(before, dir)).toEqual(['n1/node.pem', 'n2/node.pem', 'n3/node.pem'])
    expect(certificate.validToDate.getTime()).toBeCloseTo(inDays(665).getTime(), -4)
    expect(certificate.subjectAltName).toBe('IP Address:10.0.0.1, DNS:new.example.com')
    expect(certificate.checkPrivateKey(createPrivateKey(read(dir, 'n1/node.key')))).toBe(true)
  })

  test('does not outlast the CA', async ({ dir }) => {
    const { validTo } = await renewCertificates(dir, inDays(3_600))

    expect(validTo).toEqual(new X509Certificate(read(dir, 'ca.pem')).validToDate)
    await expect(renewCertificates(dir, inDays(3_651))).rejects.toThrow('ca.pem has expired')
  })

  test('makes a new CA and a new key where the operator has deleted them', async ({ dir }) => {
    const before = filesIn(dir)
    for (const name of ['ca.key', 'ca.pem', 'n2/node.key']) fs.rmSync(path.join(dir, name))

    expect(await renewCertificates(dir, NOW)).toMatchObject({ hasNewAuthority: true })

    const keys = changedSince(before, dir).filter((name) => name.endsWith('.key'))
    expect(keys).toEqual(['ca.key', 'n2/node.key'])
    for (const key of keys) expect(fs.statSync(path.join(dir, key)).mode & 0o777).toBe(0o600)
    expect(verify(dir, 'n2')).toContain('OK')
  })

  test.for<[string, (pki: Pki) => string | null, string]>([
    ['ca.key', () => null, 'ENOENT'],
    ['ca.key', (pki) => pki.authority('/CN=other').key, 'is not the key of ca.pem'],
    ['n3/node.key', () => 'nonsense', 'is damaged'],
    ['n3/node.pem', (pki) => pki.authority('/CN=company').cert, 'is from another CA'],
    ['n3/settings', () => 'NODE_ID=n1', 'must have NODE_ID=n3'],
  ])('changes nothing with a wrong %s', async ([name, textOf, reason], { dir, directory }) => {
    const text = textOf(new Pki(directory))
    if (text === null) fs.rmSync(path.join(dir, name))
    else fs.writeFileSync(path.join(dir, name), text)
    const before = filesIn(dir)

    await expect(renewCertificates(dir, NOW)).rejects.toThrow(reason)

    expect(filesIn(dir)).toEqual(before)
  })
})
