// Configuration: what a node starts with, and what it refuses to start with, by the line it prints.

import { describe, expect, test } from 'vitest'
import { ConfigError, printConfig, readConfig } from '../../../node/config/config.ts'
import type { ReadFile } from '../../../node/config/files.ts'
import { entryBytesMax } from '../../../node/config/relations.ts'
import type { Config } from '../../../node/config/settings.ts'
import { readCloudEvents } from '../../../node/front/ingest/read-cloud-events.ts'
import { readPublish } from '../../../node/front/ingest/read-publish.ts'
import { encodeCommand } from '../../../node/machine/formats/command.ts'
import { DEFAULT_LIMITS } from '../../../raft/transport/limits.ts'

const PEERS = 'n1=http://127.0.0.1:9001,n2=http://127.0.0.1:9002,n3=http://127.0.0.1:9003'
const SECRET = 'correct horse battery staple, twice'

type Env = Readonly<Record<string, string>>

const noFile: ReadFile = () => {
  throw Object.assign(new Error('no such file'), { code: 'ENOENT' })
}

const read = (env: Env, file: ReadFile = noFile) =>
  readConfig({ NODE_ID: 'n1', PEERS, ...env }, file)

const config = (env: Env = {}): Config => read(env).config

function faults(env: Env, file?: ReadFile): readonly string[] {
  try {
    read(env, file)
  } catch (error) {
    if (error instanceof ConfigError) return error.lines
    throw error
  }
  throw new Error('the configuration was accepted')
}

