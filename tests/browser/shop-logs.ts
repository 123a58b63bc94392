// An hour of logs of a small shop, the same on every run but for the time. About twenty minutes before
// the end, its payment provider times out for a while.

export interface LogEvent {
  readonly topic: string
  readonly event_id: string
  readonly source: string
  readonly timestamp: string
  readonly payload: {
    readonly level: string
    readonly message: string
    readonly [key: string]: unknown
  }
}

const SPAN_MS = 58 * 60_000
const PATHS = [
  '/api/cart',
  '/api/orders',
  '/api/products/4711',
  '/api/search?q=kopi',
  '/api/session',
]

export function shopLogs(count: number, endMs: number): LogEvent[] {
  let state = 47
  const random = (below: number): number => {
    state = (state * 48_271) % 2_147_483_647
    return state % below
  }
  return Array.from({ length: count }, (_, place) => {
    const share = place / count
    const trouble =
      6 +
      260 * Math.exp(-(((share - 0.66) / 0.06) ** 2)) +
      50 * Math.exp(-(((share - 0.25) / 0.02) ** 2))
    const [service, payload] = random(1_000) < trouble ? failure(random) : routine(random)
    const trace_id = Array.from({ length: 16 }, () => random(16).toString(16)).join('')
    return {
      topic: `logs.${service}`,
      event_id: `line-${place}`,
      source: `${service}-${1 + random(3)}`,
      timestamp: new Date(endMs - SPAN_MS * (1 - share) + random(150)).toISOString(),
      payload: { ...payload, trace_id },
    }
  })
}

type Line = [service: string, payload: LogEvent['payload']]
type Random = (below: number) => number

function failure(random: Random): Line {
  const order_id = `o-${10_000 + random(90_000)}`
  const lines: Line[] = [
    [
      'payments',
      {
        level: 'error',
        message: 'Timeout while charging the card',
        order_id,
        provider: 'bayar',
        duration_ms: 5_000 + random(40),
      },
    ],
    [
      'payments',
      { level: 'warn', message: 'Retrying after a timeout', order_id, attempt: 2 + random(3) },
    ],
    [
      'gateway',
      {
        level: 'error',
        message: 'Upstream timeout',
        http: { method: 'POST', path: '/api/checkout', status: 504 },
        order_id,
      },
    ],
    [
      'checkout',
      {
        level: 'warn',
        message: 'Order kept open after a payment timeout',
        order_id,
        total: 25_000 + 500 * random(900),
      },
    ],
  ]
  return lines[random(lines.length)]!
}

function routine(random: Random): Line {
  if (random(4) === 0) {
    return [
      'checkout',
      {
        level: 'info',
        message: 'Order placed',
        order_id: `o-${10_000 + random(90_000)}`,
        items: 1 + random(5),
      },
    ]
  }
  const http = {
    method: 'GET',
    path: PATHS[random(PATHS.length)],
    status: random(30) === 0 ? 404 : 200,
  }
  return [
    'gateway',
    { level: 'info', message: 'Request served', http, duration_ms: 3 + random(80) },
  ]
}
