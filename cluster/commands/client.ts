// `sekali client`: writes CLIENTS_FILE, the file that says which clients there are and what each of
// them may do.
//
// A client shows its token to prove who it is. The token is printed only once, when it is created,
// because the file has only its SHA-256 hash. The file is written only if a node would accept all
// of it.

import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import {
  type ClientsFile,
  ClientsFileError,
  PATTERN_RIGHTS,
  parseClients,
  readClients,
} from '../../client/contract/files/clients-file.ts'
import {
  CommandError,
  localPath,
  runCommand,
  UsageError,
  type ValuesOf,
  wholeNumber,
} from './common/args.ts'
import { replaceFile } from './common/durable.ts'
import { SettingsFile, type SettingsFormat } from './common/settings-file.ts'
import { print, say } from './common/terminal.ts'
import { drawToken, type Token } from './common/tokens.ts'

type Values = ValuesOf<'client'>
type Client = ClientsFile['clients'][number]

const DAY_MS = 24 * 60 * 60 * 1_000
/** How long the old tokens are valid after a new one was created. */
const ROTATION_DAYS = '7'

const RIGHTS = [...PATTERN_RIGHTS, 'sources', 'may'] as const
const LIMITS = [
  ['events-per-second', 'events_per_second'],
  ['streams', 'streams'],
] as const

const FORMAT: SettingsFormat<Client> = {
  key: 'clients',
  parse(text) {
    readClients(text)
    return (parseClients(text) as ClientsFile).clients
  },
  Fault: ClientsFileError,
}

await runCommand('client', async (values) => {
  const path = values.file ?? localPath('CLIENTS_FILE', process.env.CLIENTS_FILE || 'clients.json')
  const file = new SettingsFile(path, FORMAT)
  const [given] = givenIn(values)
  if (given !== undefined && ['rotate', 'remove', 'list'].includes(values.action ?? ''))
    throw new UsageError(`--${given} is for add and change`)
  switch (values.action) {
    case 'add':
      return add(file, values)
    case 'change':
      return change(file, values)
    case 'rotate':
      return rotate(file, values)
    case 'remove':
      file.change((clients) => clients.toSpliced(placeOf(clients, values.name), 1))
      print(`${values.name} is removed from ${file.path}`)
      return 0
    case 'list':
      for (const client of file.read()) print(described(client))
      return 0
    default:
      throw new UsageError('ACTION must be add, change, rotate, remove or list')
  }
})

function add(file: SettingsFile<Client>, values: Values): number {
  const { token, entry } = drawToken(values.days === undefined ? undefined : inDays(values.days))
  const added = withGiven({ name: nameIn(values), tokens: [entry] }, values)
  file.change((clients) => [...clients, added], { mayBeNew: true })
  show(token)
  return 0
}

function change(file: SettingsFile<Client>, values: Values): number {
  if (values.days !== undefined) throw new UsageError('--days is for add and rotate')
  if (givenIn(values).length === 0) throw new UsageError('name a right or a limit, such as --read')
  let changed!: Client
  file.change((clients) => {
    const place = placeOf(clients, values.name)
    changed = withGiven(clients[place]!, values)
    return clients.with(place, changed)
  })
  print(described(changed))
  return 0
}

/** Each option replaces its field, and an empty one removes it. */
function withGiven(client: Client, values: Values): Client {
  const { limits: limitsBefore, ...rest } = client
  const fields: Record<string, unknown> = rest
  for (const right of RIGHTS) {
    const text = values[right]
    if (text === '') delete fields[right]
    else if (text !== undefined) fields[right] = text.split(',').map((item) => item.trim())
  }
  const limits = { ...limitsBefore }
  for (const [option, field] of LIMITS) {
    const text = values[option]
    if (text === '') delete limits[field]
    else if (text !== undefined) limits[field] = Number(text)
  }
  return { ...rest, ...(Object.keys(limits).length > 0 && { limits }) }
}

function givenIn(values: Values): string[] {
  const options = [...RIGHTS, ...LIMITS.map(([option]) => option)]
  return options.filter((option) => values[option] !== undefined)
}

function rotate(file: SettingsFile<Client>, values: Values): number {
  const endsAt = inDays(values.days ?? ROTATION_DAYS)
  const { token, entry } = drawToken()
  let before: readonly Token[] = []
  let old: readonly Token[] = []
  file.change((clients) => {
    const place = placeOf(clients, values.name)
    const client = clients[place]!
    before = client.tokens ?? []
    old = endingBy(endsAt, before)
    return clients.with(place, { ...client, tokens: [...old, entry] })
  })
  show(token)
  if (old.length > 0) say(`Its other tokens end at ${endsAt} or earlier.`)
  renewTokenFile(resolve(dirname(file.path), `${values.name}.token`), before, token)
  return 0
}

/** `sekali init` keeps a client's token beside the clients file, where backups and Prometheus read it. */
function renewTokenFile(path: string, before: readonly Token[], token: string): void {
  if (!existsSync(path)) return
  try {
    const kept = hash('sha256', readFileSync(path, 'utf8').trim())
    if (!before.some(({ sha256 }) => sha256 === kept)) return
    replaceFile(path, `${token}\n`)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new CommandError(`${path} cannot be changed (${code}): put the new token there yourself`)
  }
  say(
    `Changed ${path}. Install the clients file on all nodes, and then update copies of this token.`,
  )
}

function endingBy(endsAt: string, tokens: readonly Token[]): Token[] {
  return tokens
    .filter(({ until }) => until === undefined || Date.parse(until) > Date.now())
    .map(({ sha256, until }) => ({
      sha256,
      until: until !== undefined && Date.parse(until) < Date.parse(endsAt) ? until : endsAt,
    }))
}

/** Only the token is written to standard output, so that a script can read it. */
function show(token: string): void {
  say('The token, which is shown only now:')
  print(token)
}

function inDays(text: string): string {
  const days = wholeNumber('--days', text, { min: 0, max: 36_500 })
  return new Date(Date.now() + days * DAY_MS).toISOString()
}

function placeOf(clients: readonly Client[], name: string | undefined): number {
  const wanted = nameIn({ name })
  const place = clients.findIndex((client) => client.name === wanted)
  if (place === -1) throw new CommandError(`there is no client ${wanted}`)
  return place
}

function nameIn({ name }: Pick<Values, 'name'>): string {
  if (name === undefined) throw new UsageError('NAME is missing')
  return name
}

function described({ name, tokens = [], ...rights }: Client): string {
  const told = Object.entries(rights).map(([right, value]) => `${right} ${JSON.stringify(value)}`)
  const ends = tokens.map(({ until }) => (until === undefined ? 'no end' : `until ${until}`))
  return [name, `tokens: ${ends.join(', ') || 'none'}`, ...told].join('  ')
}
