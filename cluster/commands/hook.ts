// `sekali hook`: writes HOOKS_FILE, which names the webhooks that the nodes receive.
//
// A secret is never an argument, where `ps` and the shell's history would show it, and is never
// printed. The file is written only if a node would accept all of it.

import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { buffer } from 'node:stream/consumers'
import { SENDER_FIELDS } from '../../client/contract/files/hook-sender.ts'
import {
  HOOK_KINDS,
  type Hook,
  HooksFileError,
  isNeeded,
  readHooks,
  sendersOf,
  topicOfHook,
} from '../../client/contract/files/hooks-file.ts'
import { isObject } from '../../client/contract/is-object.ts'
import { CommandError, localPath, runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { SettingsFile } from './common/settings-file.ts'
import { print, prompt, say } from './common/terminal.ts'
import { encodingOf } from './input/encoding.ts'

type Values = ValuesOf<'hook'>
type HooksFile = SettingsFile<Hook>

const OWNER_ONLY = 0o600
const FORMAT = { key: 'hooks', parse: readHooks, Fault: HooksFileError, newMode: OWNER_ONLY }
const SHOWN = [...SENDER_FIELDS, 'source_field', 'url'] as const
/** Without it, Twilio retries only after a failure to connect. It does not sign this part. */
const TWILIO_RETRIES = '#rc=3&rp=ct,rt,5xx'
const SETTINGS = ['kind', 'topic', 'verify_token', ...SHOWN] as const

await runCommand('hook', async (values) => {
  const path = values.file ?? localPath('HOOKS_FILE', process.env.HOOKS_FILE || 'hooks.json')
  const file = new SettingsFile(path, FORMAT)
  switch (values.action) {
    case 'add':
      await (values.rotate ? addSecret(file, values) : add(file, values))
      return 0
    case 'remove':
      remove(file, values)
      return 0
    case 'list':
      for (const hook of file.read()) print(described(hook))
      return 0
    default:
      throw new UsageError('ACTION must be add, remove or list')
  }
})

async function add(file: HooksFile, values: Values): Promise<void> {
  const name = nameIn(values)
  if (!HOOK_KINDS.some((kind) => kind === values.kind)) {
    throw new UsageError(`--kind must be one of ${HOOK_KINDS.join(', ')}`)
  }
  const hook = { name, ...settingsIn(values), secrets: await secretsIn(values) } as Hook
  if (hook.secrets.length > 1) {
    // A comment or a label would become a secret that anybody can guess.
    throw new CommandError('the secret must be a single line; --rotate adds a second one')
  }
  const lacksToken = hook.verify_token === undefined && sendersOf(hook).some(isNeeded.verify_token)
  if (lacksToken) hook.verify_token = randomBytes(16).toString('hex')
  const withHook = (hooks: readonly Hook[]): Hook[] => {
    if (hooks.every((other) => other.name !== name)) return [...hooks, hook]
    throw new CommandError(
      `${file.path} has a hook ${name} already; --rotate gives it a new secret`,
    )
  }
  file.change(withHook, { mayBeNew: true })
  print(described(hook))
  if (lacksToken) print(`Give the sender this verify token: ${hook.verify_token}`)
  if (hook.kind === 'twilio') {
    const url = hook.url!.includes('#') ? hook.url : hook.url + TWILIO_RETRIES
    print(`Give the sender this URL: ${url}`)
  }
}

async function addSecret(file: HooksFile, values: Values): Promise<void> {
  const name = nameIn(values)
  if (Object.keys(settingsIn(values)).length > 0) {
    throw new UsageError('--rotate changes only the secrets')
  }
  const added = await secretsIn(values)
  const retire = `sekali hook remove ${name} --old-secret`
  changeHook(file, name, (hook) => {
    const secrets = [...new Set([...hook.secrets, ...added])]
    if (secrets.length === 1) throw new CommandError(`${name} has this secret already`)
    if (secrets.length > 2) throw new CommandError(`${name} can have two secrets; see: ${retire}`)
    return [{ ...hook, secrets }]
  })
  print(`${name} accepts both secrets. When the sender has switched: ${retire}`)
}

function remove(file: HooksFile, values: Values): void {
  const name = nameIn(values)
  // With one of these, the user means less than the whole hook, and its secret may have no copy.
  if (values.rotate || values['secret-file'] || Object.keys(settingsIn(values)).length > 0) {
    throw new UsageError('remove deletes the whole hook, or with --old-secret its older secret')
  }
  changeHook(file, name, (hook) => {
    if (!values['old-secret']) return []
    if (hook.secrets.length === 1) throw new CommandError(`${name} has only one secret`)
    return [{ ...hook, secrets: hook.secrets.slice(1) }]
  })
  const what = values['old-secret'] ? `the old secret of ${name}` : name
  print(`${what} is removed from ${file.path}`)
}

function nameIn({ name }: Values): string {
  if (name === undefined) throw new UsageError('NAME is missing')
  return name
}

function settingsIn(values: Values): Partial<Hook> {
  const given = SETTINGS.map((field) => [field, values[field.replace('_', '-') as keyof Values]])
  const settings = Object.fromEntries(given.filter(([, value]) => value !== undefined))
  for (const assignment of values.set ?? []) {
    const field = SETTINGS.find((one) => assignment.startsWith(`${one}=`))
    if (field === undefined)
      throw new UsageError(`--set needs FIELD=VALUE, with one of ${SETTINGS.slice(1).join(', ')}`)
    if (field in settings) throw new UsageError(`${field} is given twice; write a list as JSON`)
    settings[field] = parsed(field, assignment.slice(field.length + 1))
  }
  return settings
}

/** JSON for a number, a switch, a list or an object, and otherwise the text itself. */
function parsed(field: (typeof SETTINGS)[number], text: string): unknown {
  if (!/_(sec|ms)$|^keep_/.test(field) && !/^[[{][\s{]*"/.test(text)) return text
  try {
    return JSON.parse(text)
  } catch {
    throw new UsageError(`the value of ${field} is not JSON`)
  }
}

/** One on each line. */
async function secretsIn(values: Values): Promise<string[]> {
  const file = values['secret-file'] ?? '-'
  const where = file === '-' ? 'standard input' : file
  const text =
    file === '-' && process.stdin.isTTY ? await ask() : decoded(await bytesOf(file), where)
  const secrets = text.split(/[\r\n]/).flatMap((line) => line.trim() || [])
  if (secrets.length === 0) throw new CommandError(`${where} holds no secret`)
  return secrets
}

async function bytesOf(file: string): Promise<Buffer> {
  try {
    return file === '-' ? await buffer(process.stdin) : readFileSync(file)
  } catch (error) {
    // An unknown name may be the secret itself, given by mistake.
    const { code } = error as NodeJS.ErrnoException
    throw new CommandError(`--secret-file cannot be read (${code})`)
  }
}

function decoded(bytes: Buffer, where: string): string {
  try {
    return new TextDecoder(encodingOf(bytes, true) as string, { fatal: true }).decode(bytes)
  } catch {
    throw new CommandError(`${where} is neither UTF-8 nor UTF-16 text`)
  }
}

/** Without an output stream, readline does not echo. */
async function ask(): Promise<string> {
  const lines = createInterface({ input: process.stdin, terminal: true })
  prompt('Signing secret (not shown): ')
  const { value = '' } = await lines[Symbol.asyncIterator]().next()
  lines.close()
  say('')
  return value
}

function described(hook: Hook): string {
  const { name, kind, secrets } = hook
  const custom = SHOWN.flatMap((field) => {
    const value = hook[field]
    if (value === undefined) return []
    return `${field} ${[value].flat().some(isObject) ? JSON.stringify(value) : value}`
  })
  const facts = [
    `POST /hooks/${name}`,
    `topics ${topicOfHook(hook)}.**`,
    `secrets: ${secrets.length}`,
  ]
  return [name, kind, ...facts, ...custom].join('  ')
}

function changeHook(file: HooksFile, name: string, replaced: (hook: Hook) => Hook[]): void {
  file.change((hooks) => {
    if (hooks.every((hook) => hook.name !== name))
      throw new CommandError(`there is no hook ${name}`)
    return hooks.flatMap((hook) => (hook.name === name ? replaced(hook) : hook))
  })
}