describe('what is in force by default', () => {
  test.each([
    [{}, 0],
    [{ HOOKS_FILE: 'hooks.json' }, 0],
    [{ HOST: '0.0.0.0' }, 0],
    [{ HOOKS_FILE: 'hooks.json', HOST: '0.0.0.0' }, 8_000],
    [{ HOOKS_FILE: 'hooks.json', HOOKS_HOST: '10.0.0.1', HOOKS_PORT: '8443' }, 8_000],
    [{ HOOKS_FILE: 'hooks.json', HOST: '0.0.0.0', SHUTDOWN_DELAY_MS: '0' }, 0],
    [{ SHUTDOWN_DELAY_MS: '500' }, 500],
  ])('with %j, a node serves on for %i ms after SIGTERM', (env, delayMs) => {
    const file: ReadFile = (path) => ({ text: `{"${path.split('.')[0]}":[]}`, mode: 0o600 })
    const more = { CLIENTS_FILE: 'clients.json', CLUSTER_SECRET: SECRET }

    expect(read({ ...more, ...env }, file).config.shutdownDelayMs).toBe(delayMs)
  })

  test('the three nodes of the contract, on loopback, durable', () => {
    expect(config()).toMatchObject({
      nodeId: 'n1',
      self: { id: 'n1', host: '127.0.0.1', port: 9001, url: 'http://127.0.0.1:9001' },
      host: '127.0.0.1',
      port: 8001,
      peerHost: '127.0.0.1',
      clusterSecret: null,
      fsync: true,
      limits: {
        ...{ bodyBytesMax: 8_388_608, batchEventsMax: 10_000, eventBytesMax: 7_340_032 },
        ...{
          heartbeatMs: 50,
          electionTimeoutMs: 500,
          readyGraceMs: 5_000,
          publishDeadlineMs: 10_000,
        },
      },
    })
    expect(read({}).warnings).toEqual([])
  })

  test.each([
    [{}, 7_340_032, 1_048_576],
    [{ BODY_BYTES_MAX: '2000000' }, 2_000_000, 1_048_576],
    [{ EVENT_BYTES_MAX: '4000000' }, 4_000_000, 4_000_000],
  ])(
    'with %j, an event has %i bytes, and a log record %i',
    (env, eventBytesMax, logRecordBytesMax) => {
      expect(config(env).limits).toMatchObject({ eventBytesMax, logRecordBytesMax })
    },
  )

  test('an empty variable is one that is not set', () => {
    expect(config({ PORT: '', CLUSTER_SECRET: '' })).toEqual(config())
  })

  test('variables of others are nobody’s business', () => {
    expect(
      config({ PATH: '/bin', HOSTNAME: 'a', NODE_IP: '10.0.0.1', SSL_CERT_FILE: '/etc/cert.pem' }),
    ).toEqual(config())
  })

  test('a service called sekali in Kubernetes sets variables that are not meant for us', () => {
    expect(config({ SEKALI_TOKEN: 't', SEKALI_NODES: 'http://a:1' })).toEqual(config())
    const links = { SEKALI_PORT: 'tcp://10.0.0.1:8001', SEKALI_SERVICE_HOST: '10.0.0.1' }

    expect(config(links)).toEqual(config())
  })

  test.each(['api', 'app', 'ops', 'peer', 'peers', 'host', 'hosts', 'docs', 'jobs', 'port', 'log'])(
    'a service called %s in Kubernetes keeps no node from starting',
    (service) => {
      const name = service.toUpperCase()
      const links = {
        [`${name}_PORT`]: 'tcp://10.0.0.1:80',
        [`${name}_PORT_80_TCP`]: 'tcp://10.0.0.1:80',
        [`${name}_PORT_80_TCP_ADDR`]: '10.0.0.1',
        [`${name}_PORT_80_TCP_PORT`]: '80',
        [`${name}_PORT_80_TCP_PROTO`]: 'tcp',
        [`${name}_SERVICE_HOST`]: '10.0.0.1',
        [`${name}_SERVICE_PORT`]: '80',
        [`${name}_SERVICE_PORT_HTTP`]: '80',
      }

      expect(read(links)).toEqual(read({}))
    },
  )

  test('the largest entry fits a frame, and a frame fits a file of the log', () => {
    const { limits } = config()

    expect(entryBytesMax(limits)).toBeLessThan(limits.frameBytesMax)
    expect(limits.frameBytesMax).toBeLessThanOrEqual(limits.segmentBytes)
    expect(limits.frameBytesMax).toBe(DEFAULT_LIMITS.frameBytesMax)
  })

  test('no body makes an entry larger than the arithmetic of the limits says', () => {
    const { limits } = config()
    const bodies = [
      // Everything left to its default: the most that the encoding adds to each event.
      JSON.stringify(Array(10_000).fill({ topic: 'a', event_id: 'b' })),
      JSON.stringify(Array(10_000).fill({ topic: 'a', event_id: '1', payload: {}, source: '' })),
      `${'{"topic":"a","event_id":"b"}\n'.repeat(10_000)}`,
      `{"topic":"a","event_id":"b","payload":{"t":"${'x'.repeat(1_000_000)}"}}`,
    ]

    for (const body of bodies) {
      const format = body.endsWith('\n') ? 'ndjson' : 'json'
      const batch = readPublish(Buffer.from(body), { format, limits, receivedAtMs: Date.now() })
      const entry = encodeCommand([batch], Date.now(), new Uint8Array(16))
      const allowed = entryBytesMax({
        ...limits,
        bodyBytesMax: body.length,
        batchEventsMax: batch.count,
      })
      expect(entry.length).toBeLessThanOrEqual(allowed)
    }
  })

  test('nor do CloudEvents, whose ids are stored twice', () => {
    const { limits } = config()
    const long = 'é'.repeat(255)
    const events = (count: number) =>
      JSON.stringify(
        Array.from({ length: count }, (_, i) => ({
          ...{ specversion: '1.0', id: `${i}`.padStart(255, 'é'), source: long, type: long },
        })),
      )
    const read = (count: number) =>
      readCloudEvents(Buffer.from(events(count)), {
        ...{ mode: 'batched', limits, receivedAtMs: 0, topic: null },
      })

    expect(encodeCommand([read(2_000)], 0, new Uint8Array(16)).length).toBeLessThan(
      entryBytesMax(limits),
    )
    expect(events(5_000).length).toBeLessThan(limits.bodyBytesMax)
    expect(() => read(5_000)).toThrow('more than 8388608 bytes')
  })
})

