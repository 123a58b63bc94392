// The log of a made-up shop, at 100 lines a second. Each record is a function of its number, so the right
// result of a question is known without a copy.

import { seededRandom } from '../../../cluster/commands/publish/synthetic.ts'

export const REQUEST_LINES = 500
export const DAY_LINES = 8_640_000
const LINES_PER_REQUEST_ID = 4
const USERS = 200_000
const BACKENDS = ['basket', 'stock', 'accounts', 'catalog', 'payments']
export const ROUTES = [
  '/',
  '/basket',
  '/checkout',
  '/items',
  '/items/:id',
  '/me',
  '/signin',
  '/ping',
]
/** No other address begins with 172. */
export const NEEDLE = { number: 2_345, address: '172.19.4.88' }

export const timeOf = (number) => new Date(Date.UTC(2026, 0, 1) + 10 * number)

/** The load shares the processors with the store, and `Date` and `toString(16)` would take half of its time. */
export const HEX = Array.from({ length: 65_536 }, (_, n) => n.toString(16).padStart(4, '0'))
const hexOf = (word) => HEX[word >>> 16] + HEX[word & 0xffff]
const lastSecond = { first: null, text: '' }

function isoTimeOf(number) {
  const first = number - (number % 100)
  if (first !== lastSecond.first)
    Object.assign(lastSecond, { first, text: timeOf(first).toJSON().slice(0, -4) })
  return `${lastSecond.text}${String(number - first).padStart(2, '0')}0Z`
}

/** Returns a function that draws whole numbers below its argument. */
export function diceOf(seed) {
  const random = seededRandom(seed)
  return (below) => Math.floor(random() * below)
}

export function addressOf(user) {
  const roll = diceOf(user)
  return `10.${roll(256)}.${roll(256)}.${roll(256)}`
}

/** All records of a request to the store are of one service and host, as those of a shipper are. */
export function recordOf(number) {
  const batch = Math.floor(number / REQUEST_LINES)
  const [roll, shared] = [diceOf(number), diceOf(~Math.floor(number / LINES_PER_REQUEST_ID))]
  const half = () => hexOf(shared(2 ** 32))
  const [user, isError] = [shared(USERS), roll(100) === 0]
  const record = {
    time: isoTimeOf(number),
    level: isError ? 'error' : 'info',
    service: BACKENDS[batch % 8] ?? 'frontend',
    host: `host-${batch % 5}`,
    request_id: half() + half(),
    msg: 'request served',
  }
  if (number === NEEDLE.number) record.msg = `blocked ${NEEDLE.address} for an hour`
  else if (record.service === 'frontend')
    Object.assign(record, {
      route: ROUTES[roll(ROUTES.length)],
      status: isError ? 503 : 200,
      ms: Math.round(Math.exp(roll(700) / 100)),
      client: addressOf(user),
    })
  else if (isError) record.msg = `lookup of account ${user} timed out in ${500 + roll(5_000)} ms`
  else if (roll(3) === 0) record.msg = `account ${user} signed in from ${addressOf(user)}`
  else record.msg = `account ${user} reserved ${1 + roll(9)} items for ${roll(90_000) / 100}`
  return record
}

export const topicOf = ([{ service }]) => `logs.${service}`

export const recordsFrom = ({ recordOf }, first) =>
  Array.from({ length: REQUEST_LINES }, (_, place) => recordOf(first + place))

export const textOf = (records) => records.map((record) => `${JSON.stringify(record)}\n`).join('')

export function dayOf(lines) {
  const first = Math.max(0, lines - DAY_LINES)
  return { first, day: { since: timeOf(first), until: timeOf(lines) } }
}

/** Each row has a name, what to ask a store, and the number of lines that its result must cover. */
export function questionsFor(lines) {
  const { first, day } = dayOf(lines)
  const found = { failed: 0, timedOut: 0, routed: 0, errors: 0 }
  for (let number = first; number < lines; number++) {
    const { status, msg, route, level } = recordOf(number)
    if (status >= 500) found.failed++
    if (msg.includes('timed out')) found.timedOut++
    if (route) found.routed++
    if (level === 'error') found.errors++
  }
  const id = `request_id:${recordOf(NEEDLE.number).request_id}`
  return [
    ['all time: a request id in its field', (store) => store.find(id), LINES_PER_REQUEST_ID],
    ['all time: an address in a message', (store) => store.find(`"${NEEDLE.address}"`), 1],
    ['all time: a word that is nowhere', (store) => store.find('deadlock'), 0],
    ['a day by hour and level', (store) => store.chart(day), lines - first],
    ['the same for status:>=500', (store) => store.chart(day, 'status:>=500'), found.failed],
    ['the same for "timed out"', (store) => store.chart(day, '"timed out"'), found.timedOut],
    ["a day's p95 by route and hour", (store) => store.percentiles(day), found.routed],
    ["the patterns of a day's errors", (store) => store.patterns(day), found.errors],
  ]
}
