// What stands around a program's line: the stamps of container runtimes, and the prefixes of
// `docker compose logs` and of syslog.

import { uncoloured } from './colours.mjs'
import { levelNamed } from './log-level.mjs'

export interface Wrapper {
  /** The line of the program. */
  readonly content: string
  /** When the wrapper saw the line, as it has written that, or ''. */
  readonly stamp: string
  /** Lines of different streams never belong to one record. */
  readonly stream: string
  /** The runtime has cut the line, and the next one of this stream goes on with it. */
  readonly isPartial: boolean
  /** People are used to reading the line with this prefix. */
  readonly isReadable: boolean
  readonly fields: Readonly<Record<string, string>>
}

const RFC_3339 = String.raw`\d{4}-\d\d-\d\dT[\d:.+Z-]{9,24}`
const CRI = new RegExp(`^(${RFC_3339}) (stdout|stderr) ([FP])(?: |$)`)
/** `docker logs --timestamps` and `kubectl logs --timestamps`. */
const STAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z)(?: |$)/
const COMPOSE = /^([a-z][\w.-]{0,99})( {1,64})\|(?: |$)/
const SYSLOG = new RegExp(
  String.raw`^([A-Z][a-z]{2} [ \d]\d [\d:.]{8,15}|${RFC_3339}) ([\w.-]{1,64}) (([\w./@()-]{1,64})(?:\[\d{1,9}\])?):(?: |$)`,
)

/** Null for a line without a prefix. */
export function prefixOf(coloured: string): Wrapper | null {
  // A fragment keeps its colours, because the cut may lie within a code.
  const cri = CRI.exec(coloured)
  if (cri !== null)
    return ofRuntime(coloured.slice(cri[0].length), cri[1]!, cri[2]!, cri[3] === 'P')

  const line = uncoloured(coloured)
  const syslog = SYSLOG.exec(line)
  if (syslog !== null && isOfSyslog(syslog)) {
    const [prefix, stamp = '', host = '', process, program = ''] = syslog
    const content = withControls(line.slice(prefix.length))
    return readable(content, stamp, `${host} ${process}`, { host, program })
  }

  const compose = COMPOSE.exec(line)
  const isCompose =
    compose !== null &&
    (/[-_]\d{1,4}$/.test(compose[1]!) || (compose[2] !== ' ' && !levelNamed(compose[1])))
  const rest = isCompose ? line.slice(compose[0].length) : line
  const stamp = STAMP.exec(rest)
  if (!isCompose && stamp === null) return null
  const container = isCompose ? compose[1]! : ''
  return readable(
    rest.slice(stamp?.[0].length),
    stamp?.[1] ?? '',
    container,
    isCompose ? { container } : {},
  )
}

/** rsyslog writes a tab as `#011`, and an escape as `#033`. JSON and logfmt have no bare tabs. */
function withControls(content: string): string {
  if (!content.includes('#0') || /^(?:\{"|\w{1,32}=)/.test(content)) return content
  return content.replaceAll('#011', '\t').replaceAll('#033[', '\x1b[')
}

const UTF_8 = new TextDecoder()

/** journalctl writes a message with colours or other unprintable bytes as an array of numbers. */
export function journalWrapperOf(bytes: unknown): Wrapper | null {
  if (!Array.isArray(bytes) || !bytes.every((byte) => typeof byte === 'number')) return null
  const message = withoutNewline(uncoloured(UTF_8.decode(Uint8Array.from(bytes))))
  return readable(message, '', '', { message })
}

/** Without a pid, only the stamps of rsyslog tell it from the `TIME logger word:` of any program. */
function isOfSyslog([, stamp = '', host = '', process, program = '']: RegExpExecArray): boolean {
  if (levelNamed(host) !== undefined) return false
  if (process !== program) return true
  if (levelNamed(program) !== undefined || !/^[A-Z]|\.\d{6}[+-]/.test(stamp)) return false
  if (/(?:Error|Exception)$/.test(program)) return false
  return MACHINE.test(host) || !(/[A-Z]/.test(host) || /^[A-Z][a-z]+$/.test(program))
}

/** Unlike `Connection` in `Connection failed:`, no sentence begins with such a name. */
const MACHINE = /^(?!Thread-|Process-)[A-Za-z][A-Za-z.]*(?:\d|-[A-Z\d])/

/** Of a line of Docker's json-file driver. Null for any other object. */
export function dockerWrapperOf(line: string, object: Record<string, unknown>): Wrapper | null {
  if (!line.startsWith('{"log":')) return null
  const { log, stream, time } = object
  if (typeof log !== 'string' || typeof stream !== 'string' || typeof time !== 'string') return null
  // Shippers keep this form, but drop the newline.
  const isPartial = !log.endsWith('\n') && log.length >= DOCKER_FRAGMENT_CHARACTERS_MIN
  return ofRuntime(withoutNewline(log).toWellFormed(), time, stream, isPartial)
}

/** Docker cuts a line at 16 KiB, and a UTF-16 code unit takes at most three bytes. */
const DOCKER_FRAGMENT_CHARACTERS_MIN = 5_400

export function withoutNewline(line: string): string {
  const text = line.endsWith('\n') ? line.slice(0, -1) : line
  return text.endsWith('\r') ? text.slice(0, -1) : text
}

function ofRuntime(content: string, stamp: string, stream: string, isPartial: boolean): Wrapper {
  return { content, stamp, stream, isPartial, isReadable: false, fields: { stream } }
}

function readable(
  content: string,
  stamp: string,
  stream: string,
  fields: Wrapper['fields'],
): Wrapper {
  return { content, stamp, stream, isPartial: false, isReadable: true, fields }
}
