// The formats of times in log lines, as expressions whose groups are named after the directives of
// strptime. No format that we know by ourselves leaves the order of day and month open.

export const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ')

const EPOCH = String.raw`(?<s>[12]\d{9}(?:\d{3}){0,3}(?:\.\d{1,9})?)`
const OFFSET = String.raw`[+-](?:0\d|1[0-4])`
/** In syslog, a host follows the time, and may be called `pm-01` or `utc.example`. */
const NO_HOST = String.raw`(?!(?<= \w{1,3})(?!-(?:0\d|1[0-4]):?[034][05]\b|-(?:debug|info|warn|error)\b)[-.]\w)`
const DIRECTIVES: Readonly<Record<string, string>> = {
  Y: String.raw`(?<Y>19[7-9]\d|2\d{3})`,
  y: String.raw`(?<y>\d\d)`,
  m: '(?<m>1[0-2]|0?[1-9])',
  b: `(?<b>${MONTHS.join('|')})[a-z]{0,6}`,
  d: String.raw`(?<d>3[01]|[12]\d|0?[1-9])`,
  a: '(?:mon|tue|wed|thu|fri|sat|sun)[a-z]{0,6}',
  H: String.raw`(?<H>2[0-3]|[01]?\d)`,
  M: String.raw`(?<M>[0-5]?\d)`,
  S: String.raw`(?<S>60|[0-5]?\d)`,
  f: String.raw`(?<f>\d{1,9})\d{0,9}`,
  L: String.raw`(?<L>\d{1,3})`,
  p: String.raw`(?<p>[ap])m\b${NO_HOST}`,
  z: String.raw`(?<z>(?:UTC|GMT)?${OFFSET}(?::?[0-5]\d)?|(?:Z|UTC|GMT)\b${NO_HOST})`,
  s: EPOCH,
}
const ALIASES: Readonly<Record<string, string>> = {
  ...{ F: '%Y-%m-%d', T: '%H:%M:%S', B: '%b', A: '%a', e: '%d', I: '%H', Z: '%z' },
}

/** In `%m%d`, only the leading zeros tell where a number ends. */
function compiled(pattern: string, flags: string): RegExp {
  const source = pattern.replaceAll(/%(.)/g, (_, letter: string, at: number) => {
    const touches = pattern[at - 2] === '%' || pattern[at + 2] === '%'
    const own = DIRECTIVES[letter] ?? letter
    return touches && 'mdHMS'.includes(letter) ? own.replace(/(?<=[0\]])\?/, '') : own
  })
  return new RegExp(String.raw`(?<!\d)${source}(?!\d)`, flags)
}

/** After a space, `-12` is more likely a number than an offset: time-zone-names.ts decides that. */
const ZONE = String.raw`(?:(?: (?![+-]\d\d(?!:?[034][05])))?%z)?`
/** Not any capitals, because syslog has a host there. */
const ZONE_NAME = '(?:[CEMPW][DES]T|[CEW]EST|[BIJK]ST|A[CEW][DS]T|MSK|WIB|WITA?)'
const CLOCK = `%H:%M(?::%S(?:[.,]%f)?)?(?: %p)?${ZONE}`
const ACCESS_LOG = `%d/%b/%Y[: ]${CLOCK}`

/** Each is sticky. */
export const KNOWN_FORMATS: readonly RegExp[] = [
  `%Y[-/.]%m[-/.]%d(?:[T_\t]| {1,2})${CLOCK}`, // RFC 3339, log4j, nginx, Go, CRI
  `%a %b {1,2}%d ${CLOCK}(?:(?<N> [A-Z]{3,4})? %Y(?![^ \\]:]))?`, // Apache's errors, date(1)
  `%b {1,2}%d ${CLOCK}(?:(?<N> ${ZONE_NAME})? %Y(?![^ \\]:]))?`, // syslog
  ACCESS_LOG,
  `(?:%a, )?%d[- ]%b[- ]%Y ${CLOCK}`, // Tomcat, PHP, Redis, RFC 2822
  `%b %d,? %Y,? ${CLOCK}`, // java.util.logging
  `[IWEF](?:%Y)?%m%d ${CLOCK}`, // glog
  String.raw`%m-%d %H:%M:%S\.%f(?= [\d ]{0,16}[VDIWEF][ /])`, // logcat
  `%Y%m%d[T]%H%M%S(?:[.,]%f)?${ZONE}`,
].map((pattern) => compiled(pattern, 'iy'))

export const EPOCH_FORMAT = new RegExp(String.raw`${EPOCH}(?![^\s\]])`, 'y')

/** Its brackets make it safe to find behind any host and user. */
export const ACCESS_LOG_FORMAT = compiled(String.raw`\[${ACCESS_LOG}\]`, 'i')

/** A date whose numbers do not say which is the day: `03/04/2026 10:00`, `260304 100000`. */
export const AMBIGUOUS_FORMAT =
  /\d\d?[-/.]\d\d?(?:[-/.](?:\d\d){1,2})?[ ,T:-]{1,3}\d\d?:\d\d(?::\d\d)?|\d{6} \d{6}\b/y

/** The expression for a format of strptime, or what is wrong with it, as the rest of a sentence. */
export function parseTimeFormat(format: string): RegExp | string {
  const whole = format.replaceAll(/%(.)/g, (written, letter: string) => ALIASES[letter] ?? written)
  const letters = [...whole.matchAll(/%(.?)/g)]
    .map(([, letter]) => letter!)
    .filter((one) => one !== '%')
  const unknown = letters.find((letter) => !Object.hasOwn(DIRECTIVES, letter))
  if (unknown !== undefined) {
    const known = [...Object.keys(DIRECTIVES), ...Object.keys(ALIASES)]
    return `has %${unknown}, but only these are known: %${known.join(' %')}`
  }
  const twice = letters.find((letter, place) => letters.indexOf(letter) !== place)
  if (twice !== undefined) return `has %${twice} twice; %m is the month, and %M the minute`
  const has = (some: string) => letters.some((letter) => some.includes(letter))
  if (!has('s') && !(has('mb') && has('d'))) return 'needs a month and a day (%m and %d), or %s'
  const pattern = whole.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll(/ +/g, ' {1,9}')
  return compiled(has('fL') ? pattern : pattern.replace('%S', '%S(?:[.,]%f)?'), 'i')
}
