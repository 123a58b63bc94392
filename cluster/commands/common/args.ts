// Reads the command line of every command. commands.mjs describes the options. Unknown options are
// refused, and each error has one line.
//
// Exit codes are the same everywhere: 0 means success, 1 means that something failed or differs,
// and 2 means that the command line was wrong.

import { parseArgs } from 'node:util'
import { LOCAL_PATH, looksRemote, mayBeRemote } from '../../../client/contract/files/local-path.ts'
import { COMMANDS, type Command, helpText, type Option } from '../../commands.mjs'
import { endWithStarter } from './starter.ts'
import { linesOf, print, say } from './terminal.ts'

export type Values<Options extends Command['options']> = {
  readonly [Name in keyof Options]: Options[Name] extends string
    ? boolean
    : (Options[Name] extends readonly [string, string, 'many'] ? string[] : string) | undefined
}

export type CommandName = keyof typeof COMMANDS
export type ValuesOf<Name extends CommandName> = Values<(typeof COMMANDS)[Name]['options']>

/** The command line is wrong. The error is printed in one line, and the exit code is 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

/** The command cannot do its work. The error is printed in one line, and the exit code is 1. */
export class CommandError extends Error {
  override readonly name = 'CommandError'
}

/**
 * Returns the value of each option, or null after `--help`. Throws a UsageError if the command does
 * not know an option.
 */
export function parseCommand<Options extends Command['options']>(
  { options, operand, refused = {} }: Command & { readonly options: Options },
  parameters: readonly string[],
): Values<Options> | null {
  refuseOptions(refused, parameters)
  const operands = operand === undefined ? [] : [operand].flat()
  const types: Record<string, { type: 'boolean' | 'string'; short?: string; multiple?: boolean }> =
    {
      help: { type: 'boolean', short: 'h' },
    }
  for (const [name, option] of Object.entries(options))
    types[name] = { type: typeOf(option), multiple: typeOf(option) === 'string' }
  if (types.context !== undefined) types.context.short = 'C'
  let given: Record<string, unknown>
  let loose: string[]
  try {
    const parsed = parseArgs({
      args: withQueryJoined(parameters),
      options: types,
      strict: true,
      allowPositionals: operands.length > 0,
    })
    given = parsed.values
    loose = parsed.positionals
  } catch (error) {
    throw new UsageError(firstSentence(error instanceof Error ? error.message : String(error)))
  }
  if (given.help === true) return null
  for (const [name, all] of Object.entries(given)) {
    if (Array.isArray(all) && options[name]![2] !== 'many') given[name] = onlyValue(name, all)
  }
  for (const [place, value] of loose.entries()) {
    const name = operands[place]
    const last = operands.at(-1)!
    if (place >= operands.length - 1 && options[last]![2] === 'many') {
      given = { ...given, [last]: [...((given[last] as string[] | undefined) ?? []), value] }
      continue
    }
    if (name === undefined || given[name] !== undefined) {
      throw new UsageError(`there can be one ${options[name ?? last]![0]}`)
    }
    given = { ...given, [name]: value }
  }
  for (const [name, value] of Object.entries(given)) {
    const placeholder = options[name]![0]
    if (typeof value === 'boolean' || !/^(FILE|DIR)\b/.test(placeholder)) continue
    const shown = operands.includes(name) ? placeholder : `--${name}`
    for (const path of [value].flat()) localPath(shown, String(path))
  }
  const values = Object.entries(options).map(([name, option]) => {
    return [name, typeOf(option) === 'boolean' ? given[name] === true : given[name]]
  })
  return Object.fromEntries(values)
}

function refuseOptions(refused: NonNullable<Command['refused']>, args: readonly string[]): void {
  const { values } = parseArgs({ args: [...args], strict: false })
  for (const [name, advice] of Object.entries(refused))
    if (name in values) throw new UsageError(`there is no option --${name}; ${advice}`)
}

/** To let the last value win would drop the others in silence. */
function onlyValue(name: string, values: readonly string[]): string | undefined {
  if (new Set(values).size === 1) return values[0]
  const advice = name === 'query' ? "; put all terms into it, as in --query 'a b'" : ''
  throw new UsageError(`there can be one --${name}${advice}`)
}

function typeOf(option: Option): 'boolean' | 'string' {
  return typeof option === 'string' ? 'boolean' : 'string'
}

/**
 * Parses the command line, runs `main`, and exits with the right code. `main` returns the code. An
 * unexpected error is printed with its stack.
 */
