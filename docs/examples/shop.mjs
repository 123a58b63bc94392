// The logs of an invented shop: the services gateway, checkout and payments, on seven hosts. They are the
// same on every run, but for the time.
//
// One failure is planted. A reload of its configuration leaves payments-2 with too few connections to its
// database, until a second reload. Meanwhile its charges time out, and the other two services complain.

const HOSTS = { gateway: 2, checkout: 2, payments: 3 }
const PATHS = ['/api/cart', '/api/products', '/api/products/:id', '/api/search', '/healthz']
const FAILING_HOST = 'payments-2'
const FAILURE_MS = 7 * 60_000
const TRACE = [
  'PoolTimeoutError: all 2 connections are in use',
  '    at Pool.acquire (/app/db/pool.js:88:13)',
  '    at Ledger.reserve (/app/ledger.js:41:29)',
  '    at charge (/app/charge.js:17:22)',
].join('\n')

/**
 * Never ends. The lines of one order are adjacent, so their times are only roughly in order.
 * @param {number} startMs
 * @param {number} failureMs when the failure begins
 * @returns {Generator<{ ms: number, host: string, level: string, body: string, attributes: object }>}
 */
export function* shopLines(startMs, failureMs) {
  let state = 63
  const random = (/** @type {number} */ below) => {
    state = (state * 48_271) % 2_147_483_647
    return state % below
  }
  const reloads = [
    { ms: failureMs, from: 50, to: 2 },
    { ms: failureMs + FAILURE_MS, from: 2, to: 50 },
  ]
  for (let [ms, order] = [startMs, 0]; ;) {
    const isFailing = reloads.length === 1
    const wave = 1 + 0.2 * Math.sin((ms - startMs) / 420_000)
    ms += Math.round((200 + random(1_400)) / wave)
    if (ms >= reloads[0]?.ms) {
      const { from, to } = reloads.shift()
      const body = `Configuration reloaded: db.pool_size ${from} -> ${to}`
      yield { ms, host: FAILING_HOST, level: 'info', body, attributes: { by: 'deploy' } }
    } else if (random(isFailing ? 2 : 4) > 0) yield pageView(ms, random)
    else yield* purchase(ms, ++order, isFailing, random)
  }
}

const hostOf = (service, random) => `${service}-${1 + random(HOSTS[service])}`

function pageView(ms, random) {
  const status = random(40) === 0 ? 404 : random(300) === 0 ? 502 : 200
  const level = { 200: 'info', 404: 'warn', 502: 'error' }[status]
  const route = PATHS[random(PATHS.length)]
  const tookMs = 3 + random(80)
  const path = route.replace(':id', String(100 + 7 * tookMs))
  const attributes = { status, ms: tookMs, path, route }
  return { ms, host: hostOf('gateway', random), level, body: `GET ${path}`, attributes }
}

function* purchase(startMs, order, isFailing, random) {
  const [gateway, checkout, payments] = Object.keys(HOSTS).map((name) => hostOf(name, random))
  let ms = startMs
  const line = (host, level, body, attributes) => {
    ms += 1 + random(9)
    return { ms, host, level, body, attributes: { ...attributes, order } }
  }
  const respond = (level, status) =>
    line(gateway, level, 'POST /api/orders', {
      status,
      ms: ms - startMs,
      path: '/api/orders',
      route: '/api/orders',
    })

  yield line(checkout, 'info', 'Order placed', { total: 25_000 + 500 * random(900) })
  if (isFailing && payments === FAILING_HOST) {
    for (const attempt of [1, 2, 3]) {
      ms += 1_000
      const attributes = { attempt, 'exception.stacktrace': TRACE }
      yield line(payments, 'error', 'Charge failed: timeout waiting for the database', attributes)
      if (attempt < 3) yield line(checkout, 'warn', 'Payment timeout, retrying', { attempt })
    }
    yield respond('error', 504)
    return
  }
  ms += 40 + random(200)
  const provider = random(3) === 0 ? 'kartu' : 'bayar'
  const isDeclined = order % 25 === 0
  if (isDeclined) yield line(payments, 'warn', 'Card declined', { provider })
  else yield line(payments, 'info', 'Card charged', { provider, ms: ms - startMs })
  yield respond('info', isDeclined ? 402 : 201)
}
