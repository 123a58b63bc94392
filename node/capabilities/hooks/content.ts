// What the body of a delivery holds: the payload of its event, and the fields that have its id and type.

import { isUtf8 } from 'node:buffer'
import { type ParsedUrlQuery, parse } from 'node:querystring'
import { unescaped } from '../../../client/contract/logs/log-text.ts'
import { isJson, jsonTextOf, scalarOf, textsIn } from './json-parts.ts'

export interface Content {
  /** The payload of a body that is JSON. */
  readonly json: string | undefined
  /** Payloads that have the body in a string, the most faithful first. */
  readonly wrappers: readonly (() => string)[]
  /** Members that could follow a payload that wraps the body in a string, so that a search finds its text. */
  readonly decoded: () => string[]
  /** Numbers come as their digits. */
  readonly field: (path: string) => string | undefined
}

const FORM = /^[^\s=&]+=\S*\s?$/
const FORM_PART_LENGTH = 2_048
/** A decoded form takes a hundred bytes of heap for each field. */
const DECODED_BYTES_MAX = 1024 * 1024
const REPLACEMENT = '\ufffd'

/** The value of this field, if the body is a form that begins with it, or else the body. */
export function unwrapped(body: Buffer, name: string): Buffer {
  if (body.toString('latin1', 0, name.length + 1) !== `${name}=`) return body
  const value = bytesOfField(spaced(body).toString('latin1'), name)
  return value === undefined ? body : Buffer.from(value, 'latin1')
}

export function contentOf(body: Buffer): Content {
  const isText = isUtf8(body)
  const asString = () => JSON.stringify({ body: body.toString() })
  // Escapes can make a text six times as long, and base64 adds only a third.
  const asBase64 = () => JSON.stringify({ body: body.toString('base64'), encoding: 'base64' })
  const wrappers = isText ? [asString, asBase64] : [asBase64]
  const decoded = () => (body.length > DECODED_BYTES_MAX ? [] : decodedOf(body.toString(), isText))
  const bytes = jsonTextOf(body)
  if (!isJson(bytes)) return { json: undefined, wrappers, decoded, field: fieldsOfForm(body) }

  const text = isText ? body.toString().replace(/^\ufeff/, '') : undefined
  const textOf = textsIn(bytes)
  const field = (path: string) => distinct(scalarOf(textOf(path)), () => JSON.parse(textOf(path)!))
  return { json: text && (bytes[0] === '{' ? text : `{"body":${text}}`), wrappers, decoded, field }
}

function fieldsOfForm(body: Buffer): Content['field'] {
  const form = spaced(body)
  const text = form.toString()
  return (name) =>
    distinct(textOrNothing(fieldOfForm(text, name)), () =>
      bytesOfField(form.toString('latin1'), name),
    )
}

/** Every byte that is not UTF-8 has become the same character in `value`, so two ids could be one. */
function distinct(value: string | undefined, bytes: () => string | undefined): string | undefined {
  return value?.includes(REPLACEMENT) ? (utf8Of(bytes()) ?? value) : value
}

/** A form with a space for each `+`. Node's parsers take 32 bytes of heap for each that they meet. */
export function spaced(form: Buffer): Buffer {
  const copy = Buffer.from(form)
  for (let at = 0; at < copy.length; at++) if (copy[at] === 0x2b) copy[at] = 0x20
  return copy
}

/** The most useful first. `isStored`: the payload has this text already. */
function decodedOf(text: string, isStored: boolean): string[] {
  const plain = /^\s*[[{]/.test(text) ? unescaped(text) : text
  const fields = isJsonObject(text)
    ? [text]
    : FORM.test(text)
      ? [true, false].map((nests) => formJson(text, nests))
      : []
  // Text has no zero bytes, and an image has many.
  const isNews = !text.includes('\0') && !(isStored && plain === text)
  return [
    ...fields.map((json) => `"fields":${json}`),
    ...(isNews ? [`"text":${JSON.stringify(plain)}`] : []),
  ]
}

/** A repeated name gets an array. `nests`: a value that is a JSON object becomes one. */
function formJson(form: string, nests: boolean): string {
  const jsonOf = (value: string) => (nests && isJsonObject(value) ? value : JSON.stringify(value))
  const members = Object.entries(parse(form.trimEnd(), '&', '=', { maxKeys: 0 })).map(
    ([name, value = '']) =>
      `${JSON.stringify(name)}:${Array.isArray(value) ? `[${value.map(jsonOf)}]` : jsonOf(value)}`,
  )
  return `{${members}}`
}

const isJsonObject = (text: string): boolean => text.startsWith('{') && isJson(text)

/** URLSearchParams takes quadratic time for pairs without `=`, and a parsed form much memory. */
function* partsOfForm(form: string): Generator<string> {
  for (let from = 0, to = 0; from < form.length; from = to) {
    to = form.indexOf('&', from + FORM_PART_LENGTH)
    if (to === -1) to = form.length
    yield form.slice(from, to)
  }
}

export function fieldOfForm(form: string, name: string): string | undefined {
  return partsOfForm(form)
    .flatMap((part) => new URLSearchParams(part).getAll(name))
    .next().value
}

/** The form and the result have one character for each byte. */
function bytesOfField(form: string, name: string): string | undefined {
  return partsOfForm(form)
    .flatMap((part) => [bytesOfForm(part)[name] ?? []].flat())
    .next().value
}

/** Names and values have one character for each byte. */
export const bytesOfForm = (form: string): ParsedUrlQuery =>
  parse(form, '&', '=', { decodeURIComponent: unescape, maxKeys: 0 })

export function textOrNothing(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined
}

/** For bytes that were read as Latin-1, as Node.js reads headers. If they are not UTF-8, they stay so. */
export function utf8Of(latin1: string | undefined): string | undefined {
  const bytes = Buffer.from(latin1 ?? '', 'latin1')
  return bytes.toString('latin1') === latin1 && isUtf8(bytes) ? bytes.toString() : latin1
}
