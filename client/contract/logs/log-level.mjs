// The levels of log records: their names, and how the text of a line shows one.
//
// This is JavaScript, because the explorer loads it as it is. Columns store what it finds, so a change
// needs a new VERSION in node/machine/columns/head.ts.

import { uncoloured } from './colours.mjs'

/** In ascending order. */
export const LEVELS = /** @type {const} */ (['trace', 'debug', 'info', 'warn', 'error', 'fatal'])

/** @typedef {(typeof LEVELS)[number]} Level */

/** By rank. */
const NAMES = [
  'trace|trc|trce|verbose|vrb|finest|finer|silly',
  'debug|dbg|dbug|debu|fine',
  'info|inf|information|informational|notice',
  'warn|wrn|warning',
  'error|err|eror|erro|severe',
  'fatal|ftl|fata|crit|critical|alert|emerg|emergency|panic|dpanic',
]
const WORDS = new Map(
  NAMES.flatMap((words, rank) => words.split('|').map((word) => [word, levelAt(rank)])),
)
const WORD_LENGTH_MAX = 32
/** Syslog counts from 0, an emergency, to 7. */
const SYSLOG_RANKS = [5, 5, 5, 4, 3, 2, 2, 1]

/**
 * @param {unknown} value a word in any case, or a number of pino or syslog
 * @returns {Level | undefined}
 */
export function levelNamed(value) {
  if (typeof value === 'number') {
    const rank = value >= 10 && value <= 60 ? value / 10 - 1 : SYSLOG_RANKS[value]
    return rank === undefined ? undefined : levelAt(rank)
  }
  if (typeof value !== 'string' || value.length > WORD_LENGTH_MAX) return undefined
  const usual = WORDS.get(value)
  if (usual !== undefined) return usual
  const word = value.toLowerCase()
  return (
    WORDS.get(word) ??
    (/^\d\d?$/.test(word)
      ? levelNamed(Number(word))
      : // OpenTelemetry has ERROR2 to ERROR4, and slog ERROR+4.
        WORDS.get(uncoloured(word).replace(/(?:[2-4]|[+-]\d\d?| )$/, '')))
  )
}

/** @param {number} rank */
export function levelAt(rank) {
  return /** @type {Level} */ (LEVELS[Math.floor(rank)])
}

/** @type {(level: Level | undefined, least: Level) => boolean} */
export const isAtLeast = (level, least) =>
  level !== undefined && LEVELS.indexOf(level) >= LEVELS.indexOf(least)

/** Further on, a word such as ERROR is part of the message. */
const LEVEL_CHARACTERS_MAX = 160
/** The priority of syslog, and the marks of glog, logcat and .NET. */
const CODE =
  /^(?:<(\d{1,3})>|([IWEF])\d{4,8} |\d\d-\d\d [\d:.]{8,18} [\d ]{0,16}([VDIWEF])[ /]|[\d:.TZ -]{0,32}(trce|dbug|fail|crit): )/
/** @type {Readonly<Record<string, Level>>} */
export const LEVEL_MARKS = {
  ...{ V: 'trace', D: 'debug', I: 'info', W: 'warn', E: 'error', F: 'fatal' },
  ...{ fail: 'error', log: 'info', note: 'info' },
}
/** PostgreSQL writes `LOG:  `, and MySQL `[Note]`. */
const WORD = new RegExp(
  String.raw`(?<![\w/-])(?:${NAMES.join('|')}|log(?=: {2})|note(?=\]))(?![\w/=-])`,
  'gi',
)
/** The others are also words of prose: "Alert sent", "fine: 20 EUR". */
const USUAL_WORD = /^(?:trace|debug|info|notice|warn|warning|error|fatal|panic)$/i
const SERVER_ERROR = / HTTP\/\d(?:\.\d)?" 5\d\d\b/

/**
 * By its first line. A crash, and a request that got a 5xx, are errors.
 * @param {string} text
 * @returns {Level | undefined}
 */
