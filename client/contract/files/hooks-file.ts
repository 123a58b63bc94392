// The format of HOOKS_FILE, which names the webhooks that a node receives. Nodes read it, and
// `sekali hook` writes it.
//
// The file holds secrets in the clear, so no fault quotes its text. One fault refuses the whole file.

import { z } from 'zod'
import { checkedText } from '../api/text.ts'
import { topicFault } from '../api/topic.ts'
import { lineOf } from './clients-file.ts'

export const HOOK_KINDS = ['standard', 'github', 'stripe', 'shopify', 'slack', 'custom'] as const
export type HookKind = (typeof HOOK_KINDS)[number]

/** What the kind `custom` must be told, in pairs of alternatives. Only the type is optional. */
export const CUSTOM_FIELDS = [
  ['signature_header', 'token_header'],
  ['id_header', 'id_field'],
  ['type_header', 'type_field'],
] as const

/** Each has eleven series in /metrics, which is rendered on the event loop. */
const HOOKS_MAX = 250
/** The old and the new one, during a rotation. */
const HOOK_SECRETS_MAX = 2

/** One segment of a path, and one level of a topic. */
const NAME = /^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$/
const STANDARD_SECRET = /^(whsec_)?[A-Za-z0-9+/]{2,}={0,2}$/

const text = () => z.string({ error: ({ input }) => (input === undefined ? 'is missing' : TEXT) })
const TEXT = 'must be a text'

const header = text()
  .regex(/^[\w!#$%&'*+.^`|~-]+$/, 'must be the name of a header')
  .toLowerCase()
  .optional()
const PATH_FAULT = 'must be the name of a field, or a path such as data.id'
const fieldPath = text().regex(/^[^.]+(\.[^.]+)*$/, PATH_FAULT)
const field = fieldPath.optional()

const secret = text()
  .min(1, 'is empty')
  .refine((value) => value === value.trim(), 'begins or ends with white space')

const hookFields = z.strictObject({
  name: text().regex(NAME, 'must be 1 to 64 letters, digits, underscores or hyphens'),
  kind: z.enum(HOOK_KINDS, `must be one of ${HOOK_KINDS.join(', ')}`),
  secrets: z
    .array(secret, 'must be a list of secrets')
    .min(1, 'is empty')
    .refine(
      ({ length }) => length <= HOOK_SECRETS_MAX,
      `has more than ${HOOK_SECRETS_MAX} entries`,
    ),
  topic: checkedText(topicFault, TEXT).optional(),
  source_field: z
    .union([fieldPath, z.array(fieldPath).min(1, 'is empty')], `${PATH_FAULT}, or a list of them`)
    .optional(),
  signature_header: header,
  token_header: header,
  id_header: header,
  id_field: field,
  type_header: header,
  type_field: field,
})

export type Hook = z.output<typeof hookFields>

type Fault = readonly [path: (string | number)[], message: string]

function faultsOf(hook: Hook): Fault[] {
  const faults: Fault[] = []
  for (const [place, value] of hook.secrets.entries()) {
    const path = ['secrets', place]
    if (hook.kind === 'standard' && !STANDARD_SECRET.test(value)) {
      faults.push([path, 'must be whsec_ followed by base64'])
    }
    if (hook.kind === 'stripe' && /^[prs]k_(live|test)_/.test(value)) {
      faults.push([path, "is an API key; take the endpoint's signing secret, whsec_…"])
    }
  }
  for (const name of ['id_header', 'type_header'] as const) {
    if (hook[name] !== undefined && hook[name] === hook.token_header) {
      faults.push([[name], 'must differ from token_header, or the secret would be stored'])
    }
  }
  for (const [one, other] of CUSTOM_FIELDS) {
    const given = [one, other].filter((name) => hook[name] !== undefined)
    if (hook.kind !== 'custom') {
      for (const name of given) faults.push([[name], 'is only for the kind custom'])
    } else if (given.length === 2) faults.push([[other], `excludes ${one}`])
    else if (given.length === 0 && one !== 'type_header') {
      faults.push([[one], `is missing; the kind custom needs it, or ${other}`])
    }
  }
  return faults
}

const fileSchema = z.strictObject({
  hooks: z
    .array(hookFields, 'must be a list')
    .max(HOOKS_MAX, `has more than ${HOOKS_MAX} entries`)
    .superRefine((hooks, context) => {
      const names = new Set<string>()
      for (const [place, hook] of hooks.entries()) {
        const faults = faultsOf(hook)
        if (names.has(hook.name)) faults.push([['name'], `${hook.name} is there twice`])
        names.add(hook.name)
        for (const [path, message] of faults) {
          context.addIssue({ code: 'custom', path: [place, ...path], message })
        }
      }
    }),
})

/** The file cannot be used. There is one line for each reason. */
export class HooksFileError extends Error {
  override readonly name = 'HooksFileError'
  readonly lines: readonly string[]

  constructor(lines: readonly string[]) {
    super(lines.join('\n'))
    this.lines = lines
  }
}

/** Throws HooksFileError. */
export function readHooks(content: string): readonly Hook[] {
  if (/[\0\ufffd]/.test(content)) throw new HooksFileError(['is not UTF-8; save it as UTF-8'])
  let value: unknown
  try {
    value = JSON.parse(content.replace(/^\ufeff/, ''))
  } catch (error) {
    // The rest of V8's message can be an excerpt of the file.
    const place = /\(line \d+ column \d+\)$/.exec((error as SyntaxError).message)
    throw new HooksFileError([place === null ? 'is not JSON' : `is not JSON ${place[0]}`])
  }
  const parsed = fileSchema.safeParse(value)
  if (parsed.success) return parsed.data.hooks
  throw new HooksFileError(parsed.error.issues.map(lineOf))
}

/** The topic of a delivery without a type. Those of all others are below it. */
export const topicOfHook = ({ name, topic }: Hook): string => topic ?? `hooks.${name}`
