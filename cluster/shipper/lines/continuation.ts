// Decides whether a line continues the record before it: only if it looks like a continuation, and has
// no level, time or field that the record would hide.
//
// It never looks ahead, so a file is cut at the same lines however its bytes arrive.

import type { TextFormat } from '../../../client/contract/logs/log-formats.ts'
import {
  CRASH,
  isAtLeast,
  type Level,
  levelNamed,
} from '../../../client/contract/logs/log-level.mjs'

/** What the last line of a record lets us expect. */
export type Expecting =
  /** Only empty lines: after JSON, logfmt, or the end of a crash. */
  | 'nothing'
  | 'indented'
  /** The second line of java.util.logging. */
  | 'level'
  /** The line of source that Node.js quotes, and then its exception. */
  | 'source'
  | 'exception'
  /** The same behind a path without an extension, which only the caret under the source shows to be a crash. */
  | 'possibleSource'
  | 'caret'
  /** More of an exception's message, or its first frame. */
  | 'message'
  | 'frames'
  | 'pythonFrames'
  | 'pythonEnd'
  | 'goFrames'

export interface Shape {
  readonly expecting: Expecting
  readonly level: Level | undefined
  /** The process of PostgreSQL that has written it. */
  readonly pid: string | undefined
  /** For how many lines it has expected the same. */
  readonly waited: number
}

export interface Seen {
  readonly text: string
  readonly level: Level | undefined
  readonly hasTime: boolean
  readonly hasFields: boolean
  readonly isRequest: boolean
  readonly part: TextFormat['part']
}

/** An exception without frames must not swallow the log. */
const MESSAGE_LINES_MAX = 20

