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

const METHOD = '(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)'
/** Up to a space, a quote or a bracket, and without the punctuation of the sentence. */
const REST = String.raw`(?:[.,;:]{0,4}[^\s"'<>()[\].,;:])*`
const URL_OR_PATH = new RegExp(
  [
    String.raw`\b[a-z][a-z+]{1,20}://${REST}`,
    // The path of an access line stays, because it names the route. nginx also repeats it behind an error.
    String.raw`/(?<=[\s"'=([]/)(?<!${METHOD} {1,8}"?/)(?=[\w.%~-])${REST}`,
    `/(?<=request: "${METHOD} /)${REST}`,
  ].join('|'),
  'g',
)
const QUERY_VALUE = /([?&][\w.%[\]-]{1,64}=)[^\s"'&]+/g
const NUMBERED_WORD = /(?<![\w%-])[A-Za-z_%-]*\d[\w%-]*/g

const STATUS = String.raw`[1-5]\d\d`
const IS = `["']?(?: ?[=:] ?| )["'(]?`
const REASON =
  '(?:OK|Bad|Unauthorized|Forbidden|Not|Conflict|Unprocessable|Too Many|Internal|Service|Gateway|(?:Client|Server) Error)'
/** The digits of a match stay, because another code is another cause. */
const CODE = new RegExp(
  `(?:${[
    `(?:[Ss]tatus|HTTP|[Rr]esponded(?: with)?)${IS}${STATUS}`,
    String.raw`(?:\bcode|exit status|signal)${IS}-?\d{1,3}`,
    String.raw`(?:[Ee]rrno|(?:[Ee]rr(?:or)?|[Ee]xit|[Ss]tatus|[Rr]esponse)[ _]?[Cc]ode)${IS}-?[A-Z]{0,4}\d{1,6}`,
    String.raw`[Ee]rror \d{1,5}(?=$|:| \(| (?:from|while|when|connecting)\b)|ERROR \d{4}(?= \()`,
    String.raw`(?:returned|failed with) ${STATUS}(?=$|[,;:.]| (?:for|from|after|in|on)\b| \()`,
    String.raw`SQLSTATE[ :=[]{1,2}[\dA-Z]{5}|\b(?:ORA-\d{5}|E11000)`,
    String.raw`\b${STATUS}(?=:? ${REASON}\b)`,
    String.raw` ${STATUS}(?<=(?:HTTP/\d(?:\.\d)?"?|${METHOD} /\S{0,200}(?: -| ->)?|:\d\d \||(?:/[+-]?\d{1,9}){4}) ...)`,
  ].join('|')})(?![\\w%-]|[.,:/]\\d| (?:ms|bytes)\\b)`,
  'g',
)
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
    // A value that is only a URL or a path is grouped by its route.
    if (text.includes(' ')) text = text.replace(URL_OR_PATH, '0')
    if (text.includes('?')) text = text.replace(QUERY_VALUE, (_, name) => `${name}0`)
  }
  if (text.search(CODE) !== -1) text = text.replace(CODE, withKeptDigits)
  return text.replace(NUMBERED_WORD, '0')
}

/** @param {string} code */
const withKeptDigits = (code) =>
  code.replace(/\d/g, (digit) => String.fromCharCode(KEPT_ZERO + Number(digit)))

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