export async function runCommand<Name extends CommandName>(
  name: Name,
  main: (values: ValuesOf<Name>) => Promise<number>,
): Promise<void> {
  const command = COMMANDS[name]
  endWithStarter()
  try {
    const values = parseCommand<(typeof COMMANDS)[Name]['options']>(command, process.argv.slice(2))
    if (values === null) print(...linesOf(helpText(name, command)))
    else process.exitCode = await main(values)
  } catch (error) {
    if (error instanceof UsageError) {
      say(`sekali ${name}: ${error.message} (--help lists the options)`)
      process.exitCode = 2
    } else if (error instanceof CommandError) {
      say(`sekali ${name}: ${error.message}`)
      process.exitCode = 1
    } else {
      throw error
    }
  }
}

/**
 * In `npm run publish --events 5`, npm takes the option for one of its own. It passes only the 5 on,
 * and the option as an environment variable.
 */
export function refuseLostOptions(
  name: string,
  { options }: Command,
  parameters: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): void {
  if (env.npm_lifecycle_event !== name) return
  const takenBy = (option: string) => env[`npm_config_${option.replaceAll('-', '_')}`]
  const lost = Object.keys(options).filter((option) => takenBy(option) && option !== ALWAYS_SET)
  if (lost.length === 0) return
  const typed = lost.map((option) => {
    if (typeOf(options[option]!) === 'boolean') return `--${option}`
    const value = takenBy(option) === 'true' ? undefined : takenBy(option)
    const guess = lost.length === 1 && parameters.length === 1 ? parameters[0] : undefined
    return `--${option} ${value ?? guess ?? options[option]![0]}`
  })
  const run = name === 'start' ? 'npm start' : `npm run ${name}`
  throw new UsageError(`put -- before the options: ${run} -- ${typed.join(' ')}`)
}

/** npm passes the place of its own cache on to every command. */
const ALWAYS_SET = 'cache'

export interface Range {
  readonly min: number
  readonly max: number
}

/** `name`: the option or environment variable with this text. The error message shows it. */
export function wholeNumber(name: string, text: string, range: Range): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN
  return within(name, text, value, range, 'a whole number')
}

export function decimalNumber(name: string, text: string, range: Range): number {
  const value = /^(\d+(\.\d*)?|\.\d+)$/.test(text) ? Number(text) : Number.NaN
  return within(name, text, value, range, 'a number')
}

/** The error does not repeat the text, because a URL may have a password. */
export function localPath(name: string, text: string): string {
  if (looksRemote(text)) {
    throw new UsageError(
      `${name} must be ${LOCAL_PATH}. For remote storage, mount it, or copy the files with a tool such as rclone or rsync`,
    )
  }
  if (mayBeRemote(text)) {
    say(`${name}: ${text} is taken as a path on this machine; write ./${text} if you mean that`)
  }
  return text
}

/** URLs of nodes, separated by commas: http, a host and a port. None may occur twice. */
export function nodeUrls(name: string, text: string): string[] {
  const urls = text.split(',').map((part) => nodeUrl(name, part.trim()))
  for (const [place, url] of urls.entries()) {
    if (urls.indexOf(url) !== place) throw new UsageError(`${name} names ${url} twice`)
  }
  return urls
}

function nodeUrl(name: string, text: string): string {
  const wrong = (why: string) => new UsageError(`${name}: ${JSON.stringify(text)} ${why}`)
  let url: URL
  try {
    url = new URL(text)
  } catch {
    throw wrong('is not a URL such as http://127.0.0.1:8001')
  }
  if (!/^https?:$/.test(url.protocol)) throw wrong('must begin with http:// or https://')
  if (url.username !== '' || url.password !== '') throw wrong('must not hold credentials')
  if (url.pathname !== '/' || url.search !== '' || url.hash !== '') {
    throw wrong('must be a host and a port without a path')
  }
  return url.origin
}

function within(name: string, text: string, value: number, range: Range, kind: string): number {
  if (Number.isNaN(value) || value < range.min || value > range.max) {
    throw new UsageError(
      `${name} must be ${kind} from ${range.min} to ${range.max}, not ${JSON.stringify(text)}`,
    )
  }
  return value
}

/** parseArgs of Node.js writes long messages. The first sentence names the mistake. */
function firstSentence(message: string): string {
  return message.split(/\.(?:\s|$)|\n/)[0] ?? message
}

/** A query may begin with a minus, which parseArgs takes for the next option unless `=` comes before it. */
function withQueryJoined(parameters: readonly string[]): string[] {
  const at = parameters.indexOf('--query')
  const isJoined = at !== -1 && /^-(?!-[a-z]+$)/.test(parameters[at + 1] ?? '')
  return isJoined ? parameters.toSpliced(at, 2, `--query=${parameters[at + 1]}`) : [...parameters]
}
