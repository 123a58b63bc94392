// What a signature can cover of a request. Anybody can send one, so each part is read at most once,
// and only if the sender's format names it.

import { parse, stringify } from 'node:querystring'
import { isDeepStrictEqual } from 'node:util'
import { spaced } from './content.ts'
import { type Head, type LookUp, valuesOf } from './head.ts'
import { jsonTextOf, scalarOf, textsIn } from './json-parts.ts'
import { parametersOf } from './query.ts'
import { malformed } from './refusal.ts'

/** They are sorted before the signature is checked. */
const HOOK_FORM_FIELDS_MAX = 1_000

export class Unverified {
  readonly head: Head
  /** What the sender may have signed. The last is not compressed. */
  readonly bodies: readonly Buffer[]
  readonly lookUp: LookUp
  #textOf: ((path: string) => string | undefined) | undefined
  #form: string | undefined

  constructor(head: Head, bodies: readonly Buffer[]) {
    this.head = head
    this.bodies = bodies
    this.lookUp = valuesOf(head, (path) => {
      this.#textOf ??= textsIn(jsonTextOf(bodies.at(-1)!))
      return scalarOf(this.#textOf(path))
    })
  }

  /** Each name and its value, sorted, without separators. A repeated pair counts once. */
  form(): string {
    if (this.#form !== undefined) return this.#form
    const text = spaced(this.bodies.at(-1)!).toString()
    if (text.split('&', HOOK_FORM_FIELDS_MAX + 1).length > HOOK_FORM_FIELDS_MAX)
      throw malformed({ noun: 'request', name: 'body' }, `at most ${HOOK_FORM_FIELDS_MAX} fields`)
    const fields = parse(text, '&', '=', { maxKeys: 0 })
    this.#form = Object.keys(fields)
      .sort()
      .flatMap((name) => [...new Set([fields[name]].flat())].sort().map((value) => name + value))
      .join('')
    return this.#form
  }

  /**
   * The public URL with the query of this request. Twilio's library accepts it with and without its
   * port, and with the query encoded anew.
   */
  urls(publicUrl: string): string[] {
    const { protocol, hostname, port } = new URL(publicUrl)
    const [, origin, path] = /^(\w+:\/\/[^/?#]*)([^?#]*)/.exec(publicUrl)!
    const host = `${protocol}//${hostname}`
    const origins = [origin, host, `${host}:${port || (protocol === 'https:' ? 443 : 80)}`]
    const { query = '' } = this.head
    // Every parameter must stay, or the signature would not cover the later ones.
    const anew = stringify(parse(query, '&', '=', { maxKeys: 0 }))
    // Bytes that are not UTF-8 do not survive that, so the signature would not cover them.
    const isSame = isDeepStrictEqual(parametersOf(anew), parametersOf(query))
    const queries = query === '' ? [''] : [`?${query}`, `?${isSame ? anew : query}`]
    return [...new Set(origins.flatMap((one) => queries.map((other) => `${one}${path}${other}`)))]
  }
}
