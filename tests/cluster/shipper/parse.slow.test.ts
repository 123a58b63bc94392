// `publish --lines --parse`, with real files and nodes in this process: what a record is, and that each line
// is in exactly one event, however the file grows and the command is interrupted.

import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { PAYLOADS_AS_TEXT } from '../../../cluster/commands/common/payload-text.ts'
import { LineIds } from '../../../cluster/shipper/lines/line.ts'
import { RECORD_LINES_MAX } from '../../../cluster/shipper/lines/records.ts'
import { start } from '../../client/sdk/cluster.ts'
import { forget } from '../../node/capabilities/retention/tools.ts'
import fc from '../../properties.ts'
import { idle, refusing, ship } from './shipper.ts'

let directory: string
let file: string

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'sekali-parse-'))
  file = path.join(directory, 'app.log')
  vi.stubEnv('XDG_STATE_HOME', path.join(directory, 'state'))
})

afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true, force: true })
})

const head = (text: string) => `2026-03-04 10:00:00 ERROR ${text}`
const write = (...lines: string[]) =>
  appendFileSync(file, lines.map((line) => `${line}\n`).join(''))

async function world() {
  const { nodes, client } = await start()
  const [node] = nodes
  const sekali = client({ ...PAYLOADS_AS_TEXT, inOrder: true })

  const publish = (options?: object) => ship(sekali, [file], options)
  const events = async (query = 'topic=logs') =>
    (await node.request(`/events?limit=1000&${query}`)).body.events
  const lines = async (query?: string) => (await events(query)).map(({ payload }) => payload.line)
  return { node, sekali, publish, events, lines }
}

describe('a record', () => {
  test('has the time of its line, so five minutes can be searched', async () => {
    const { publish, lines } = await world()
    const written = ['09:58:00Z', '10:01:00Z', '17:04:00+07:00', '10:09:00Z'].map(
      (time) => `2026-03-04T${time} ERROR a`,
    )
    write(...written)

    const { notes } = await publish()

    expect(
      await lines('q=level:error&since=2026-03-04T10:00:00Z&until=2026-03-04T10:05:00Z'),
    ).toEqual(written.slice(1, 3))
    expect(notes).toBe(
      'of 4 lines, 4 have a time, 4 have a level, 0 have fields, and 0 continue a multi-line record',
    )
  })

  test('has the fields of JSON and logfmt, with all their digits', async () => {
    const { node, publish, lines } = await world()
    const written = [
      '{"level":"error","msg":"card declined","user":"Andr\\u00e9","http":{"status":502}}',
      '{"ts":1772618400.5,"line":42,"id":9007199254740993}',
      'time=2026-03-04T10:00:00Z level=warn msg="cart slow"',
      '{}',
    ]
    write(...written)

    await publish()

    for (const query of ['where=level:error', 'where=http.status:502', 'contains=André'])
      expect(await lines(query)).toEqual([written[0]])
    expect(await lines('where=id:9007199254740993&where=line_extracted:42')).toEqual([written[1]])
    expect((await node.request('/events')).text).toContain('"id":9007199254740993,')
    expect(await lines('where=msg:cart+slow&until=2026-03-04T10:00:00.001Z')).toEqual([written[2]])
    expect(node.machine.stats().unique).toBe(4)
  })

  test('of a container is read inside its wrapping', async () => {
    const { publish, events } = await world()
    const docker = (log: string, time: string) =>
      JSON.stringify({ log: `${log}\n`, stream: 'stderr', time })
    write(
      ...[
        docker('ERROR <a>', '2026-03-04T10:00:00Z'),
        docker('\tat b', '2026-03-04T10:00:00.001Z'),
      ],
      '2026-03-04T10:00:01Z stdout F {"level":30,"msg":"c"}',
      '2026-03-04T10:00:02Z stdout F   later',
    )

    await publish()

    expect(await events()).toMatchObject([
      {
        timestamp: '2026-03-04T10:00:00.000Z',
        payload: { log: 'ERROR <a>\n\tat b', level: 'error' },
      },
      { timestamp: '2026-03-04T10:00:01.000Z', payload: { msg: 'c', level: 30 } },
      { timestamp: '2026-03-04T10:00:02.000Z', payload: { log: '  later' } },
    ])
  })

  test('holds its stack trace, up to a limit, and its rest has its time and level', async () => {
    const { publish, events } = await world()
    write('banner', 'two', head('a'), ...Array(RECORD_LINES_MAX + 1).fill('\tat b'), head('c'))

    await publish()

    const stored = await events()
    expect(stored.map(({ payload }) => payload.line.split('\n').length)).toEqual([
      1,
      1,
      RECORD_LINES_MAX,
      2,
      1,
    ])
    expect(stored[3]).toMatchObject({
      timestamp: '2026-03-04T10:00:00.000Z',
      payload: { level: 'error' },
    })
  })

  test('that a node refuses is sent in halves, and at last without its fields', async () => {
    const { sekali, publish, lines } = await world()
    const deep = `{"a":${'['.repeat(70)}${']'.repeat(70)}}`
    write(deep, head('a'), '\tb', '\tc', '\td')
    const small = (event) =>
      JSON.stringify(event).split('\\t').length > 3
        ? refusing('event_too_large')()
        : sekali.publish(event)

    const { errors, notes } = await publish({ through: { publish: small } })

    expect((await lines()).sort()).toEqual(['\tc\n\td', `${head('a')}\n\tb`, deep])
    expect([errors, notes]).toEqual([
      0,
      expect.stringContaining('1 lines are stored without their fields'),
    ])
  })
})

