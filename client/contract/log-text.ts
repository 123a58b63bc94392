// What the text of a log line says beside its time: its level, and its fields if it is logfmt.

import { LEVEL_WORDS, type Level, levelNamed } from './log-record.mjs'

/** Further on, a word such as ERROR is part of the message. */
const LEVEL_CHARACTERS_MAX = 160

/** The priority of syslog, and the letter of glog and of logcat. */
const CODE = /^(?:<(\d{1,3})>|([IWEF])\d{4,8} |\d\d-\d\d [\d:.]{8,18} [\d ]{0,16}([VDIWEF])[ /])/
const LETTERS: Readonly<Record<string, Level>> = {
  ...{ V: 'trace', D: 'debug', I: 'info' },
  ...{ W: 'warn', E: 'error', F: 'fatal' },
}
const WORD = new RegExp(
  String.raw`(?<![\w/-])(?:${[...LEVEL_WORDS.keys()].join('|')})(?![\w/=-])`,
  'gi',
)
/** The others are also words of prose: "Alert sent", "fine: 20 EUR". */
const USUAL_WORD = /^(?:trace|debug|info|notice|warn|warning|error|fatal|panic)$/i

/** The first word that stands out as a level: in capitals, in brackets, before a colon, or after the time. */
export function levelInText(line: string): Level | undefined {
  const head = headOf(line, LEVEL_CHARACTERS_MAX)
  const [, priority, glog, logcat] = CODE.exec(head) ?? []
  if (priority !== undefined) return levelNamed(Number(priority) % 8)
  const letter = glog ?? logcat
  if (letter !== undefined) return LETTERS[letter]

  WORD.lastIndex = 0
  for (let match = WORD.exec(head); match !== null; match = WORD.exec(head)) {
    const [word] = match
    const [before, next] = [head.slice(0, match.index), head[WORD.lastIndex] ?? '']
    const standsOut =
      word === word.toUpperCase() ||
      (/[[<|:]$/.test(before) && /[\]>|]/.test(next)) ||
      /level(?:=|="|": ?")$/.test(before) ||
      (USUAL_WORD.test(word) && (next === ':' || !/[a-z]/.test(before)))
    if (standsOut) return levelNamed(word)
  }
  return undefined
}

/** The beginning of a line, without the colours of a terminal and the no-break spaces of a web page. */
export function headOf(line: string, characters: number): string {
  const head = line.slice(0, characters).replaceAll('\xa0', ' ')
  return head.includes(ESCAPE) ? head.replaceAll(COLOUR, '') : head
}

const ESCAPE = '\x1b'
const COLOUR = new RegExp(`${ESCAPE}\\[[\\d;]{0,20}m`, 'g')

const PAIR = /([\w.@/-]+)=(?:("[^"\\]*(?:\\.[^"\\]*)*")|([^\s"]*))(?: +|$)/y

/** Null unless the whole line is two or more `key=value`. */
export function logfmtFields(line: string): [key: string, value: string][] | null {
  const fields: [string, string][] = []
  for (PAIR.lastIndex = 0; PAIR.lastIndex < line.length; ) {
    const [, key, quoted, bare] = PAIR.exec(line) ?? []
    if (key === undefined) return null
    fields.push([key, bare ?? unquoted(quoted!)])
  }
  return fields.length > 1 ? fields : null
}

const unquoted = (quoted: string): string => unescaped(quoted.slice(1, -1))

/** Resolves the escapes of JSON. Any other backslash stays, and half a surrogate pair becomes U+FFFD. */
export const unescaped = (text: string): string =>
  text
    .replaceAll(/\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/g, (written) => JSON.parse(`"${written}"`))
    .toWellFormed()
