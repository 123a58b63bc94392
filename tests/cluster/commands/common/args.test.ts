// How commands read their options, and which mistakes they refuse.

import { describe, expect, test } from 'vitest'
import {
  decimalNumber,
  nodeUrls,
  parseCommand,
  refuseLostOptions,
  UsageError,
  wholeNumber,
} from '../../../../cluster/commands/common/args.ts'
import { COMMANDS, helpText } from '../../../../cluster/commands.mjs'
import { MODE_NAMES } from '../../../../cluster/verify/bench/names.ts'
import { SCENARIOS } from '../../../../cluster/verify/chaos/scenarios.ts'

const COMMAND = {
  summary: 'for tests',
  options: { events: ['N', 'how many'], fresh: 'anew' },
} as const

describe('options', () => {
  test('are handed on by name, and false or undefined when they are not given', () => {
    expect(parseCommand(COMMAND, ['--events', '5'])).toEqual({ events: '5', fresh: false })
    expect(parseCommand(COMMAND, ['--fresh', '--events=7'])).toEqual({ events: '7', fresh: true })
    expect(parseCommand(COMMAND, [])).toEqual({ events: undefined, fresh: false })
  })

  test.each([
    ['an unknown one', ['--event', '5'], /--event/],
    ['a word that belongs to none', ['5'], /'5'/],
    ['one with two values', ['--events', '5', '--events=6'], /there can be one --events/],
    ['one without its value', ['--events'], /--events/],
    ['a value where none is taken', ['--fresh=yes'], /--fresh/],
  ])('%s is refused in one line that names it', (_, parameters, name) => {
    const parse = () => parseCommand(COMMAND, parameters)

    expect(parse).toThrow(UsageError)
    expect(parse).toThrow(name)
    expect(parse).toThrow(/^[^\n]*$/)
  })

  test('one of them may stand without its name, once', () => {
    const command = {
      summary: 'for tests',
      operand: 'topic',
      options: { topic: ['TOPIC', 'which'], json: 'as JSON' },
    } as const

    expect(parseCommand(command, ['a.b', '--json'])).toEqual({ topic: 'a.b', json: true })
    expect(parseCommand(command, ['--topic', 'a.b'])).toEqual({ topic: 'a.b', json: false })
    expect(parseCommand(command, [])).toEqual({ topic: undefined, json: false })
    expect(() => parseCommand(command, ['a', 'b'])).toThrow('there can be one TOPIC')
    expect(() => parseCommand(command, ['a', '--topic', 'b'])).toThrow('there can be one TOPIC')
    expect(helpText('test', command)).toMatch(/\[--topic\] TOPIC +which\n/)
  })

  test('one may be repeated with the same value', () => {
    const twice = ['--fresh', '--events', '5', '--fresh', '--events=5']

    expect(parseCommand(COMMAND, twice)).toEqual({ events: '5', fresh: true })
  })

  test('a second query is refused, because it would replace the first', () => {
    const parse = () => parseCommand(COMMANDS.search, ['--query', '-a', '--query=b'])

    expect(parse).toThrow('there can be one --query')
  })

  test('--help asks for nothing but the help, which names every option', () => {
    expect(parseCommand(COMMAND, ['--help'])).toBeNull()
    expect(helpText('test', COMMAND)).toMatch(/--events N +how many\n {2}--fresh +anew\n/)
  })
})

describe('an option that npm has taken for its own', () => {
  const refuse = (env: Record<string, string>, ...parameters: string[]) =>
    refuseLostOptions('publish', COMMANDS.publish, parameters, {
      npm_lifecycle_event: 'publish',
      ...env,
    })

  test.each([
    [{ npm_config_events: 'true' }, ['5'], 'npm run publish -- --events 5'],
    [{ npm_config_events: '5' }, [], 'npm run publish -- --events 5'],
    [{ npm_config_parse: 'true' }, [], 'npm run publish -- --parse'],
    [{ npm_config_file_id: 'true', npm_config_rate: 'true' }, ['a', '5'], '--file-id NAME'],
  ])('%j is told with what to type', (env, parameters, advice) => {
    expect(() => refuse(env, ...parameters)).toThrow('put -- before the options: ')
    expect(() => refuse(env, ...parameters)).toThrow(advice)
  })

  test('is not suspected in a right command, nor in one that npm did not start', () => {
    expect(() => refuse({ npm_config_cache: '/root/.npm' }, '--events', '5')).not.toThrow()
    expect(() => refuse({ npm_lifecycle_event: 'test', npm_config_events: '5' })).not.toThrow()
  })
})

test('the help names every scenario and every mode', () => {
  const named = (text: string) => new Set(text.match(/[a-z-]+/g))
  const scenarios = named(helpText('chaos', COMMANDS.chaos))
  const modes = named(helpText('bench', COMMANDS.bench))

  expect(SCENARIOS.filter((name) => !scenarios.has(name))).toEqual([])
  expect(MODE_NAMES.filter((name) => !modes.has(name))).toEqual([])
})

describe('numbers', () => {
  test('are taken in their range only, and whole where they must be', () => {
    expect(wholeNumber('--n', '42', { min: 1, max: 42 })).toBe(42)
    expect(decimalNumber('--r', '.5', { min: 0, max: 1 })).toBe(0.5)
  })

  test.each(['', '-1', '43', '1.5', '1e1', '0x1', ' 1', 'NaN', 'ten'])('%j is refused', (text) => {
    expect(() => wholeNumber('--n', text, { min: 1, max: 42 })).toThrow(
      `--n must be a whole number from 1 to 42, not ${JSON.stringify(text)}`,
    )
  })

  test.each(['', '1.1', '-0.1', '1e-1', 'half', '.'])('%j is no share', (text) => {
    expect(() => decimalNumber('--r', text, { min: 0, max: 1 })).toThrow(/^--r must be a number/)
  })
})

describe('node URLs', () => {
  test('are origins, separated by commas', () => {
    expect(nodeUrls('--url', 'http://127.0.0.1:8001, http://node-2:8002/')).toEqual([
      'http://127.0.0.1:8001',
      'http://node-2:8002',
    ])
  })

  test.each([
    ['127.0.0.1:8001', /is not a URL|must begin with http/],
    ['ftp://a:1', /must begin with http/],
    ['http://user:word@a:1', /credentials/],
    ['http://a:1/publish', /without a path/],
    ['http://a:1,,http://b:1', /"" is not a URL/],
    ['http://a:1,http://a:1/', /names http:\/\/a:1 twice/],
  ])('%s is refused', (text, reason) => {
    expect(() => nodeUrls('--url', text)).toThrow(reason)
  })
})