describe('wrong values are named', () => {
  test('all of them at once, one line each, with what was given', () => {
    const lines = faults({ PORT: 'abc', FSYNC: 'maybe', HEARTBEAT_MS: '-1', LOG_LEVEL: 'loud' })

    expect(lines.toSorted()).toEqual([
      "FSYNC=maybe: must be 'on' or 'off'",
      'HEARTBEAT_MS=-1: must be a whole number from 1 to 60000',
      'LOG_LEVEL=loud: must be one of debug, info, warn, error, silent',
      'PORT=abc: must be a whole number from 0 to 65535',
    ])
  })

  test.each(['0', '-1', '1.5', '1e3', '0x10', ' 5', '999999999999'])(
    'a limit of %j is refused',
    (value) => {
      expect(faults({ BODY_BYTES_MAX: value })).toEqual([
        `BODY_BYTES_MAX=${value}: must be a whole number from 1024 to 33554432`,
      ])
    },
  )

  test('no page of another origin may read, unless its origin is named', () => {
    expect(config().corsOrigins).toEqual([])
    expect(
      config({ CORS_ORIGINS: 'https://a.example, http://localhost:3000' }).corsOrigins,
    ).toEqual(['https://a.example', 'http://localhost:3000'])
    expect(config({ CORS_ORIGINS: '*' }).corsOrigins).toEqual(['*'])
  })

  test.each(['https://a.example/', 'a.example', 'https://a.example,', 'https://A.example', 'null'])(
    '%s is no origin as a browser sends it',
    (origin) => {
      expect(faults({ CORS_ORIGINS: origin })[0]).toContain('must be * or origins')
    },
  )

  test('control characters of a value never reach the terminal', () => {
    expect(faults({ FSYNC: '\u001b[31m\n\u202e' })[0]).toContain(
      'FSYNC=\\u{1b}[31m\\u{a}\\u{202e}:',
    )
  })

  test('a misspelt variable is named with the one that was meant', () => {
    const peers = 'PEER is not a variable of sekali; is PEERS meant?'
    expect(read({ PEER: 'x' }).warnings).toEqual([peers])
    expect(faults({ PEER: 'x', PEERS: '' })).toEqual([peers, expect.stringContaining('PEERS')])
    expect(faults({ ELECTION_TIMEOUT: '1', HEARTBEAT_SM: '1', SEKALI_NODE_ID: 'n1' })).toEqual([
      'HEARTBEAT_SM is not a variable of sekali; is HEARTBEAT_MS meant?',
      'SEKALI_NODE_ID is not a variable of sekali; is NODE_ID meant?',
    ])
    expect(faults({ SEKALI_COLOUR: 'red' })).toEqual(['SEKALI_COLOUR is not a variable of sekali'])
  })

  test('clients and peers on one port', () => {
    expect(faults({ PORT: '9001' })[0]).toContain('PORT is also the port of this node in PEERS')
  })

  test('this node is not among the peers, or stands there twice, or two share an address', () => {
    expect(faults({ NODE_ID: 'n4' })).toEqual(['NODE_ID=n4: is not among PEERS'])
    expect(faults({ PEERS: `${PEERS},n1=http://127.0.0.1:9004` })[0]).toContain('names n1 twice')
    expect(faults({ PEERS: 'n1=http://127.0.0.1:9001,n2=http://127.0.0.1:9001' })[0]).toContain(
      'gives two nodes the address 127.0.0.1:9001',
    )
  })

  test.each([
    ['n1=http://127.0.0.1', 'without a port'],
    ['n1=http://127.0.0.1:9001/raft', 'with a path'],
    ['n1=http://user:hunter2@127.0.0.1:9001', 'with credentials'],
    ['n1=gopher://127.0.0.1:9001', 'the scheme gopher:'],
    ['n1=127.0.0.1:9001', 'no valid URL'],
    ['http://127.0.0.1:9001', 'must be written as'],
    ['', 'is not set'],
  ])('PEERS=%s', (peers, reason) => {
    const lines = faults({ PEERS: peers })

    expect(lines.join('\n')).toContain(reason)
    expect(lines.join('\n')).not.toContain('hunter2')
  })

  test.each([
    [{ ELECTION_TIMEOUT_MS: '400' }, ['ELECTION_TIMEOUT_MS', 'HEARTBEAT_MS']],
    [{ PUBLISH_DEADLINE_MS: '3999' }, ['PUBLISH_DEADLINE_MS', 'ELECTION_TIMEOUT_MS']],
    [{ READY_GRACE_MS: '10000' }, ['READY_GRACE_MS', 'PUBLISH_DEADLINE_MS']],
    [{ EVENT_BYTES_MAX: '9000000' }, ['EVENT_BYTES_MAX', 'BODY_BYTES_MAX']],
    [{ PENDING_BYTES_MAX: '20000000' }, ['PENDING_BYTES_MAX', 'full load']],
    [{ BODY_BYTES_MAX: '16777216' }, ['FRAME_BYTES_MAX', 'BODY_BYTES_MAX']],
    [{ SEGMENT_BYTES: '8388608' }, ['SEGMENT_BYTES', 'FRAME_BYTES_MAX']],
    [{ LOGS_BODY_BYTES_MAX: '67108864' }, ['PENDING_BYTES_MAX', 'LOGS_BODY_BYTES_MAX']],
    [{ SUBSCRIBERS_MAX: '4096' }, ['SUBSCRIBERS_MAX', 'CONNECTIONS_MAX']],
    [{ DISK_RESERVE_BYTES: '60000000' }, ['DISK_RESERVE_BYTES', 'SEGMENT_BYTES']],
  ])('%o breaks a relation, and both names are told', (env, names) => {
    const lines = faults(env)

    for (const name of names) expect(lines.join('\n')).toContain(name)
  })
})

