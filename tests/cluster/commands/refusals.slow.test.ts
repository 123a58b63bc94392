// Commands that hold events lose none while a real node refuses their token or their rights.

import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'
import { drawn } from '../../volume.ts'

const SEKALI = path.join(import.meta.dirname, '../../../cluster/sekali.mjs')
const ALL = { publish: ['ok.**'], read: ['ok.**'], work: ['ok.**'], may: ['observe'] }
/** The rights of the commands' client. With null, its token is unknown. */
const RIGHTS = {
  allowed: ALL,
  blind: { ...ALL, read: [], work: [] },
  forbidden: { ...ALL, publish: [] },
  unauthenticated: null,
}

const directory = directoryOfFile()
const CLIENTS_FILE = path.join(directory, 'clients.json')
writeClients('allowed')
vi.stubEnv('SEKALI_TOKEN', 'tester')
afterAll(() => void vi.unstubAllEnvs())
const cluster = await clusterOfFile({ count: 1, env: { CLIENTS_FILE } })

beforeEach(() => become('allowed'))

function writeClients(state: keyof typeof RIGHTS): void {
  const clients = Object.entries({ tester: ALL, command: RIGHTS[state] }).flatMap(
    ([name, rights]) =>
      rights ? { name, tokens: [{ sha256: hash('sha256', name) }], ...rights } : [],
  )
  fs.writeFileSync(`${CLIENTS_FILE}.new`, JSON.stringify({ clients }))
  fs.renameSync(`${CLIENTS_FILE}.new`, CLIENTS_FILE)
}

const until = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000, interval: 100 })

async function become(state: keyof typeof RIGHTS): Promise<void> {
  writeClients(state)
  const headers = { authorization: 'Bearer command', 'content-type': 'application/json' }
  const body = '{"topic":"ok.probe","event_id":"1"}'
  await until(async () => {
    const response = await fetch(`${cluster.urls[0]}/publish`, { method: 'POST', headers, body })
    const read = await fetch(`${cluster.urls[0]}/events?topic=ok.probe`, { headers })
    const sight = (await read.json()).code === 'forbidden' ? 'blind' : 'allowed'
    expect((await response.json()).code ?? sight).toBe(state)
  })
}

function start(...words: string[]) {
  const env = { ...process.env, SEKALI_TOKEN: 'command', XDG_STATE_HOME: directory }
  const child = spawn(process.execPath, [SEKALI, ...words, '--nodes', cluster.urls[0]], { env })
  const code = once(child, 'close').then(([code]) => code)
  const command = { child, code, output: '' }
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => (command.output += text))
  onTestFinished(() => void child.kill('SIGKILL'))
  return command
}

/** Until the client has had the time to take the refusal for final. */
async function untilRefused(command: { output: string }, code: string): Promise<void> {
  await until(() => expect(command.output).toContain(code))
  await sleep(1_000)
}

const tester = () => cluster.client({ token: 'tester' })

function linesOf(topic: string): Promise<unknown[]> {
  return Array.fromAsync(tester().events({ topic }), ({ payload }) => payload.line)
}

const eventOf = (topic: string, line: string): string =>
  `${JSON.stringify({ topic, event_id: line, payload: { line } })}\n`

test.each([
  ['ship', 'unauthenticated', ['ship']],
  ['ship --once', 'forbidden', ['ship', '--once']],
  ['publish --lines', 'unauthenticated', ['publish', '--lines']],
] as const)('%s fails if it starts %s, and its next run stores the file', async (...row) => {
  const [name, state, words] = row
  const topic = `ok.${name.replaceAll(/\W+/g, '-')}`
  const file = path.join(directory, `${topic}.log`)
  fs.writeFileSync(file, 'one\ntwo\n')
  await become(state)
  const refused = start(...words, file, '--topic', topic)
  expect([await refused.code, refused.output]).toEqual([1, expect.stringContaining(state)])

  await become('allowed')
  start(...words, file, '--topic', topic)

  await until(async () => expect(await linesOf(topic)).toEqual(['one', 'two']))
})