describe('nothing is published', () => {
  test.each([
    [
      undefined,
      /^line 2: "03\/04\/2026 10:00:00" does not say which number is the day .* --time-format/,
    ],
    ['%d.%m.%Y %T', /^--time-format matches none of the first 2 lines/],
  ])('if the times would be wrong with the format %s', async (format, message) => {
    const { publish, events } = await world()
    write('banner', '03/04/2026 10:00:00 a')

    await expect(publish({ format })).rejects.toThrow(message)

    expect(await events()).toEqual([])
  })

  test.each([true, false])('again, after a publish with --parse %s', async (parse) => {
    const { node, publish } = await world()
    write(head('a'), '\tat b', '\tat c', head('d'), '\tat e')

    const [first, second] = [await publish({ parse }), await publish()]

    expect(first.notes.includes('Only with --parse')).toBe(!parse)
    expect(second).toMatchObject({ sent: 0, duplicates: 5, errors: 0 })
    expect(node.machine.stats().conflicts).toBe(0)
  })
})

test('a line that is not UTF-8 is found by its text, and is no conflict with what an older release stored', async () => {
  const { node, publish, lines } = await world()
  const old = Buffer.from('timeout for M\xfcller', 'latin1')
  const event_id = new LineIds('app').next({ offset: 0, length: old.length, bytes: old })
  await node.publish({ topic: 'logs', event_id, payload: { line_base64: old.toString('base64') } })
  writeFileSync(file, Buffer.concat([old, Buffer.from('\ntimeout for caf\xc3\n', 'latin1')]))

  const tally = await publish({ parse: false, fileId: 'app' })

  expect(tally).toMatchObject({ accepted: 1, duplicates: 1, conflicts: 0 })
  expect(await lines('contains=timeout')).toEqual(['timeout for caf\ufffd'])
})

describe('the rest of a record', () => {
  test('that was sent before its end is an event of its own, also after a restart', async () => {
    const { publish, lines } = await world()
    write(head('a'))

    await publish({ steps: [() => write('\tb'), idle, () => write('\tc'), idle] })
    write('\td', head('e'))
    await publish()
    await publish()

    expect(await lines()).toEqual([`${head('a')}\n\tb`, '\tc', '\td', head('e')])
  })

  test('is not sent while nobody knows what became of its beginning', async () => {
    const { publish, lines } = await world()
    write(head('a'))

    const { failures } = await publish({
      steps: [idle, () => write('\tb'), idle],
      through: { publish: refusing('outcome_unknown') },
    })
    await publish()

    expect(failures.map(({ place }) => place)).toEqual(['line 1', 'line 2'])
    expect(await lines()).toEqual([`${head('a')}\n\tb`])
  })

  test('is sent if it differs from that of the stored event', async () => {
    const { publish, lines } = await world()
    write(head('a'), '\tb')
    await publish({ fileId: 'app' })

    writeFileSync(file, `${head('a')}\n\tother\n`)
    await publish({ fileId: 'app' })

    expect(await lines()).toEqual([`${head('a')}\n\tb`, '\tother'])
  })

  test('stays forgotten with its event, unless it was written since', async () => {
    const { node, publish, events, lines } = await world()
    write(head('a'), '\tsecret')
    await publish()
    await forget(node, {
      ids: (await events()).map(({ topic, event_id }) => ({ topic, event_id })),
    })

    write('Segmentation fault')
    const { notes } = await publish()

    expect(await lines()).toEqual(['Segmentation fault'])
    expect(notes).toContain('1 lines belong to multi-line records that were deleted')
  })

  test('is an event for each line if the client may not read', async () => {
    const { publish, events } = await world()
    write(head('a'), '\tb')

    const { notes } = await publish({ through: { seen: refusing('forbidden') } })

    expect(await events()).toMatchObject(
      Array(2).fill({ timestamp: '2026-03-04T10:00:00.000Z', payload: { level: 'error' } }),
    )
    expect(notes).toContain('may not read logs')
  })
})

test('each line is in exactly one event, with two commands that stop, fail and are told nothing', async () => {
  const { sekali, publish, lines } = await world()
  const run = fc.record({
    writes: fc.array(fc.array(fc.boolean(), { maxLength: 3 }), { maxLength: 4 }),
    /** Whether the look before sending misses everything, as it does a request in flight. */
    isBlind: fc.boolean(),
    /** From this publish on, it is as good as killed. That one may still arrive. */
    dies: fc.tuple(fc.nat(5), fc.boolean()),
  })
  let count = 0
  await fc.assert(
    fc.property(
      fc.array(fc.array(run, { minLength: 1, maxLength: 2 }), { maxLength: 3 }),
      async (rounds) => {
        const topic = `t${++count}`
        file = path.join(directory, `${topic}.log`)
        const written = [head('0')]
        write(...written)
        const append = (opens: boolean[]) => () => {
          for (const isHead of opens)
            write(
              written[written.push(isHead ? head(`${written.length}`) : `\t${written.length}`) - 1],
            )
        }
        const follow = ({ writes, isBlind, dies: [at, arrives] }) => {
          let calls = 0
          const dying = async (event) => {
            const call = calls++
            if (call < at) return sekali.publish(event)
            if (call === at && arrives) await sekali.publish(event)
            return refusing('outcome_unknown')()
          }
          const blind = isBlind && { seen: async (ids) => ids.map(() => ({ position: null })) }
          return publish({
            topic,
            fileId: topic,
            steps: [...writes.map(append), idle],
            through: { publish: dying, ...blind },
          })
        }

        for (const commands of rounds) await Promise.all(commands.map(follow))
        await publish({ topic, fileId: topic })

        const stored = (await lines(`topic=${topic}`)).flatMap((text) => text.split('\n'))
        expect(stored.sort()).toEqual(written.sort())
      },
    ),
    { numRuns: 25 },
  )
})