export function levelInText(text) {
  const end = text.indexOf('\n')
  const line = end === -1 ? text : text.slice(0, end)
  const head = headOf(line, LEVEL_CHARACTERS_MAX)
  const level = markedLevel(head)
  if (isAtLeast(level, 'error')) return level
  if (!/^\d{4}[-/]/.test(head) && CRASH.test(head)) return 'error'
  if ((level ?? 'info') === 'info' && SERVER_ERROR.test(line)) return 'error'
  if (head.includes(GO_SERVER_PANIC)) return 'error'
  return level ?? (CRASH_WITHIN.test(head) ? 'error' : undefined)
}

/**
 * The first word that stands out as a level: in capitals, in brackets, before a colon, or after the time.
 * @param {string} head
 */
function markedLevel(head) {
  const code = CODE.exec(head)
  if (code?.[1] !== undefined) return levelNamed(Number(code[1]) % 8)
  const mark = code?.[2] ?? code?.[3] ?? code?.[4]
  if (mark !== undefined) return LEVEL_MARKS[mark] ?? levelNamed(mark)

  WORD.lastIndex = 0
  for (let match = WORD.exec(head); match !== null; match = WORD.exec(head)) {
    const word = match[0]
    const [before, next] = [head.slice(0, match.index), head[WORD.lastIndex] ?? '']
    // Within JSON, a word is a value of some other field.
    const standsOut = before.includes('{"')
      ? /(?:level|levelname|severity)": ?"$/i.test(before)
      : word === word.toUpperCase() ||
        (/[[<|:]$/.test(before) && /[\]>|]/.test(next)) ||
        /level(?:=|="|": ?")$/.test(before) ||
        (USUAL_WORD.test(word) && (next === ':' || !/[a-z]/.test(before)))
    if (standsOut) return levelNamed(word) ?? LEVEL_MARKS[word.toLowerCase()]
  }
  return undefined
}

/** How runtimes begin the report of an exception or a crash. The group tells how the report goes on. */
export const CRASH = new RegExp(
  `^(?:${[
    String.raw`(?<python>(?: {2}\+ Exception Group )?Traceback \(most recent call last\):)`,
    String.raw`(?<go>panic: |fatal error: |runtime: goroutine stack exceeds|unexpected fault address|SIG[A-Z]{3,4}: |goroutine \d{1,19} \[)`,
    String.raw`(?<node>(?:node:[\w/]{1,80}|\[(?:eval|stdin)\]|<anonymous_script>|(?:/|file:|[A-Z]:\\)[^:]{1,150}(?:\.[cm]?[jt]sx?|bin/[\w-]{1,40})):\d{1,7}$)`,
    String.raw`(?<uncaught>Exception (?:in thread|ignored in)|Unhandled [eE]xception[.:]|Fatal Python error: |PHP Fatal error: |thread '[^']{0,80}' (?:\(\d{1,9}\) )?panicked|<--- Last few GCs|----- Native stack trace|[^\s:]{1,150}\.rb:\d{1,7}:in )`,
    String.raw`(?<thrown>(?:Uncaught )?\[?[\w$.]{0,120}(?:Exception|Error|Throwable)(?:$|: | \[\w))`,
    '(?<signal>Segmentation fault|Aborted \\(core|Killed$|terminate called )',
  ].join('|')})`,
)
/** Go's HTTP server logs this at the level info. */
export const GO_SERVER_PANIC = ': panic serving '
const CRASH_WITHIN = /: segfault at |Out of memory: Kill|\(core dumped\)/

/**
 * The beginning of a line, without the colours of a terminal and the no-break spaces of a web page.
 * @param {string} line
 * @param {number} characters
 */
export function headOf(line, characters) {
  const head = line.slice(0, characters)
  return uncoloured(head.includes('\xa0') ? head.replaceAll('\xa0', ' ') : head)
}
