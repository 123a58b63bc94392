// Cuts JSON into its parts without parsing them, so numbers keep their digits, and a stranger's
// body builds no objects. The texts have one character for each byte. Only the level that is cut is
// checked, except by `isJson`. A megabyte of `{},` takes 7 ms, against 520 in JSON.parse with a reviver.

import { endOfPart, endOfString, isOpening } from '../../../client/contract/json-text.ts'

export interface Part {
  /** Of a member of an object. */
  readonly name: string
  /** That name as it was written, with its quotes. */
  readonly key: string
  readonly value: string
}

const isSpace = (code: number) => code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09

const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y

export function jsonTextOf(body: Buffer): string {
  const text = body.toString('latin1')
  return trimmed(text, text.startsWith('\xef\xbb\xbf') ? 3 : 0, text.length)
}

/** The elements of an array, or the members of an object. Throws SyntaxError. */
export function* partsOf(json: string): Generator<Part> {
  const isObject = json[0] === '{'
  const last = json.length - 1
  if (json[last] !== (isObject ? '}' : ']')) throw new SyntaxError('the text is cut off')
  if (trimmed(json, 1, last) === '') return
  for (let from = 1, to = 0; to < last; from = to + 1) {
    to = endOfPart(json, from)
    const part = trimmed(json, from, to)
    if (part === '' || (to !== last && json[to] !== ',')) throw new SyntaxError('no list')
    yield isObject ? memberOf(part) : { name: '', key: '', value: part }
  }
}

/** The text of the value at a dotted path. Of two members with one name, the last counts, as in JSON.parse. */
export function textAt(json: string, path: string): string | undefined {
  let text: string | undefined = json
  try {
    for (const wanted of path.split('.')) {
      const container: string = text ?? ''
      if (!isOpening(container.charCodeAt(0))) return undefined
      let index = 0
      text = undefined
      for (const { name, value } of partsOf(container)) {
        if (container[0] === '[' ? String(index++) === wanted : name === wanted) text = value
      }
    }
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
  return text
}

/** `textAt` for many paths, which cuts what they have in common only once. */
export function textsIn(json: string): (path: string) => string | undefined {
  const texts = new Map<string, string | undefined>([['', json]])
  const textOf = (path: string): string | undefined =>
    texts.getOrInsertComputed(path, () => {
      const dot = path.lastIndexOf('.')
      return textAt(textOf(path.slice(0, Math.max(dot, 0))) ?? '', path.slice(dot + 1))
    })
  return textOf
}

/** Whether JSON.parse would take it. That needs 20 bytes of heap for each byte of `{},`. */
export function isJson(json: string): boolean {
  /** The code of the bracket that closes each open level. */
  const closers = new Uint8Array(json.length)
  let [at, depth] = [0, 0]
  const skip = (code: number): boolean => {
    while (isSpace(json.charCodeAt(at))) at++
    if (json.charCodeAt(at) !== code) return false
    at++
    return true
  }
  const skipString = (): boolean => {
    if (!skip(0x22)) return false
    const start = at - 1
    at = endOfString(json, start) + 1
    return parsed(json.slice(start, at)) !== undefined
  }
  for (;;) {
    if (closers[depth - 1] === 0x7d && !(skipString() && skip(0x3a))) return false
    const closer = skip(0x7b) ? 0x7d : skip(0x5b) ? 0x5d : null
    if (closer !== null) {
      if (!skip(closer)) {
        closers[depth++] = closer
        continue
      }
    } else if (json[at] === '"') {
      if (!skipString()) return false
    } else {
      LITERAL.lastIndex = at
      if (!LITERAL.test(json)) return false
      at = LITERAL.lastIndex
    }
    while (depth > 0 && skip(closers[depth - 1]!)) depth--
    if (depth === 0) return trimmed(json, at, json.length) === ''
    if (!skip(0x2c)) return false
  }
}

function parsed(string: string): string | undefined {
  try {
    return JSON.parse(string)
  } catch {
    return undefined
  }
}

/** A string's content, or a number's digits. */
export function scalarOf(json: string | undefined): string | undefined {
  if (json === undefined || json[0] !== '"') return /^-?\d/.test(json ?? '') ? json : undefined
  try {
    return stringOf(json) || undefined
  } catch {
    return undefined
  }
}

function stringOf(json: string): string {
  return JSON.parse(/[\x80-\xff]/.test(json) ? Buffer.from(json, 'latin1').toString() : json)
}

function memberOf(text: string): Part {
  const key = text.slice(0, endOfString(text, 0) + 1)
  const rest = trimmed(text, key.length, text.length)
  if (key[0] !== '"' || rest[0] !== ':') throw new SyntaxError('no member')
  const name = /[\\\x80-\xff]/.test(key) ? stringOf(key) : key.slice(1, -1)
  return { name, key, value: trimmed(rest, 1, rest.length) }
}

/** `trim()` would also take the byte A0, which can end a character in UTF-8. */
function trimmed(text: string, start: number, end: number): string {
  let [from, to] = [start, end]
  while (from < to && isSpace(text.charCodeAt(from))) from++
  while (from < to && isSpace(text.charCodeAt(to - 1))) to--
  return text.slice(from, to)
}