describe('the cluster secret', () => {
  test('may come from a file, without its newline', () => {
    const file: ReadFile = () => ({ text: `${SECRET}\n`, mode: 0o100600 })

    expect(read({ CLUSTER_SECRET_FILE: '/run/secret' }, file).config.clusterSecret).toBe(SECRET)
  })

  test('a file that is missing, readable by everybody, or empty is refused', () => {
    const path = { CLUSTER_SECRET_FILE: '/run/secret' }

    expect(faults(path)).toEqual(['CLUSTER_SECRET_FILE=/run/secret: cannot be read (ENOENT)'])
    expect(faults(path, () => ({ text: SECRET, mode: 0o100644 }))[0]).toContain('every user')
    expect(faults(path, () => ({ text: '\n', mode: 0o100600 }))[0]).toContain('is empty')
  })

  test('given twice is a doubt, not a choice', () => {
    const both = { CLUSTER_SECRET: SECRET, CLUSTER_SECRET_FILE: '/run/secret' }

    expect(faults(both)[0]).toContain('are both set')
  })

  test('is never shown, neither when it is wrong nor by --print-config', () => {
    const wrong = faults({ PEER_HOST: '0.0.0.0', CLUSTER_SECRET: 'hunter2' })
    expect(wrong).toEqual([expect.stringContaining('CLUSTER_SECRET')])
    expect(wrong.join()).not.toContain('hunter2')

    const printed = printConfig(config({ CLUSTER_SECRET: SECRET }))
    expect(printed).not.toContain(SECRET)
    expect(JSON.parse(printed)).toMatchObject({ clusterSecret: '(set)', nodeId: 'n1' })
  })
})

describe('links between peers', () => {
  const file = () => ({ text: 'another secret', mode: 0o600 })
  const also = { CLUSTER_SECRET_ALSO_FILE: '/run/also' }

  test('speak TLS as soon as there is a secret', () => {
    expect(config().peerTls).toBe('off')
    expect(config({ CLUSTER_SECRET: SECRET }).peerTls).toBe('require')
    expect(config({ CLUSTER_SECRET: SECRET, PEER_TLS: 'on' }).peerTls).toBe('on')
    expect(faults({ PEER_TLS: 'on' })).toEqual([expect.stringContaining('needs CLUSTER_SECRET')])
  })

  test('may take a second secret', () => {
    const env = { CLUSTER_SECRET: SECRET, ...also }

    expect(read(env, file).config.clusterSecretAlso).toBe('another secret')
    expect(printConfig(read(env, file).config)).not.toContain('another secret')
    expect(faults({ ...env, PEER_TLS: 'off' }, file)).toHaveLength(1)
    expect(faults(also, file)).toHaveLength(1)
  })
})

describe('CLIENTS_FILE', () => {
  const path = { CLIENTS_FILE: '/clients.json' }
  const holding = (text: string) => () => ({ text, mode: 0o644 })

  test('is read with the configuration, and shown by its names', () => {
    const file = holding('{"clients":[{"name":"billing","read":["billing.**"]}]}')

    const { clients } = read(path, file).config
    expect(clients?.records).toMatchObject([{ name: 'billing', read: ['billing.**'] }])
    expect(JSON.parse(printConfig(read(path, file).config)).clients).toEqual({
      file: '/clients.json',
      names: ['billing'],
    })
  })

  test('has one line for each fault', () => {
    expect(faults(path)).toEqual(['CLIENTS_FILE=/clients.json: cannot be read (ENOENT)'])
    expect(faults(path, holding('{"clients":[{"name":"a","read":["a..b","c."]}]}'))).toEqual([
      'CLIENTS_FILE=/clients.json: clients[0].read[0]: has an empty level',
      'CLIENTS_FILE=/clients.json: clients[0].read[1]: has an empty level',
    ])
  })
})

