// What varies between lines of one cause, and becomes a placeholder in their pattern.
// Invariant: each run of letters and spaces in a result occurs in the line. The filter relies on it.
//
// This is JavaScript, because the explorer loads it as it is.

export const PLACEHOLDER = '<*>'

/** Without Thai, Chinese, Japanese and Korean, in which a number can touch a whole sentence. */
const WORD = /(?:[\w%-]|[^\P{L}A-Za-z\u0e00-\u0e7f\u3040-\ud7af])+/gu
const VARIES = /\d|^[a-f-]{8,}$/i
const ADDRESS = /(?<![\w.+-])[\w.+-]{1,64}@[\w-]{1,63}\.[\w.-]{1,190}/g
const TOKEN_LENGTH_MIN = 16
/** Such a key says that its value is an id, even one without digits. */
const NAMED_ID =
  /((?:\b|_)(?:id|user|username|token|session)=["']?|[a-z]I[dD]=["']?)[\p{L}.<*>_-]+/gu
/** The rest of a host name that has a number. */
const DOMAIN =
  /<\*>(?:\.[a-z-]{1,63}){0,5}\.(?:com|net|org|edu|gov|internal|local)(?:\.[a-z]{2})?(?![\w-]|\.\w)/g
/** Programs choose these by the size of the number. */
const UNIT =
  /<\*> (?:[kKMGT]i?B|B|[nµum]?s|sec|min|(?:byte|second|minute|hour|day)s?)(?![\p{L}=_-])/gu
const DATE_WORD =
  /\b(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?(?:(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)[ /]{1,2})?<\*>/g
const NEIGHBOURS = /<\*>(?:[ .,:/+]{1,2}<\*>)+/g

/** With the character before it. It ends at a space, a quote, a bracket, a comma, or a script without spaces. */
const URL_OR_PATH = /(\b[a-z]+:\/|[\s"'=([])(\/[\w/%~+=&?#@.:*$!\u00c0-\u04ff-]*)/g
const BEFORE_ROUTE = /(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) {1,8}"?$/
const CONTEXT_LENGTH = 20
const QUERY_VALUE = /([?&][\w.%[\]-]{1,64}=)[^\s"'&]+/g
const NUMBERED_WORD = /(?<![\w%-])[A-Za-z_%-]*\d[\w%-]*/g

/** The last number of a match stays, because another code is another cause. */
const CODES = [
  /(?:[Ss]tatus(?: of)?|STATUS|HTTP|[Rr]esponded(?: with)?)["'=: (]{1,4}[1-5]\d\d/g,
  /(?:\bcode|(?:exit|with) status)["'=: (]{1,4}-?\d{1,3}|signal[=: ]{1,2}\d\d?|\bcode=\d{4,5}/g,
  /(?:errno|(?:err|error|exit|status|response|http|return)[ _]?code)["'=: (]{1,4}(?:0x[\da-f]{8}|-?[a-z]{0,4}\d{1,6})/gi,
  /(?:[Ee]rror:? \d{1,5}|ERROR \d{4}|(?:returned|failed with) [45][0-2]\d)(?=$|[,;:.]| \(| (?:for|from|after|while|when|connecting) )/g,
  /SQLSTATE[ :=[]{1,2}[\dA-Z]{5}|ORA-\d{5}|E11000/g,
  /\b(?:200:? OK|(?:[34]04|501):? Not|405:? Method|[45][0-2]\d:? (?:Bad|Unauthorized|Forbidden|Conflict|Unprocessable|Too|Internal|Service|Gateway|Client|Server))/g,
  // Access lines: the common log format, Gin, HAProxy, and those with the status behind the target.
  /HTTP\/\d(?:\.\d)?"? [1-5]\d\d|(?::\d\d \||\/-?\d+\/-?\d+\/-?\d+\/\+?\d+) (?:[1-5]0|4[1-59])\d/g,
  /(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) [/0][^ ]{0,200} (?:->? ){0,3}[1-5]\d\d/g,
]
/** Each line with a code has one of these, and most other lines have none. */
const MAY_HAVE_CODE = /status|code|signal|err|sqlstate|ora-|e11|\b[1-5]\d\d\b/i
/** Then the digits are the beginning of a longer number, or a quantity. */
const GOES_ON = /^(?:[\w%-]|[.,:/]\d| (?:[mµun]?s(?:ec)?|bytes)\b)/
/** While a line is masked, noncharacters stand for the digits of its codes. */
const KEPT_ZERO = 0xfdd0
const KEPT_DIGIT = /[\ufdd0-\ufdd9]/g

const PADDING = /(?<![ \t])[ \t]+(?=<\*>)|(?<=<\*>)[ \t]+/g
const INNER_PADDING = /(?<=[[(]|\w=) (?=<\*>)|(?<=<\*>) (?=[\])])/g
const CLOCK_WORDS =
  /<\*>(?:\s(?:[AP]M|[ap]m|UTC|GMT|[CEW]ES?T|[ECMP][SD]T|AE[SD]T|[BIJ]ST|WIB)(?![\w=-]))+/g
const CALENDAR_WORDS =
  /\b(?:(?:(?:Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day|January|February|March|April|June|July|August|September|October|November|December),? ){1,2}<\*>/g

/**
 * The quick first step. All lines with one skeleton have one pattern.
 * @param {string} line
 */
export function skeletonOf(line) {
  let text = line
  if (text.includes('/')) {
    if (text.includes('?')) text = text.replace(QUERY_VALUE, (_, name) => `${name}0`)
    // A value that is only a URL or a path is grouped by its route.
    if (text.includes(' ')) text = text.replace(URL_OR_PATH, withoutUrl)
  }
  if (MAY_HAVE_CODE.test(text)) for (const code of CODES) text = text.replace(code, withKeptDigits)
  return text.replace(NUMBERED_WORD, '0')
}

/** @type {(match: string, start: string, path: string, at: number, text: string) => string} */
function withoutUrl(match, start, path, at, text) {
  const punctuation = /[.:!?]{0,3}$/.exec(path)?.[0]
  if (start.length > 1) return `0${punctuation}`
  const before = text.slice(Math.max(0, at - CONTEXT_LENGTH), at + 1)
  // The path of an access line names the route. nginx also repeats it behind an error.
  const stays = BEFORE_ROUTE.test(before) ? !before.includes('request: "') : path === '/'
  return stays ? match : `${start}0${punctuation}`
}

/** @type {(match: string, at: number, text: string) => string} */
function withKeptDigits(match, at, text) {
  if (GOES_ON.test(text.slice(at + match.length))) return match
  const from = /^\d/.test(match) ? 0 : match.lastIndexOf(' ') + 1
  const kept = (/** @type {string} */ digit) => String.fromCharCode(KEPT_ZERO + Number(digit))
  return match.slice(0, from) + match.slice(from).replace(/\d/g, kept)
}

/** @param {string} skeleton */
export const maskSkeleton = (skeleton) =>
  maskWords(skeleton)
    .replace(CLOCK_WORDS, PLACEHOLDER)
    .replace(PADDING, ' ')
    .replace(CALENDAR_WORDS, PLACEHOLDER)
    .replace(NEIGHBOURS, PLACEHOLDER)
    .replace(INNER_PADDING, '')
    .replace(KEPT_DIGIT, (kept) => String(kept.charCodeAt(0) - KEPT_ZERO))

/**
 * By itself, this gives the patterns of release 0.5, which saved filters and alerts name. So it must not change.
 * @param {string} line
 */
export const maskWords = (line) =>
  (line.includes('@') ? line.replace(ADDRESS, PLACEHOLDER) : line)
    .replace(WORD, (word) => (VARIES.test(word) || isToken(word) ? PLACEHOLDER : word))
    .replace(NAMED_ID, `$1${PLACEHOLDER}`)
    .replace(DOMAIN, PLACEHOLDER)
    .replace(UNIT, PLACEHOLDER)
    .replace(DATE_WORD, PLACEHOLDER)
    .replace(NEIGHBOURS, PLACEHOLDER)

/**
 * One random id of 21 characters in 35 has no digit. About half of its letters are capitals, unlike those of a name.
 * @param {string} word
 */
function isToken(word) {
  if (word.length < TOKEN_LENGTH_MIN) return false
  const capitals = word.replace(/[^A-Z]/g, '').length
  const humps = word.match(/[a-z][A-Z]/g)?.length ?? 0
  return humps >= 3 && 3 * capitals >= word.length
}
