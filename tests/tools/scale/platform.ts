// The log of a made-up platform: 60 services write interleaved lines of 1.3 kB into one topic, with 1,000 paths in
// all. Each line has two UUIDs that no other has. As in shop.ts, a record is a function of its number.

import { addressOf, dayOf, diceOf, HEX, NEEDLE, ROUTES, timeOf } from './shop.ts'

const NOUNS = 'basket stock account catalog payment invoice parcel review coupon search'.split(' ')
const SERVICES = ['api', 'worker', 'gateway', 'sync', 'export', 'admin'].flatMap((role) =>
  NOUNS.map((noun) => `${noun}_${role}`),
)
const STATES = ['accepted', 'pending_review', 'completed', 'skipped', 'retry_scheduled']
const AGENTS = [
  'Windows NT 10.0; Win64; x64',
  'Macintosh; Intel Mac OS X 10_15_7',
  'X11; Linux x86_64',
].map(
  (system) =>
    `Mozilla/5.0 (${system}) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/141.0.0.0 Safari/537.36`,
)
/** Each is in one line of 30,000, so that no two segments have the same columns. */
const RARE_FIELDS = 12

function uuidOf(roll) {
  const any = () => HEX[roll(65_536)]
  const marked = `${HEX[0x4000 + roll(0x1000)]}-${HEX[0x8000 + roll(0x4000)]}`
  return `${any()}${any()}-${any()}-${marked}-${any()}${any()}${any()}`
}

const ownFieldsOf = (roll) => ({
  operation: NOUNS[roll(10)],
  previous_state: STATES[roll(5)],
  current_state: STATES[roll(5)],
  attempt_number: 1 + roll(3),
  queue_depth: roll(200),
  batch_size: 10 * roll(10),
  cache_hit: roll(4) > 0,
  database_queries: roll(12),
  database_time_ms: roll(300),
  upstream_service: SERVICES[roll(4)],
  upstream_time_ms: roll(500),
  feature_variant: roll(2) ? 'control' : 'treatment',
  currency: roll(5) ? 'EUR' : 'IDR',
  amount_cents: roll(9_000),
  dry_run: false,
  schema_version: 7,
})

const isErrorAt = (number) => diceOf(~number)(100) === 0

export function recordOf(number) {
  const roll = diceOf(number)
  const service = SERVICES[roll(SERVICES.length)]
  const replica = roll(3)
  const user = roll(200_000)
  const isError = isErrorAt(number)
  const outcome = isError ? `timed out in ${500 + roll(5_000)} ms` : 'was processed'
  const blocked = number === NEEDLE.number ? `, and ${NEEDLE.address} is blocked` : ''
  const record = {
    time: timeOf(number),
    level: isError ? 'error' : 'info',
    service,
    host: `host-${replica}`,
    request_id: uuidOf(roll),
    msg: `${NOUNS[roll(10)]} ${uuidOf(roll)} ${outcome}${blocked}`,
    route: ROUTES[roll(ROUTES.length)],
    status: isError ? 503 : 200,
    ms: Math.round(Math.exp(roll(700) / 100)),
    logger: `com.example.platform.${service}.RequestHandler`,
    thread: `http-nio-8080-exec-${roll(20)}`,
    environment: 'production',
    version: '2.41.7',
    user: { id: user, plan: user % 7 ? 'free' : 'business' },
    http: {
      method: roll(4) ? 'GET' : 'POST',
      scheme: 'https',
      response_bytes: roll(9_000),
      client: addressOf(user),
      user_agent: AGENTS[user % 3],
    },
    kubernetes: {
      namespace: 'platform',
      pod: `${service}-7d9c6b5f48-x${replica}k2p`,
      container: service,
      image: `registry.example.com/platform/${service}:2.41.7`,
      cluster: 'production-1',
    },
    cloud: { provider: 'aws', region: 'eu-central-1', zone: `eu-central-1${'abc'[replica]}` },
  }
  record[service] = ownFieldsOf(roll)
  if (roll(30_000) < RARE_FIELDS) record[`debug_${roll(RARE_FIELDS)}`] = true
  return record
}

export const topicOf = () => 'logs.platform'

export function questionsFor(lines) {
  const { first, day } = dayOf(lines)
  let errors = 0
  for (let number = first; number < lines; number++) if (isErrorAt(number)) errors++
  const { request_id, msg } = recordOf(NEEDLE.number)
  return [
    ['all time: a UUID in its field', (store) => store.find(`request_id:"${request_id}"`), 1],
    ['all time: a UUID in a message', (store) => store.find(`"${msg.split(' ')[1]}"`), 1],
    ['all time: an address in a message', (store) => store.find(`"${NEEDLE.address}"`), 1],
    ['all time: a word that is nowhere', (store) => store.find('deadlock'), 0],
    ['a day by hour and level', (store) => store.chart(day), lines - first],
    ['the same for status:>=500', (store) => store.chart(day, 'status:>=500'), errors],
    ['the same for "timed out"', (store) => store.chart(day, '"timed out"'), errors],
    ["a day's p95 by route and hour", (store) => store.percentiles(day), lines - first],
    ["the patterns of a day's errors", (store) => store.patterns(day), errors],
  ]
}
