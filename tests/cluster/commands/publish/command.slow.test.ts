// `sekali publish` with a file of events or a table, and a real node.

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { Sekali } from '../../../../client/index.ts'
import { clusterOfFile, directoryOfFile } from '../../../fixture.ts'

const directory = directoryOfFile()
const cluster = await clusterOfFile({ count: 1 })
const sekali = new Sekali({ nodes: cluster.urls })
afterAll(() => sekali.close())

const publish = (content: string, ...options: string[]) =>
  publishAs(crypto.randomUUID(), content, options)

function publishAs(name: string, content: string, options: string[] = []) {
  const script = path.join(import.meta.dirname, '../../../../cluster/commands/publish.ts')
  const file = path.join(directory, name)
  writeFileSync(file, content)
  return spawnSync(process.execPath, [script, '--nodes', cluster.urls[0], ...options, file], {
    encoding: 'utf8',
    env: { ...process.env, XDG_STATE_HOME: directory },
    timeout: 60_000,
  })
}

const eventsOf = (topic: string, ...totals: number[]) =>
  totals
    .map((total) => `${JSON.stringify({ topic, event_id: 'a', payload: { total } })}\n`)
    .join('')

test('a table is stored once, however it is saved, and a row that has changed is named', async () => {
  const options = ['--csv', '--topic', 'rows', '--id-column', 'id']

  const first = publish('id,total\n1,1.50\n2,7\n', ...options)
  const second = publish('\ufeffTotal;ID\r\n1.50;1\r\n8;2\r\n9;3\r\n', ...options)

  expect([first.status, second.status]).toEqual([0, 1])
  expect(second.stderr.match(/^line .*/gm)).toEqual([expect.stringMatching(/^line 3: conflict/)])
  expect((await sekali.get('rows', '1')).payload).toEqual({ id: '1', total: '1.50' })
  expect((await sekali.get('rows', '3')).payload).toEqual({ id: '3', total: '9' })
})

test('a table that can be read in two ways is completed with the option that the error names', async () => {
  const options = ['--csv', '--topic', 'dump', '--id-column', 'id']
  const dump = 'id\tnote\n1\t"Heroes" (live)\n2\t\\N\n'

  const first = publish(dump, ...options)
  const second = publish(dump, ...options, '--dialect', 'database')

  expect([first.status, second.status]).toEqual([1, 0])
  expect(first.stderr).toMatch(/line 3 can be read in two ways.* --dialect database/)
  expect(second.stdout).toMatch(/^accepted +1\nduplicates +1 .*\nconflicts +0$/m)
  expect((await sekali.get('dump', '2')).payload).toEqual({ id: '2', note: null })
})

test('an import names the first events that it discards as conflicts, and exits with 1', () => {
  const totals = Array.from({ length: 30 }, (_, total) => total)

  const { status, stderr } = publish(eventsOf('same', 0, ...totals), '--ndjson')

  expect(status).toBe(1)
  expect(stderr).toMatch(/^line 3: conflict: .* same has a different event with the id "a"$/m)
  expect(stderr).toContain('and 9 more')
  expect(stderr).not.toContain('line 2:')
})

const DELETED = 'it is not stored, because its id belongs to a deleted event'

test('rows with the ids of deleted events are named, also a corrected one, and the others are stored', async () => {
  const options = ['--csv', '--topic', 'erased', '--id-column', 'id']
  publish('id,total\n1,5\n2,6\n3,7\n', ...options)
  await sekali.retention.forget({
    ids: ['1', '2'].map((event_id) => ({ topic: 'erased', event_id })),
  })

  const { status, stdout, stderr } = publish('id,total\n1,5\n2,60\n3,7\n4,8\n', ...options)

  expect(status).toBe(1)
  expect(stderr.match(/^line .*/gm)).toEqual([`line 2: ${DELETED}`, `line 3: ${DELETED}`])
  expect(stderr).toContain('2 of the duplicates are not stored')
  expect(stdout).toMatch(/^accepted +1\nduplicates +3 .*\nconflicts +0$/m)
})

test.each([
  ['events', eventsOf('emptied.events', 1), ['--ndjson']],
  ['bare', 'one\n', ['--topic', 'emptied.bare', '--lines']],
  [
    'parsed',
    '2026-01-01T00:00:00Z ERROR one\n\tat b\n',
    ['--topic', 'emptied.parsed', '--parse', '--lines'],
  ],
])('the %s file fails once its topic is emptied', async (name, text, options) => {
  const load = () => publishAs(name, text, options)
  expect([load().status, load().status]).toEqual([0, 0])

  await sekali.retention.forget({ topic: `emptied.${name}` })

  const { status, stderr } = load()
  expect([status, stderr.match(/^line .*/gm)]).toEqual([1, [`line 1: ${DELETED}`]])
})

test('for `ship`, a deleted line is a shipped one, also without a checkpoint', async () => {
  const file = path.join(directory, 'shipped.log')
  writeFileSync(file, 'one\ntwo\n')
  const script = path.join(import.meta.dirname, '../../../../cluster/commands/ship.ts')
  const ship = (state: string) =>
    spawnSync(
      process.execPath,
      [script, '--nodes', cluster.urls[0], '--topic', 'shipped', '--once', file],
      {
        encoding: 'utf8',
        env: { ...process.env, XDG_STATE_HOME: path.join(directory, state) },
        timeout: 60_000,
      },
    )
  expect(ship('first').stdout).toMatch(/^accepted +2$/m)

  await sekali.retention.forget({ topic: 'shipped' })

  expect(ship('second')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^accepted +0\nduplicates +2 /m),
  })
})

test.each([
  ['events.txt', eventsOf('unused', 1, 2), '--ndjson FILE'],
  ['rows.json', '[{"id":1}]\n', '--ndjson FILE'],
  ['ids.csv', 'id\n1\n', '--csv --topic'],
  ['rows.txt', 'id,total\n3,7\n', '--csv --topic'],
])(
  '%s is refused with the option that it needs, and is a log only with --lines',
  async (name, text, option) => {
    const topic = `refused.${name}`

    const { status, stderr } = publishAs(name, text, ['--topic', topic])

    expect([status, stderr]).toEqual([2, expect.stringContaining(option)])
    expect(await Array.fromAsync(sekali.events({ topic, consistency: 'linearizable' }))).toEqual([])
    expect(publishAs(name, text, ['--topic', topic, '--lines'])).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/^accepted +[12]$/m),
    })
  },
)

test.each([
  [['--csv', '--id-column', 'id'], '--csv needs --topic'],
  [['--csv', '--topic', 'a'], '--csv needs --id-column'],
  [['--id-column', 'id'], '--id-column needs --csv'],
  [['--dialect', 'plain', '--lines'], '--dialect needs --csv'],
  [
    ['--csv', '--topic', 'a', '--id-column', 'id', '--dialect', 'x'],
    'one of spreadsheet, database',
  ],
  [['--follow', '--lines'], 'give its paths to `sekali ship`'],
  [['--url', 'http://127.0.0.1:1'], 'use --nodes'],
  [['--batch=5'], 'no option --batch'],
])('%j is a usage error', (options, reason) => {
  expect(publish('id\n1\n', ...options)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(reason),
  })
})
