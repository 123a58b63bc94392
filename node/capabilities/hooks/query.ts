// The part of a delivery's query that belongs to its event. Whoever has captured a signed delivery can
// send it with another query, so only what a signature covers counts, or all of it beside a token.

import { unescape as percentDecoded } from 'node:querystring'
import { isSigned, type Sender, signedTextOf } from '../../../client/contract/files/hook-sender.ts'
import { placeholdersOf, templateOf, uses } from '../../../client/contract/files/hook-template.ts'
import type { Hook } from '../../../client/contract/files/hooks-file.ts'
import { bytesOfForm, utf8Of } from './content.ts'
import { type Head, valuesOf } from './head.ts'

type Parameter = readonly [name: string, values: readonly string[]]

/**
 * A JSON object in which a repeated name has an array, or undefined if it would be empty. The text
 * does not depend on the order of the names, or on their encoding.
 */
export function queryOf(hook: Hook, sender: Sender, head: Head): string | undefined {
  const secrets = [hook.secrets, hook.verify_token ?? []].flat().flatMap(readingsOf)
  // These describe the attempt, and can change in a retry.
  const ofAttempt = [sender.time, sender.body_hash].flatMap((text) => namesIn(text).flat())
  const members = authenticParameters(sender, head)
    .filter(([name]) => !ofAttempt.includes(name) && name !== sender.token_parameter)
    .filter((parameter) => !reveals(parameter, secrets))
    .map(([name, values]) => [name, values.length === 1 ? values[0] : values])
  return members.length === 0 ? undefined : JSON.stringify(Object.fromEntries(members))
}

/** Name and value are searched as one text, because the padding of base64 can divide a secret. */
function reveals([name, values]: Parameter, secrets: readonly string[]): boolean {
  return values
    .flatMap((value) => readingsOf(`${name}=${value}`))
    .some((text) => secrets.some((secret) => text.includes(secret)))
}

/** A URL inside a parameter is encoded once more, and any decoder may have read `+` as a space. */
function readingsOf(text: string): string[] {
  const decoded = percentDecoded(text)
  return [text, decoded, percentDecoded(decoded)].map((one) => one.replaceAll('+', ' '))
}

/** Sorted by name. */
export function parametersOf(query: string): Parameter[] {
  return Object.entries(bytesOfForm(query))
    .map(([name, value]): Parameter => [utf8Of(name)!, [value].flat().map((one) => utf8Of(one)!)])
    .sort(([one], [other]) => (one < other ? -1 : 1))
}

function authenticParameters(sender: Sender, head: Head): Parameter[] {
  const signed = signedTextOf(sender)
  if (!isSigned(sender) || uses(signed, 'url')) return parametersOf(head.query ?? '')
  // The signature covers one value of the alternatives, and not its name.
  const lookUp = valuesOf(head)
  return namesIn(signed).map((names) => {
    const value = names.map((name) => lookUp('query', name)).find((one) => one !== undefined)
    return [names[0]!, [value!]]
  })
}

/** The alternatives of each `{query:NAME}`. */
function namesIn(template = ''): (readonly string[])[] {
  return placeholdersOf(templateOf(template))
    .filter(({ origin }) => origin === 'query')
    .map(({ names }) => names)
}