describe('listening to peers on other machines', () => {
  const open = { PEER_HOST: '0.0.0.0' }

  test('needs a secret that cannot be guessed', () => {
    expect(faults(open)).toEqual([expect.stringContaining('openssl rand')])
    expect(faults({ ...open, CLUSTER_SECRET: SECRET.slice(0, 31) })).toHaveLength(1)
    expect(config({ ...open, CLUSTER_SECRET: SECRET.slice(0, 32) }).peerHost).toBe('0.0.0.0')
  })

  test('needs none for a node that has no peers', () => {
    const alone = { ...open, PEERS: 'n1=http://127.0.0.1:9001' }

    expect(config(alone).clusterSecret).toBe(null)
  })
})

test('OPS_PORT is off unless it is set, and then on loopback', () => {
  expect(config().ops).toBe(null)
  expect(config({ OPS_PORT: '9000' }).ops).toEqual({ host: '127.0.0.1', port: 9_000 })
  const everywhere = { OPS_PORT: '9000', OPS_HOST: '0.0.0.0' }
  expect(faults(everywhere)).toEqual([expect.stringMatching(/OPS_HOST.*CLIENTS_FILE.*OPEN_ACCESS/)])
  expect(config({ ...everywhere, OPEN_ACCESS: 'on' }).ops?.host).toBe('0.0.0.0')
  expect(faults({ OPS_PORT: '8001' })).toEqual([expect.stringContaining('OPS_PORT')])
})

test.each(['0.0.0.0', '::', '10.0.0.1', '127.example.com'])(
  'HOST=%s needs clients, or the word that it is open to everybody',
  (HOST) => {
    const clients = () => ({ text: '{"clients":[]}', mode: 0o644 })

    expect(faults({ HOST })).toEqual([expect.stringMatching(/CLIENTS_FILE.*OPEN_ACCESS=on/)])
    expect(faults({ HOST, OPEN_ACCESS: 'off' })).toHaveLength(1)
    expect(read({ HOST, OPEN_ACCESS: 'on' }).warnings).toEqual([])
    expect(read({ HOST, CLIENTS_FILE: '/clients.json' }, clients).warnings).toEqual([])
  },
)

test('nodes with a secret found a cluster by themselves only with NEW_CLUSTER=on', () => {
  expect(config().foundsByItself).toBe(true)
  expect(config({ CLUSTER_SECRET: SECRET }).foundsByItself).toBe(false)
  expect(config({ CLUSTER_SECRET: SECRET, NEW_CLUSTER: 'on' }).foundsByItself).toBe(true)
})

describe('what is allowed but worth a word', () => {
  test.each([
    [`\ufeff${SECRET}`, 'byte order mark'],
    [`"${SECRET}"`, 'quotation marks'],
    [`${SECRET} `, 'white space'],
  ])('a secret that was saved in another way than on the other nodes: %j', (text, oddity) => {
    const { config, warnings } = read({ CLUSTER_SECRET_FILE: '/s' }, () => ({ text, mode: 0o600 }))

    expect(config.clusterSecret).toBe(text)
    expect(warnings[0]).toContain(oddity)
  })

  test('FSYNC=off', () => {
    expect(read({ FSYNC: 'off' }).warnings[0]).toContain('FSYNC=off')
  })

  test.each(['0.0.0.0', '127.0.0.1', '[::]'])(
    'an own address of %s among other machines',
    (host) => {
      const { warnings } = read({ PEERS: `n1=http://${host}:9001,n2=http://10.0.0.2:9001` })

      expect(warnings).toEqual([expect.stringContaining('other machines cannot reach')])
    },
  )
})

