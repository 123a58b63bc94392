// The fields that describe a sender of webhooks. A built-in kind is a row of them, and a hook of the
// kind `custom` has them itself. docs/reference/hooks.md says what each means.

import { z } from 'zod'
import { checkedText } from '../api/text.ts'
import {
  type Origin,
  placeholdersOf,
  type Template,
  templateFault,
  templateOf,
  uses,
} from './hook-template.ts'

const TEXT = 'must be a text'
export const text = () =>
  z.string({ error: ({ input }) => (input === undefined ? 'is missing' : TEXT) })

const word = text().min(1, 'is empty')
const HEADER_FAULT = 'must be the name of a header'
const header = text()
  .regex(/^[\w!#$%&'*+.^`|~-]+$/, HEADER_FAULT)
  .toLowerCase()
const PATH_FAULT = 'must be the name of a field, or a path such as data.id'
const path = text().regex(/^[^.]+(\.[^.]+)*$/, PATH_FAULT)

const oneOrMore = (one: z.ZodType<string, string>, fault: string) =>
  z.union([one, z.array(one).min(1, 'is empty')], `${fault}, or a list of them`)
export const paths = oneOrMore(path, PATH_FAULT)
const oneOf = <const Values extends readonly string[]>(values: Values) =>
  z.enum(values, `must be one of ${values.join(', ')}`)
const template = (...more: Origin[]) =>
  checkedText((value) => templateFault(value, ['header', 'field', 'query', ...more]), TEXT)
const positive = z.int('must be a whole number').positive('must be more than 0')
const onConflict = oneOf(['warn', 'ignore', 'store'])
const idTemplate = template('hash', 'if')
const idWithRule = z.strictObject({ id: idTemplate, on_conflict: onConflict })
const ids = z.union(
  [idTemplate, z.array(z.union([idTemplate, idWithRule])).min(1, 'is empty')],
  `${TEXT}, or a list of texts and of objects with id and on_conflict`,
)
const condition = template().refine((value) => /\}=[^{}]+$/.test(value), 'must end with }=VALUE')
const MATCH_FAULT = 'must be an object such as {"contacts.id":"from"}'

export const senderFields = z
  .object({
    signature_header: oneOrMore(header, HEADER_FAULT),
    signature_field: paths,
    token_header: header,
    token_parameter: word,
    basic_user: word.regex(/^[^:]*$/, 'must not have a colon'),

    signature_separator: word,
    signature_prefix: word,
    signed_text: template('item', 'time', 'body', 'url', 'form'),
    algorithm: oneOf(['hmac-sha256', 'hmac-sha1', 'hmac-sha512', 'ecdsa-p256-sha256']),
    encoding: oneOf(['hex', 'base64']),
    secret_encoding: oneOf(['hex', 'base64']),
    body_hash: template('item'),
    time: template('item'),
    time_skew_sec: positive,

    form_field: word,
    split: oneOrMore(text().regex(/^(\.|[^.]+(\.[^.]+)*)$/, PATH_FAULT), PATH_FAULT),
    keep_envelope: z.boolean('must be true or false'),
    envelope_match: z.record(z.string().regex(/^[^.]+\.[^.]+$/), paths, MATCH_FAULT),
    id_header: header,
    id_field: path,
    id: ids,
    type_header: header,
    type_field: path,
    type: oneOrMore(template(), TEXT),
    type_without_id: oneOrMore(template(), TEXT),
    source: template(),
    on_conflict: onConflict,

    challenge: template(),
    challenge_if: condition,
    challenge_token: template(),
    challenge_reply: z.record(
      z.string(),
      oneOf(['{challenge}', '{signature}']),
      'must be an object',
    ),
    probe_if: condition,
    reply_xml: word,
    reply_without_id: text(),
    timeout_ms: positive,
  })
  .partial()

export type Sender = Readonly<z.output<typeof senderFields>>
export type OnConflict = z.output<typeof onConflict>
export type SenderField = keyof Sender
export const SENDER_FIELDS = Object.keys(senderFields.shape) as SenderField[]

export const listOf = (value: string | readonly string[] | undefined): string[] =>
  [value ?? []].flat()

export const isSigned = (sender: Sender): boolean =>
  (sender.signature_header ?? sender.signature_field) !== undefined

export const signedTextOf = (sender: Sender): string => sender.signed_text ?? '{body}'

/** `id_header` and its like are short for a template. Their names may hold any character. */
export function templatesOf(sender: Sender, role: 'id' | 'type'): Template[] {
  for (const origin of ['header', 'field'] as const) {
    const name = sender[`${role}_${origin}`]
    if (name !== undefined) return [[{ origin, names: [name] }]]
  }
  const entries = [sender[role] ?? []].flat()
  return entries.map((one) => templateOf(typeof one === 'string' ? one : one.id))
}

/** What another body means for an id from the template at this place of `templatesOf`. */
export function onConflictOf({ id, on_conflict = 'warn' }: Sender, place: number): OnConflict {
  const entry = [id].flat()[place]
  return typeof entry === 'object' ? entry.on_conflict : on_conflict
}

const SECRET_FORMS = {
  base64: [/^(whsec_)?[A-Za-z0-9+/]{2,}={0,2}$/, 'must be whsec_ followed by base64'],
  hex: [/^([0-9a-f]{2})+$/i, 'must be hex'],
  // SubjectPublicKeyInfo in DER, whose first bytes name the curve.
  key: [
    /^MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE[A-Za-z0-9+/]{86}==$/,
    "must be the sender's public key, as one line of base64 that begins with MFkw",
  ],
} as const

const formOf = ({ algorithm, secret_encoding }: Sender) =>
  algorithm === 'ecdsa-p256-sha256' ? 'key' : secret_encoding

/** Such a secret must not be used: a lenient decoder could make an empty key of it. */
export function secretFault(sender: Sender, secret: string): string | null {
  const form = formOf(sender)
  return form === undefined || SECRET_FORMS[form][0].test(secret) ? null : SECRET_FORMS[form][1]
}

export function keyOf(sender: Sender, secret: string): Buffer {
  const form = formOf(sender)
  if (form === undefined) return Buffer.from(secret)
  return Buffer.from(secret.replace(/^whsec_/, ''), form === 'hex' ? 'hex' : 'base64')
}

/** All that a node ever signs. Without a separator, it is no signed text of a delivery. */
export const SIGNABLE_CHALLENGE = /^[\w+/=-]+$/

export const signsChallenges = (sender: Sender): boolean =>
  Object.values(sender.challenge_reply ?? {}).includes('{signature}')

/** The signature of a challenge could pass for that of a delivery. */
export const couldAcceptChallenge = (sender: Sender): boolean =>
  isSigned(sender) &&
  templateOf(signedTextOf(sender)).every(
    (part) => typeof part !== 'string' || SIGNABLE_CHALLENGE.test(part),
  )

type Fault = readonly [field: SenderField, message: string]

const SIGNATURES = ['signature_header', 'signature_field'] as const
const ALTERNATIVES = [
  [true, [...SIGNATURES, 'token_header', 'token_parameter', 'basic_user']],
  [true, ['id_header', 'id_field', 'id']],
  [false, ['type_header', 'type_field', 'type']],
] as const

/** Each field has a meaning only beside one of the others. */
const NEEDS: { readonly [Field in SenderField]?: readonly SenderField[] } = {
  signature_field: ['signed_text'],
  signature_separator: SIGNATURES,
  signature_prefix: SIGNATURES,
  signed_text: SIGNATURES,
  algorithm: SIGNATURES,
  encoding: SIGNATURES,
  secret_encoding: SIGNATURES,
  body_hash: SIGNATURES,
  time: SIGNATURES,
  keep_envelope: ['split'],
  envelope_match: ['keep_envelope'],
  challenge_if: ['challenge'],
  challenge_token: ['challenge'],
  challenge_reply: ['challenge'],
}

/** What is wrong with the combination of fields. */
export function senderFaults(sender: Sender): Fault[] {
  const has = (field: SenderField) => sender[field] !== undefined
  const faults: Fault[] = []
  for (const [isNeeded, [first, ...others]] of ALTERNATIVES) {
    const [one, another] = [first, ...others].filter(has)
    if (another !== undefined) faults.push([another, `excludes ${one}`])
    if (isNeeded && one === undefined)
      faults.push([first, `is missing; the kind custom needs it, or ${others.join(' or ')}`])
  }
  for (const field of SENDER_FIELDS.filter(has)) {
    if (NEEDS[field]?.some(has) === false)
      faults.push([field, `needs ${NEEDS[field].join(' or ')}`])
  }
  if (has('time') !== uses(sender.signed_text, 'time'))
    faults.push(['time', 'and the placeholder {time} in signed_text need each other'])
  return [...faults, ...leaks(sender), ...splitFaults(sender), ...challengeFaults(sender)]
}

/** Whoever may read the events must not find in them what authenticates a delivery. */
function leaks(sender: Sender): Fault[] {
  const faults: Fault[] = []
  const credentials = [
    ['token_header', 'header', sender.token_header],
    ['token_parameter', 'query', sender.token_parameter],
    ['the header of basic_user', 'header', sender.basic_user && 'authorization'],
  ] as const
  const stored = [
    [sender.id_header ? 'id_header' : 'id', templatesOf(sender, 'id')],
    [sender.type_header ? 'type_header' : 'type', templatesOf(sender, 'type')],
    ['type_without_id', listOf(sender.type_without_id).map(templateOf)],
    ['source', listOf(sender.source).map(templateOf)],
  ] as const
  for (const [field, templates] of stored) {
    const read = placeholdersOf(templates.flat())
    for (const [credential, origin, name = ''] of credentials) {
      if (name !== '' && read.some((one) => one.origin === origin && one.names.includes(name)))
        faults.push([field, `must differ from ${credential}, or the secret would be stored`])
    }
  }
  const tops = (value: Sender['split']) => new Set(listOf(value).map((one) => one.split('.')[0]))
  const kept = tops(sender.keep_envelope ? '.' : (sender.split ?? '.'))
  if ([...tops(sender.signature_field)].some((top) => kept.has('') || kept.has(top))) {
    const cure = 'needs split to name another field, without keep_envelope'
    faults.push(['signature_field', `${cure}, or the signature would be stored`])
  }
  return faults
}

function splitFaults(sender: Sender): Fault[] {
  if (sender.split === undefined) return []
  const faults: Fault[] = []
  const isOwn = (id: Template) =>
    placeholdersOf(id).some(({ origin }) => origin === 'field' || origin === 'hash')
  const templates = templatesOf(sender, 'id')
  if (!templates.every(isOwn))
    faults.push(['split', 'needs an id from the body, or all events of a delivery would share one'])
  if (templates.some((_, place) => onConflictOf(sender, place) === 'store'))
    faults.push(['split', 'excludes on_conflict store'])
  return faults
}

/** A node signs a challenge only if the caller's signature covers it. */
function challengeFaults(sender: Sender): Fault[] {
  if (!signsChallenges(sender)) return []
  const isCovered =
    sender.signature_header !== undefined &&
    sender.challenge_token === undefined &&
    formOf(sender) !== 'key' &&
    uses(signedTextOf(sender), 'body') &&
    placeholdersOf(templateOf(sender.challenge ?? '')).every(({ origin }) => origin === 'field')
  const needs =
    'an HMAC of {body} in signature_header, a challenge in a field, and no challenge_token'
  return isCovered ? [] : [['challenge_reply', `can have {signature} only with ${needs}`]]
}
