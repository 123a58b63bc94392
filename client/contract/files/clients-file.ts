// The format of CLIENTS_FILE, which says who may do what. For each mistake in the file there is one
// line. Nodes read the file, and the command `npm run client` writes it.
//
// These functions only check text and open no file. If there is any mistake, the whole file is
// refused, because only a part of the rights would not be what the operator wants.

import { z } from 'zod'
import { checkedText } from '../api/text.ts'
import { nameFault, patternFault } from '../api/topic.ts'
import { asInstant } from '../instant.ts'

/** Rights that are given for patterns: of topics, of resources (`lock`) or of keys (`cache`). */
export const PATTERN_RIGHTS = ['publish', 'read', 'work', 'lock', 'cache', 'forget'] as const
export type PatternRight = (typeof PATTERN_RIGHTS)[number]

/** Rights without patterns, in the field `may`. The role `forget` is that right for `**`. */
export const ROLES = ['observe', 'backup', 'forget', 'operate'] as const
export type Role = (typeof ROLES)[number]

const CLIENTS_MAX = 1_000
const PATTERNS_MAX = 100
/** While a token is being replaced, a client has two. It may have more for different places. */
const TOKENS_MAX = 10
const EVENTS_PER_SECOND_MAX = 1_000_000
const STREAMS_MAX = 1_000_000

/** The name is also used in certificates, and before the `:` of a user name and password. */
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/

/** Stands for every source, in the same way as for every topic. */
export const EVERY_SOURCE = '**'

const text = () => z.string('must be a text')
const list = <Item extends z.ZodType>(item: Item, max: number) =>
  z.array(item, 'must be a list').max(max, `has more than ${max} entries`).default([])
const count = (max: number) => {
  const message = `must be a whole number from 1 to ${max}`
  return z.int(message).min(1, message).max(max, message)
}

const patterns = list(checkedText(patternFault, 'must be a text'), PATTERNS_MAX)

const UNTIL_FAULT = 'must be a date and time, as 2027-01-01T00:00:00Z'

const tokenSchema = z.strictObject({
  sha256: text().regex(/^[0-9a-f]{64}$/, 'must be the SHA-256 of a token in 64 small hex digits'),
  until: z
    .string(UNTIL_FAULT)
    .transform((text) => asInstant(text) ?? text)
    .pipe(z.iso.datetime({ offset: true, error: UNTIL_FAULT }))
    .optional(),
})

const clientSchema = z.strictObject({
  name: text().regex(NAME, 'must be 1 to 64 letters, digits, dots, underscores or hyphens'),
  tokens: list(tokenSchema, TOKENS_MAX),
  publish: patterns,
  read: patterns,
  work: patterns,
  lock: patterns,
  cache: patterns,
  forget: patterns,
  sources: list(checkedText(nameFault, 'must be a text'), PATTERNS_MAX),
  may: list(z.enum(ROLES, `must be one of ${ROLES.join(', ')}`), ROLES.length),
  limits: z
    .strictObject({
      events_per_second: count(EVENTS_PER_SECOND_MAX).optional(),
      streams: count(STREAMS_MAX).optional(),
    })
    .default({}),
})

const fileSchema = z.strictObject({
  clients: z
    .array(clientSchema, 'must be a list')
    .max(CLIENTS_MAX, `has more than ${CLIENTS_MAX} entries`)
    .superRefine((clients, context) => {
      const known = new Set<string>()
      const expectNew = (value: string, path: (string | number)[], what: string): void => {
        if (!known.has(value)) known.add(value)
        else context.addIssue({ code: 'custom', path, message: `${what} stands there twice` })
      }
      for (const [place, { name, tokens }] of clients.entries()) {
        expectNew(`name ${name}`, [place, 'name'], name)
        for (const [number, { sha256 }] of tokens.entries()) {
          expectNew(sha256, [place, 'tokens', number], 'this token')
        }
      }
    }),
})

/** The file as people may write it. Missing fields get default values. */
export type ClientsFile = z.input<typeof fileSchema>

/** One client of the file, with all default values. */
export type ClientRecord = z.infer<typeof clientSchema>

/** The file cannot be used. There is one line for each reason. */
export class ClientsFileError extends Error {
  override readonly name = 'ClientsFileError'
  readonly lines: readonly string[]

  constructor(lines: readonly string[]) {
    super(lines.join('\n'))
    this.lines = lines
  }
}

/** The file as it stands there. Windows programs begin it with a byte order mark. */
export function parseClients(content: string): unknown {
  return JSON.parse(content.replace(/^\ufeff/, ''))
}

/** Throws ClientsFileError. */
export function readClients(content: string): readonly ClientRecord[] {
  let value: unknown
  try {
    value = parseClients(content)
  } catch (error) {
    if (content.includes('\0')) throw new ClientsFileError(['is not UTF-8; save it as UTF-8'])
    throw new ClientsFileError([`is not JSON: ${(error as SyntaxError).message}`])
  }
  const parsed = fileSchema.safeParse(value)
  if (parsed.success) return parsed.data.clients
  throw new ClientsFileError(parsed.error.issues.map(lineOf))
}

/** Never shows a value, because somebody may have written a token instead of its hash. */
export function lineOf(issue: z.core.$ZodIssue): string {
  const place = issue.path
    .map((part) => (typeof part === 'number' ? `[${part}]` : `.${String(part)}`))
    .join('')
    .slice(1)
  const where = place === '' ? '' : `${place}: `
  if (issue.code === 'unrecognized_keys') {
    return `${where}${issue.keys.join(', ')} is not known here`
  }
  if (issue.code === 'invalid_type' && issue.message.startsWith('Invalid input')) {
    return `${where}must be an object`
  }
  return where + issue.message
}
