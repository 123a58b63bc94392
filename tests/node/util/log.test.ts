// Logs: lines that no input can forge and no fault can flood.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { describe, expect, test } from 'vitest'
import {
  createLog,
  LOG_LINES_PER_MESSAGE,
  LOG_WINDOW_MS,
  type LogOptions,
} from '../../../node/util/log.ts'
import { SHOWN_CHARACTERS_MAX, showInput } from '../../../node/util/show-input.ts'

function capture(level: LogOptions['level'] = 'info') {
  const lines: Record<string, unknown>[] = []
  const clock = { ms: 0 }
  const log = createLog({
    level,
    nodeId: 'n1',
    monotonicMs: () => clock.ms,
    output: {
      write: (line) => lines.push(JSON.parse(line)) > 0,
      flushSync: () => {},
    },
  })
  return { log, lines, clock }
}

describe('structured logs', () => {
  test('a line has the node, the cause and the facts', () => {
    const { log, lines } = capture()

    log.warn('a peer was refused', { peer: 'n9', attempts: 2 })

    expect(lines).toMatchObject([
      { node: 'n1', msg: 'a peer was refused', peer: 'n9', attempts: 2 },
    ])
  })

  test('a line has the exact facts, but no character that a terminal obeys', () => {
    const texts: string[] = []
    const output = { write: (line) => texts.push(line) > 0, flushSync: () => {} }
    const log = createLog({ level: 'info', nodeId: 'n1', monotonicMs: () => 0, output })
    const event_id = 'é\u001b\u007f\u009b\u202e\u2028\u{e0001}'

    log.warn('a conflict', { event_id })

    expect(texts[0]).toMatch(/^[ -~é]+\n$/)
    expect(JSON.parse(texts[0]!).event_id).toBe(event_id)
  })

  test('what repeats is told a few times, then counted', () => {
    const { log, lines, clock } = capture()

    for (let count = 0; count < LOG_LINES_PER_MESSAGE + 5; count += 1) log.warn('again')
    log.warn('another cause')
    clock.ms = LOG_WINDOW_MS
    log.warn('again')

    const again = lines.filter((line) => line.msg === 'again')
    expect(again).toHaveLength(LOG_LINES_PER_MESSAGE + 1)
    expect(again.at(-1)).toMatchObject({ left_out: 5 })
    expect(lines.filter((line) => line.msg === 'another cause')).toHaveLength(1)
  })

  test.each([
    ['info', 100],
    ['error', 100],
    ['silent', 0],
  ] as const)('at the level %s, 100 audit lines in a row are %d lines', (level, count) => {
    const { log, lines } = capture(level)

    for (let number = 0; number < 100; number += 1) log.audit('erased', { number })

    expect(lines).toMatchObject(
      Array.from({ length: count }, (_, number) => ({ level: 30, msg: 'erased', number })),
    )
  })

  test('a name in an audit line cannot begin another line, nor add a field', () => {
    const texts: string[] = []
    const output = { write: (line) => texts.push(line) > 0, flushSync: () => {} }
    const log = createLog({ level: 'info', nodeId: 'n1', monotonicMs: () => 0, output })
    const topics = ['a"],"client":"b"}\n{\u009b\u202e']

    log.audit('erased', { client: 'a', topics })

    expect(texts).toEqual([expect.stringMatching(/^[ -~]+\n$/)])
    expect(JSON.parse(texts[0]!)).toMatchObject({ client: 'a', topics })
  })

  test('what is below the level costs no place in the count', () => {
    const { log, lines } = capture()

    for (let count = 0; count < 100; count += 1) log.debug('again')
    log.info('again')

    expect(lines).toHaveLength(1)
    expect(lines[0]).not.toHaveProperty('left_out')
  })
})

test('a full pipe cuts no character of a line', async () => {
  const value = '€'.repeat(30_000)
  const program = `
    import { createLog } from ${JSON.stringify(new URL('../../../node/util/log.ts', import.meta.url).href)}
    void process.stdout // makes the pipe non-blocking, so that writes can be partial
    const log = createLog({ level: 'info', nodeId: 'n1', monotonicMs: () => 0 })
    for (let line = 0; line < 30; line++) log.audit('long', { value: '€'.repeat(${value.length}) })`
  const piped = '"$0" --input-type=module -e "$1" | cat'

  const { stdout } = await promisify(execFile)('sh', ['-c', piped, process.execPath, program], {
    maxBuffer: 8 * 1024 * 1024,
  })

  const lines = stdout.trimEnd().split('\n')
  expect(lines.map((line) => JSON.parse(line).value === value)).toEqual(Array(30).fill(true))
})

test('a process whose output nobody reads any more can still end', async () => {
  const program = `
    import { createLog } from ${JSON.stringify(new URL('../../../node/util/log.ts', import.meta.url).href)}
    process.stdin.on('end', () => {
      const log = createLog({ level: 'info', nodeId: 'n1', monotonicMs: () => 0 })
      log.error('one')
      log.error('two')
      log.flush()
      process.exit(7)
    }).resume()`
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const exited = once(child, 'exit')
  child.stdout.destroy()
  await once(child.stdout, 'close')

  child.stdin.end()

  expect(await exited).toEqual([7, null])
})

describe('input that is shown', () => {
  test('controls, escapes and marks of direction are written out', () => {
    expect(showInput('a\r\n\u001b[2J\u202eb\u2028\ud800')).toBe(
      'a\\u{d}\\u{a}\\u{1b}[2J\\u{202e}b\\u{2028}\\u{d800}',
    )
  })

  test('no more than 64 characters are shown, and none is cut in two', () => {
    const shown = showInput('😀'.repeat(1_000))

    expect([...shown]).toHaveLength(SHOWN_CHARACTERS_MAX + 1)
    expect(shown.isWellFormed()).toBe(true)
    expect(showInput('x'.repeat(64))).toBe('x'.repeat(64))
  })
})