const POSTGRES = /^[^[]{0,48}\[(\d{1,9})[\]-][^:]{0,140}[A-Z]{3}: {2}/
const POSTGRES_DETAIL = /[ :](?:DETAIL|HINT|STATEMENT|CONTEXT|QUERY|LOCATION): {2}/
const JAVA_HEADER = /^\S{3,5} \d\d, \d{4} [\d:]{7,8}\s[AP]M [\w$.]{1,200}(?: [\w$<>]{1,200})?$/
const LEADING_WORD = /^\s{0,16}(?:\[(\w{3,8}) ?\]|([A-Z]{3,8})\b)/
const FRAME = /^(?:\s{1,16}at [^:(]{0,300}[:(]|\tfrom |#\d{1,4} )/
const SCRIPT = /^(?:file:\/\/)?(?:\/[^/:\s]{1,80}){0,16}\/[\w-]{1,40}:\d{1,7}$/
const PYTHON_FRAME = /^ {2}File "/
const CLOSING = /^[\]})]/
const CAUSE = /^(?:Caused by|Suppressed|Wrapped by|Stack trace|stack backtrace):|^\.\.\. \d/
const IN_TRACE =
  /^(?:Emitted 'error' event|--- End of |----- JavaScript stack|\d{1,3}: \S|PHP {1,3}(?:Stack trace:|\d)|Next \S{1,99}: )/
const LAST_OF_CRASH = /^(?:Node\.js v\d|exit status \d|note: (?:run with|Some details))/
const PYTHON_CHAIN = /^(?:During handling of the above|The above exception was the direct)/
/** Of SQLAlchemy and psycopg. */
const PYTHON_DETAIL =
  /^(?:\[(?:SQL|parameters):|\(Background on|(?:DETAIL|HINT|CONTEXT|LINE \d{1,9}):)/
/** Lists, the diffs of unittest, and the messages of configparser, PyYAML and httpx. */
const PYTHON_MESSAGE =
  /^(?:[-+?*] |['"]|file: '|expected |found |could not find |For more information )/
const GO_START = /^(?:goroutine \d|runtime stack:)/
const GO_FRAME =
  /^(?:created by |panic\(|\.\.\.\d{0,9} ?\w|\w{2,6} {1,6}0x|[\w/~%-]{1,200}\.[^\s(]{0,300}(?:\(|$))/
/** Between the first line of a crash and its frames. */
const PREAMBLE = /^(?:fatal error: |runtime: |\[signal |FATAL ERROR: |PC=0x)/

/** Of a record that begins with this line. */
export function shapeOf({ text, level, hasTime, hasFields, part }: Seen): Shape {
  const pid = hasTime && text.includes(':  ') ? POSTGRES.exec(text)?.[1] : undefined
  const shape = (expecting: Expecting, own = level): Shape => ({
    expecting,
    level: own,
    pid,
    waited: 0,
  })
  if (hasFields) return shape('nothing')
  if (hasTime) return JAVA_HEADER.test(text) ? shape('level') : shape('indented')
  if (part === 'exception') return shape('message')
  // Python reports a syntax error without a first line.
  if (PYTHON_FRAME.test(text)) return shape('pythonFrames', 'error')
  if (level === undefined && SCRIPT.test(text)) return shape('possibleSource')
  return shape((isAtLeast(level, 'error') && afterCrash(text)) || 'indented')
}

/** Null unless a report begins with this line. */
function afterCrash(text: string): Expecting | null {
  const { python, go, node, uncaught, thrown, signal } = CRASH.exec(text)?.groups ?? {}
  if (python) return 'pythonFrames'
  if (node) return 'source'
  if (go) return GO_START.test(text) ? 'goFrames' : 'message'
  // Any script may print "Error: …", but only a runtime names a package.
  if (uncaught || thrown?.includes('.')) return 'message'
  return thrown || signal ? 'frames' : null
}

/** Of the record with this line. Null if the line begins another one. */
export function continued(record: Shape, line: Seen): Shape | null {
  const expecting = expectedAfter(record, line)
  if (expecting === null) return null
  const isTrace = !['indented', 'nothing', 'level', 'caret'].includes(expecting)
  const level =
    record.expecting === 'level' ? line.level : (record.level ?? (isTrace ? 'error' : undefined))
  return {
    expecting,
    level,
    pid: record.pid,
    waited: expecting === record.expecting ? record.waited + 1 : 0,
  }
}

function expectedAfter(record: Shape, line: Seen): Expecting | null {
  const { expecting, pid } = record
  const { text } = line
  if (pid !== undefined && isDetailOf(pid, text)) return expecting
  if (expecting === 'level') return /^\p{Lu}{4,13}: /u.test(text) ? 'indented' : null
  if (expecting === 'possibleSource') return mayBeSource(line) ? 'caret' : null
  if (expecting === 'caret') return /^\^+$/.test(text.trim()) ? 'exception' : null
  if (line.isRequest) return null
  // Sidekiq logs the frames of a failed job as a warning.
  const least = line.part === 'frame' ? 'warn' : 'error'
  if (line.part !== undefined && expecting !== 'nothing' && isAtLeast(record.level, least)) {
    if (line.part === 'gap') return expecting
    if (line.part === 'frame') return 'frames'
    if (expecting === 'indented') return 'message'
  }
  const isIndented = /^(?:\s|$)/.test(text)
  if (expecting === 'source' && !line.hasTime) return 'exception'
  if (!isIndented && (line.hasTime || line.hasFields)) {
    // The message of an exception may begin with a date, or be JSON.
    const isMessage = line.hasTime
      ? CRASH.test(text) && expecting === 'pythonFrames'
      : line.level === undefined &&
        (expecting === 'message' || expecting === 'exception') &&
        text.startsWith('{')
    if (!isMessage) return null
  }
  if (text.trim() === '') return expecting
  if (expecting === 'nothing') return null
  if (expecting === 'indented') return afterMessage(record, line, isIndented)
  return isIndented && !CRASH.test(text) ? indentedInTrace(expecting, text) : inTrace(record, line)
}

const mayBeSource = ({ text, hasTime, hasFields }: Seen): boolean =>
  !hasTime &&
  !hasFields &&
  /^\s|[(=;]|^(?:throw|import) /.test(text) &&
  leadingLevelOf(text) === undefined &&
  !CRASH.test(text)

function isDetailOf(pid: string, text: string): boolean {
  const match = POSTGRES.exec(text)
  return text.startsWith('\t') || (match?.[1] === pid && POSTGRES_DETAIL.test(match[0]))
}

/** A logger prints an exception behind an error. Behind anything else, it is a crash of its own. */
function afterMessage({ level }: Shape, line: Seen, isIndented: boolean): Expecting | null {
  const { text } = line
  const isError = isAtLeast(level, 'error')
  const crash = CRASH.exec(text)?.groups
  if (crash?.python || PYTHON_FRAME.test(text)) return isError ? 'pythonFrames' : null
  if (crash?.thrown)
    return isError || (level === 'warn' && crash.thrown.includes('.')) ? afterCrash(text) : null
  if (isError && (GO_START.test(text) || GO_FRAME.test(text))) return 'goFrames'
  if ((isIndented && FRAME.test(text)) || CAUSE.test(text)) return 'frames'
  if (line.hasTime || line.hasFields || leadingLevelOf(text) !== undefined) return null
  return isIndented || CLOSING.test(text) ? 'indented' : null
}

function indentedInTrace(expecting: Expecting, text: string): Expecting | null {
  // Some loggers align their levels to the right.
  if (/^ (?:INFO|WARN) /.test(text)) return null
  if (expecting === 'pythonFrames') return /^ {4}\+-{30}/.test(text) ? 'pythonEnd' : expecting
  return FRAME.test(text) ? 'frames' : expecting
}

function inTrace({ expecting, waited }: Shape, { text, level }: Seen): Expecting | null {
  const crash = CRASH.exec(text)?.groups
  if (LAST_OF_CRASH.test(text)) return 'nothing'
  if (expecting === 'pythonFrames') {
    if (leadingLevelOf(text) !== undefined || (crash && !crash.thrown)) return null
    return / validation errors?\b|:$/.test(text) ? 'message' : 'pythonEnd'
  }
  if (PYTHON_CHAIN.test(text) || CAUSE.test(text)) return 'message'
  if (expecting === 'pythonEnd')
    return PYTHON_DETAIL.test(text) || (level === undefined && PYTHON_MESSAGE.test(text))
      ? expecting
      : null
  if (GO_START.test(text)) return 'goFrames'
  if (expecting === 'goFrames') return GO_FRAME.test(text) && !crash ? expecting : null
  if (IN_TRACE.test(text) || FRAME.test(text)) return 'frames'
  if (expecting === 'frames') return CLOSING.test(text) ? expecting : null
  if (crash?.python) return waited < 2 ? 'pythonFrames' : null
  if (expecting === 'exception' && level !== undefined && leadingLevelOf(text) === undefined)
    return 'message'
  return waited < MESSAGE_LINES_MAX && (level === undefined || PREAMBLE.test(text))
    ? expecting
    : null
}

function leadingLevelOf(text: string): Level | undefined {
  const match = LEADING_WORD.exec(text)
  return levelNamed(match?.[1] ?? match?.[2])
}