test.each(
  drawn(
    [
      ['lines', 'unauthenticated'],
      ['lines', 'forbidden'],
      ['ndjson', 'unauthenticated'],
      ['ndjson', 'forbidden'],
    ],
    2,
  ),
)('publish --%s keeps what a pipe gives while it is %s', async (format, state) => {
  const topic = `ok.${format}.${state}`
  const command = start(
    'publish',
    `--${format}`,
    '-',
    ...(format === 'lines' ? ['--topic', topic] : []),
  )
  const write = (line: string) =>
    command.child.stdin.write(format === 'lines' ? `${line}\n` : eventOf(topic, line))
  write('before')
  await until(async () => expect(await linesOf(topic)).toEqual(['before']))

  await become(state)
  write('during')
  await untilRefused(command, state)
  await become('allowed')
  write('after')
  command.child.stdin.end()

  expect(await command.code, command.output).toBe(0)
  expect(await linesOf(topic)).toEqual(['before', 'during', 'after'])
})

test('publish gives up the lines of a pipe at its deadline, and names the refusal', async () => {
  await become('forbidden')
  const command = start('publish', '--lines', '-', '--topic', 'ok.late', '--deadline', '1')

  command.child.stdin.end('one\n')

  // The outcome is unknown if the deadline ends an attempt before its response.
  expect([await command.code, command.output]).toEqual([
    1,
    expect.stringMatching(/: forbidden: .*\nline 1: (forbidden|outcome_unknown)/s),
  ])
})

test.each(drawn(['unauthenticated', 'forbidden'], 1))(
  'ship keeps the lines of a file that is emptied while it is %s',
  async (state) => {
    const topic = `ok.emptied.${state}`
    const file = path.join(directory, `${state}.log`)
    fs.writeFileSync(file, 'before\n')
    const command = start('ship', file, '--topic', topic)
    await until(async () => expect(await linesOf(topic)).toEqual(['before']))

    await become(state)
    fs.appendFileSync(file, 'during\n')
    await untilRefused(command, state)
    fs.writeFileSync(file, 'after\n')
    await become('allowed')

    await until(async () => expect(await linesOf(topic)).toEqual(['before', 'during', 'after']))
  },
)

test('an event of a pipe whose topic is forbidden is named, and holds up no other topic', async () => {
  const command = start('publish', '--ndjson', '-', '--deadline', '600')

  command.child.stdin.end(eventOf('secret', 'one') + eventOf('ok.mixed', 'two'))

  expect([await command.code, command.output]).toEqual([1, expect.stringMatching(/1: forbidden/)])
  expect(await linesOf('ok.mixed')).toEqual(['two'])
})

test('an import says that it cannot see conflicts if its client may not read', async () => {
  await become('blind')
  const command = start('publish', '-', '--csv', '--topic', 'ok.blind', '--id-column', 'id')

  command.child.stdin.end('id,total\n1,7\n1,8\n')

  await command.code
  expect(command.output).toContain('1 of the duplicates may be conflicts')
})

test('work ends if its token is withdrawn during a job, and the next worker gets that job', async () => {
  const [begun, go] = ['begun', 'go'].map((name) => path.join(directory, name))
  const exec = `touch ${begun}; until [ -e ${go} ]; do sleep 0.1; done`
  const words = ['work', 'ok.jobs', '--timeout', '3', '--exec', exec]
  await tester().publish({ topic: 'ok.jobs' })
  const refused = start(...words)
  await until(() => expect(fs.existsSync(begun)).toBe(true))
  await become('unauthenticated')
  fs.writeFileSync(go, '')
  expect([await refused.code, refused.output]).toEqual([1, expect.stringContaining('token')])

  await become('allowed')
  const next = start(...words, '--count', '1')

  expect([await next.code, next.output]).toEqual([0, '1 of 1 messages are done\n'])
})
