// The levels as identity.ts reads them. Fingerprints depend on them, so they never change;
// client/contract/logs/log-level.mjs has the reading that users see.

import { type Level, levelAt } from '../../../client/contract/logs/log-level.mjs'

const NAMES = [
  'trace|trc|verbose|vrb|finest|finer|silly',
  'debug|dbg|dbug|fine',
  'info|inf|information|informational|notice',
  'warn|wrn|warning',
  'error|err|eror|severe',
  'fatal|ftl|crit|critical|alert|emerg|emergency|panic|dpanic',
]
const WORDS = new Map(NAMES.flatMap((words, rank) => words.split('|').map((word) => [word, rank])))
const CAPITALS = new Map([...WORDS].map(([word, rank]) => [word.toUpperCase(), levelAt(rank)]))
const SYSLOG_RANKS = [5, 5, 5, 4, 3, 2, 2, 1]

export function levelNamed(value: unknown): Level | undefined {
  const rank = rankOf(value)
  return rank === undefined ? undefined : levelAt(rank)
}

function rankOf(value: unknown): number | undefined {
  if (typeof value === 'number')
    return value >= 10 && value <= 60 ? value / 10 - 1 : SYSLOG_RANKS[value]
  if (typeof value !== 'string' || value.length > 16) return undefined
  const usual = WORDS.get(value)
  if (usual !== undefined) return usual
  const word = value.toLowerCase()
  return (
    WORDS.get(word) ??
    (/^\d\d?$/.test(word) ? rankOf(Number(word)) : WORDS.get(word.replace(/[2-4]$/, '')))
  )
}

const LEVEL_CHARACTERS_MAX = 160

const CODE = /^(?:<(\d{1,3})>|([IWEF])\d{4,8} |\d\d-\d\d [\d:.]{8,18} [\d ]{0,16}([VDIWEF])[ /])/
const LETTERS: Readonly<Record<string, Level>> = {
  ...{ V: 'trace', D: 'debug', I: 'info' },
  ...{ W: 'warn', E: 'error', F: 'fatal' },
}
const WORD = new RegExp(String.raw`(?<![\w/-])(?:${NAMES.join('|')})(?![\w/=-])`, 'gi')
const USUAL_WORD = /^(?:trace|debug|info|notice|warn|warning|error|fatal|panic)$/i

export function levelInText(line: string): Level | undefined {
  const head = headOf(line, LEVEL_CHARACTERS_MAX)
  const code = CODE.exec(head)
  if (code?.[1] !== undefined) return levelNamed(Number(code[1]) % 8)
  const letter = code?.[2] ?? code?.[3]
  if (letter !== undefined) return LETTERS[letter]

  WORD.lastIndex = 0
  for (let match = WORD.exec(head); match !== null; match = WORD.exec(head)) {
    const word = match[0]
    if (CAPITALS.has(word)) return CAPITALS.get(word)
    const [before, next] = [head.slice(0, match.index), head[WORD.lastIndex] ?? '']
    const standsOut =
      (/[[<|:]$/.test(before) && /[\]>|]/.test(next)) ||
      /level(?:=|="|": ?")$/.test(before) ||
      (USUAL_WORD.test(word) && (next === ':' || !/[a-z]/.test(before)))
    if (standsOut) return levelNamed(word)
  }
  return undefined
}

export function headOf(line: string, characters: number): string {
  const start = line.slice(0, characters)
  const head = start.includes('\xa0') ? start.replaceAll('\xa0', ' ') : start
  return head.includes(ESCAPE) ? head.replaceAll(COLOUR, '') : head
}

const ESCAPE = '\x1b'
const COLOUR = new RegExp(`${ESCAPE}\\[[\\d;]{0,20}m`, 'g')