describe('HOOKS_FILE', () => {
  const pay = { name: 'pay', kind: 'stripe', secrets: ['whsec_hidden'] }
  const custom = { ...pay, kind: 'custom', token_header: 'a', id_field: 'id' }
  const env = { HOOKS_FILE: 'h' }
  const fileOf =
    (text: string, mode = 0o600): ReadFile =>
    () => ({ text, mode })
  const fileWith = (...hooks: object[]) => fileOf(JSON.stringify({ hooks }))

  test.each<[object, string]>([
    [{ ...pay, name: 'a.b' }, 'name: must be 1 to 64'],
    [{ ...pay, name: undefined }, 'name: is missing'],
    [{ ...pay, kind: 'Stripe' }, 'kind: must be one of standard, github'],
    [{ ...pay, secrets: 'whsec_hidden' }, 'secrets: must be a list'],
    [{ ...pay, secrets: [] }, 'secrets: is empty'],
    [{ ...pay, secrets: [''] }, 'secrets[0]: is empty'],
    [{ ...pay, secrets: ['a', 'b', 'c'] }, 'secrets: has more than 2'],
    [{ ...pay, secrets: ['a', 'hidden\n'] }, 'secrets[1]: begins or ends with white space'],
    [{ ...pay, secrets: ['sk_test_hidden'] }, 'secrets[0]: is an API key'],
    [{ ...pay, kind: 'standard', secrets: ['hidden!'] }, 'secrets[0]: must be whsec_'],
    [{ ...pay, topic: 'pay.*' }, 'topic: has a level *'],
    [{ ...pay, id_field: 'id' }, 'id_field: is only for the kind custom'],
    [{ ...custom, id_field: undefined }, 'id_header: is missing'],
    [{ ...custom, signature_header: 'b' }, 'token_header: excludes signature_header'],
    [{ ...custom, type_header: 'A' }, 'type_header: must differ from token_header'],
    [{ ...custom, id_field: undefined, id_header: 'a' }, 'id_header: must differ from token'],
    [{ ...custom, token_header: 'X-Token:' }, 'token_header: must be the name of a header'],
  ])('%j is refused by its field', (hook, fault) => {
    const lines = faults(env, fileWith(hook))

    expect(lines).toEqual([expect.stringContaining(`HOOKS_FILE=h: hooks[0].${fault}`)])
    expect(lines.join()).not.toContain('hidden')
  })

  test('a fault of the whole file is named, and not quoted', () => {
    const utf16 = Buffer.from('\ufeff{"hooks":[]}', 'utf16le').toString()

    expect([
      ...faults(env),
      ...faults(env, fileOf('{"hooks":hidden}')),
      ...faults(env, fileOf('{"hooks":\n["hidden" 1]}')),
      ...faults(env, fileOf(utf16)),
      ...faults(env, fileWith(pay, pay)),
      ...faults(env, fileWith({ ...pay, secret: 'hidden' })),
    ]).toEqual([
      'HOOKS_FILE=h: cannot be read (ENOENT)',
      'HOOKS_FILE=h: is not JSON',
      'HOOKS_FILE=h: is not JSON (line 2 column 11)',
      'HOOKS_FILE=h: is not UTF-8; save it as UTF-8',
      'HOOKS_FILE=h: hooks[1].name: pay is there twice',
      'HOOKS_FILE=h: hooks[0]: secret is not known here',
    ])
  })

  test('--print-config has the names only, and a file that everybody can read gets a warning', () => {
    const text = `\ufeff${JSON.stringify({ hooks: [pay] })}\r\n`

    const { config, warnings } = read(env, fileOf(text, 0o644))

    expect(JSON.parse(printConfig(config)).hooks).toEqual({ file: 'h', names: ['pay'] })
    expect(warnings).toEqual([expect.stringContaining('HOOKS_FILE')])
  })

  test('HOOKS_PORT needs the file and a port of its own, and listens on HOST by default', () => {
    const file = fileWith(pay)

    expect(faults({ HOOKS_PORT: '8080' })).toEqual([expect.stringContaining('needs HOOKS_FILE')])
    expect(faults({ HOOKS_HOST: '::' })).toEqual(['HOOKS_HOST: needs HOOKS_PORT'])
    for (const HOOKS_PORT of ['8001', '9001', '7000']) {
      expect(faults({ ...env, HOOKS_PORT, OPS_PORT: '7000' }, file)).toEqual([
        expect.stringContaining('HOOKS_PORT must differ'),
      ])
    }
    const { config } = read({ ...env, HOOKS_PORT: '8080', HOST: '127.0.0.2' }, file)
    expect(config.hooksAddress).toEqual({ host: '127.0.0.2', port: 8080 })
  })
})
