// push() against a real node in this process, with a scripted endpoint and one manual clock.

import { Webhook } from 'standardwebhooks'
import { describe, expect, test } from 'vitest'
import { PushError, type PushOptions } from '../../../../client/index.ts'
import { deadOf, groupOf, openScene, publish, type Scene, throughApp } from '../work/work-scene.ts'
import { A, B, problem } from '../world.ts'

const SECRET = `whsec_${btoa('0123456789abcdef0123456789abcdef')}`
const NEXT_SECRET = `whsec_${btoa('fedcba9876543210fedcba9876543210')}`
const url = 'https://crm.test/hooks?token=t0p'

interface Sent {
  readonly id: string
  readonly body: string
  readonly headers: Record<string, string>
  readonly request: RequestInit
  readonly atMs: number
}

type Respond = (sent: Sent, count: number) => Response | Promise<Response>

const status = (code: number, headers: Record<string, string> = {}, body: string | null = null) =>
  new Response(body, { status: code, headers })
const refuse = (): never => {
  throw new TypeError('fetch failed', {
    cause: Object.assign(new Error(), { code: 'ECONNREFUSED' }),
  })
}
const hang = ({ request: { signal } }: Sent) =>
  new Promise<never>((_, reject) => signal!.addEventListener('abort', () => reject(signal!.reason)))

function push(
  scene: Scene,
  respond: Respond,
  options: Partial<PushOptions> = {},
  topic = 'orders',
) {
  const sent: Sent[] = []
  const errors: unknown[] = []
  const probing: boolean[] = []
  let delivered = 0
  const pusher = scene.sekali.push(topic, {
    ...{ group: 'default', url, secret: SECRET },
    fetch: async (_, request) => {
      const headers = request.headers as Record<string, string>
      const one = { id: headers['webhook-id']!, body: request.body as string, headers, request }
      sent.push({ ...one, atMs: scene.world.nowMs })
      return respond(sent.at(-1)!, sent.length)
    },
    onError: (error) => errors.push(error),
    onProbing: (isProbing) => probing.push(isProbing),
    onDelivered: () => {
      delivered += 1
    },
    ...options,
  })
  const stop = () => scene.world.drive(pusher.stop())
  return { pusher, sent, errors, probing, stop, delivered: () => delivered }
}

async function until({ world }: Scene, isSo: () => boolean, stepMs = 250): Promise<void> {
  for (let steps = 0; steps < 2_000; steps += 1) {
    await world.turns()
    if (isSo()) return
    world.clock.advance(stepMs)
  }
  throw new Error('it never came to be so')
}

const gapsSeconds = (sent: readonly Sent[]) =>
  sent.slice(1).map(({ atMs }, place) => Math.floor((atMs - sent[place]!.atMs) / 1_000))

test.for([
  ['**', 'orders'],
  ['sekali-recurring.**', 'sekali-recurring.orders.tick'],
])('of a checkpoint and a run, a push of %s sends only %s', async ([pattern, type]) => {
  const scene = await openScene()
  const events = [{ topic: 'sekali-recurring.orders.tick' }, { topic: 'orders' }]
  await scene.world.drive(scene.sekali.publish(events))

  const { sent, errors, stop } = push(scene, () => status(204), {}, pattern)
  await until(scene, () => sent.some(({ body }) => JSON.parse(body).type === type))
  await stop()

  expect(sent).toHaveLength(1)
  expect(errors).toEqual([])
})

describe('a request', () => {
  const payload = '{"id":820982911946154509, "big":1e400,"text":"é \\u00e9 😀"}'
  const publishExact = ({ node }: Scene, event_id: string) =>
    node.request('/publish', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: `{"topic":"orders","event_id":"${event_id}","timestamp":"2026-01-02T03:04:05Z","payload":${payload}}`,
    })

  test('has every digit, a stable id without a dot, and a signature for each secret', async () => {
    const scene = await openScene()
    await publishExact(scene, 'o.1')
    await publishExact(scene, 'o.2')
    const options = { secret: [SECRET, NEXT_SECRET], headers: { 'X-Api-Key': 'k' } }
    const { sent, stop } = push(scene, (_, count) => status(count === 1 ? 500 : 204), options)
    await until(scene, () => sent.length === 3)
    await stop()

    expect(sent[0]!.id).toMatch(/^msg_[0-9a-f]{32}$/)
    expect(sent.map(({ id }) => id === sent[0]!.id)).toEqual([true, false, true])
    for (const { id, body, headers, request, atMs } of sent) {
      expect(body).toBe(`{"type":"orders","timestamp":"2026-01-02T03:04:05Z","data":${payload}}`)
      const time = new Date(scene.world.clock.wallMs() - scene.world.nowMs + atMs)
      expect(headers).toEqual({
        ...{ 'content-type': 'application/json', 'user-agent': 'sekali-push', 'x-api-key': 'k' },
        'webhook-id': id,
        'webhook-timestamp': String(Math.floor(time.getTime() / 1_000)),
        'webhook-signature': options.secret
          .map((secret) => new Webhook(secret).sign(id, time, body))
          .join(' '),
      })
      expect(request).toMatchObject({ method: 'POST', redirect: 'manual' })
    }
    expect(await groupOf(scene)).toMatchObject({
      ...{ waiting: 0, held: 0, retrying: 0, dead: 0, max_deliveries: 10 },
      retry_seconds: [5, 300, 1_800, 7_200, 18_000, 36_000, 43_200],
    })
  })

  test('is the payload alone with raw, whatever parser the client has', async () => {
    const scene = await openScene()
    await publishExact(scene, '1')
    await publishExact(scene, '2')
    const sekali = scene.world.client({ parsePayload: () => ({ lost: true }) })
    const { sent, stop } = push({ ...scene, sekali }, () => status(200), { raw: true })
    await until(scene, () => sent.length === 2)
    await stop()

    expect(sent.map(({ body }) => body)).toEqual([payload, payload])
  })
})

describe('a failure', () => {
  const endless = () =>
    new Response(
      new ReadableStream({ pull: (body) => body.enqueue(Buffer.from('x'.repeat(999))) }),
      {
        status: 500,
      },
    )

  test.each<[string, Respond, string]>([
    ['a status', () => status(422, {}, 'no\r\n\x1b[2J such\torder'), 'HTTP 422: no [2J such order'],
    ['a redirect', () => status(308, { location: url }), 'HTTP 308 (redirects are not followed)'],
    ['an endless body', endless, 'HTTP 500: '.padEnd(200, 'x')],
    ['a cut emoji', () => status(500, {}, `x${'😀'.repeat(200)}`), `HTTP 500: x${'😀'.repeat(94)}`],
    ['no connection', refuse, 'connection refused'],
    ['silence', hang, 'no response in 15 s'],
  ])('by %s is the reason of the dead letter', async (_, respond, reason) => {
    const scene = await openScene()
    await publish(scene, 1)
    const { errors, stop } = push(scene, respond, { maxDeliveries: 1 })
    await until(scene, () => errors.length === 1)
    await stop()

    expect(errors[0]).toBeInstanceOf(PushError)
    expect(await deadOf(scene)).toMatchObject([{ id: 'o1', reason }])
    expect(Math.floor(scene.world.nowMs / 1_000)).toBe(respond === hang ? 15 : 0)
  })

  test('keeps credentials that the response repeats out of the dead letter', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    const path = '/hooks/path-secret-1?key=query%2Bsecret-2'
    const echo = ({ headers }: Sent) => status(404, {}, `${path} ${headers.authorization}`)
    const { errors, stop } = push(scene, echo, {
      ...{ url: `https://crm.test${path}`, maxDeliveries: 1 },
      headers: { Authorization: 'Bearer header-secret-3' },
    })
    await until(scene, () => errors.length === 1)
    await stop()

    const reason = 'HTTP 404: /hooks/[redacted]?key=[redacted] Bearer [redacted]'
    expect(await deadOf(scene)).toMatchObject([{ reason }])
  })

  test('is not a 2xx whose body breaks off', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    const broken = () =>
      new Response(new ReadableStream({ pull: (body) => body.error(new Error()) }))
    const { errors, delivered, stop } = push(scene, broken)
    await until(scene, () => delivered() === 1)
    await stop()

    expect(errors).toEqual([])
  })

  test('is not a 2xx whose body never ends, which holds its place only for a moment', async () => {
    const scene = await openScene()
    await publish(scene, 2)
    let cancelled = 0
    const stalled = () => new Response(new ReadableStream({ cancel: () => void cancelled++ }))
    const { errors, delivered, stop } = push(scene, stalled)
    await until(scene, () => delivered() === 2)
    await stop()

    expect([errors, cancelled]).toEqual([[], 2])
    expect(scene.world.nowMs).toBeLessThan(5_000)
  })

  test('holds back the later messages of its source, with an order', async () => {
    const scene = await openScene()
    await publish(scene, 6)
    const done: string[] = []
    const { stop } = push(scene, (_, count) => status(count === 1 ? 500 : 200), {
      ...{ order: 'source', concurrency: 8 },
      onDelivered: ({ id }) => done.push(id),
    })
    await until(scene, () => done.length === 6)
    await stop()

    expect(done.slice(-2)).toEqual(['o1', 'o4'])
  })

  test('with 410 ends the worker, and no message loses a try', async () => {
    const scene = await openScene()
    await publish(scene, 5)
    const { pusher, sent, errors } = push(scene, () => status(410, {}, 'closed'), {
      concurrency: 3,
    })

    const error = await scene.world.failure(pusher.ended)

    expect(error).toMatchObject({ name: 'PushError', status: 410, message: 'HTTP 410: closed' })
    expect(errors).toEqual([error])
    expect(sent).toHaveLength(1)
    expect(await triesOfWaiting(scene)).toEqual([1, 1, 1, 1, 1])
  })
})

/** Takes the messages that are due. */
async function triesOfWaiting({ node }: Scene): Promise<number[]> {
  const { body } = await node.request('/queue/consume', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'orders', max: 100 }),
  })
  return body.messages.map(({ deliveries }: { deliveries: number }) => deliveries)
}

describe('Retry-After', () => {
  const nackedDelays = ({ world }: Scene) =>
    world.asked
      .filter(({ path }) => path === '/queue/nack')
      .map(({ body }) => JSON.parse(body!).delay_sec)

  test.each<[string, (nowMs: number) => string, number | undefined]>([
    ['seconds', () => '40', 40],
    ['a date', (nowMs) => new Date(nowMs + 90_000).toUTCString(), 90],
    ['a year', () => '31536000', 43_200],
    ['less than the planned wait', () => '1', undefined],
    ['nonsense', () => 'soon', undefined],
  ])('of %s sets the wait of the message', async (_, header, delay) => {
    const scene = await openScene()
    await publish(scene, 2)
    const busy = () => status(500, { 'retry-after': header(scene.world.clock.wallMs()) })
    const { delivered, errors, stop } = push(scene, (_, count) =>
      count === 1 ? busy() : status(200),
    )
    await until(scene, () => delivered() === 1)
    await stop()

    expect(nackedDelays(scene)).toEqual([delay])
    expect(errors).toMatchObject([{ name: 'PushError', status: 500 }])
    expect(scene.world.nowMs).toBeLessThan(1_000)
  })

  test.each([429, 503])('with %i holds back all messages', async (code) => {
    const scene = await openScene()
    await publish(scene, 3)
    const { sent, delivered, stop } = push(scene, (_, count) =>
      count === 1 ? status(code, { 'retry-after': '40' }) : status(200),
    )
    await until(scene, () => delivered() === 3)
    await stop()

    expect(gapsSeconds(sent)[0]).toBe(40)
    expect(sent).toHaveLength(4)
  })

  test('does not keep a forgotten event for later, and costs a waiting one no try', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    const tries: [string, number][] = []
    const { errors, stop } = push(
      scene,
      (_, count) => (count === 1 ? status(429, { 'retry-after': '100' }) : status(200)),
      { concurrency: 3, onDelivered: ({ id, deliveries }) => tries.push([id, deliveries]) },
    )
    await until(scene, () => errors.length === 1)
    await publish(scene, 3)
    await until(scene, () => scene.world.nowMs >= 2_000)
    expect(await groupOf(scene)).toMatchObject({ held: 2 })

    await scene.node.request('/forget', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ids: [{ topic: 'orders', event_id: 'o2' }] }),
    })
    await until(scene, () => tries.some(([id]) => id === 'o1'), 500)
    await stop()

    expect(Object.fromEntries(tries)).toEqual({ o1: 2, o3: 1 })
  })
})

describe('an endpoint that works', () => {
  const slowly =
    ({ world }: Scene, respond: Respond): Respond =>
    async (sent, count) => {
      await new Promise<void>((resolve) => world.ports().after(20, resolve))
      return respond(sent, count)
    }

  test.each([400, 409, 413, 422])('gets the message behind forty with %i at once', async (code) => {
    const scene = await openScene()
    await publish(scene, 41)
    const { delivered, probing, stop } = push(scene, (_, count) => status(count > 40 ? 200 : code))
    await until(scene, () => delivered() === 1, 1)
    await stop()

    expect(scene.world.nowMs).toBeLessThan(1_000)
    expect(probing).toEqual([])
  })

  test.each([{}, ...['0', '1', 'soon'].map((wait) => ({ 'retry-after': wait }))])(
    'and limits its rate with %j refuses few requests, and no message loses a try',
    async (headers) => {
      const scene = await openScene()
      await publish(scene, 200)
      const perSecond = new Map<number, number>()
      const limited: Respond = ({ atMs }) => {
        const second = Math.floor(atMs / 1_000)
        perSecond.set(second, (perSecond.get(second) ?? 0) + 1)
        return status(perSecond.get(second)! > 40 ? 429 : 200, headers)
      }
      const { sent, errors, delivered, stop } = push(scene, slowly(scene, limited), {
        concurrency: 16,
      })
      await until(scene, () => delivered() === 200, 20)
      await stop()

      expect(errors).toEqual([])
      expect(sent.length).toBeLessThan(240)
      expect(scene.world.nowMs).toBeLessThan(8_000)
    },
  )

  test('but always says 429 costs a message its try with every second request', async () => {
    const scene = await openScene()
    await publish(scene, 1)
    const { sent, errors, stop } = push(scene, () => status(429), { maxDeliveries: 1 })
    await until(scene, () => errors.length === 1)
    await stop()

    expect(gapsSeconds(sent)).toEqual([1])
    expect(await deadOf(scene)).toMatchObject([{ reason: 'HTTP 429' }])
  })

  test.each([502, 503, 504])('gets fewer requests at once after %i', async (code) => {
    const scene = await openScene()
    await publish(scene, 200)
    let inFlight = 0
    const fourAtOnce: Respond = async (...request) => {
      const isTooMany = ++inFlight > 4
      await slowly(scene, () => status(200))(...request)
      inFlight -= 1
      return status(isTooMany ? code : 200)
    }
    const { errors, delivered, stop } = push(scene, fourAtOnce, { concurrency: 8 })
    await until(scene, () => delivered() + errors.length >= 200, 20)
    await stop()

    expect(errors.length).toBeLessThan(40)
  })
})

test('messages that fail together come back at different times', async () => {
  const scene = await openScene()
  await publish(scene, 3)
  let draws = 0
  const sekali = scene.world.client({}, () => (draws++ % 7) / 7)
  const options = { retrySeconds: [100], concurrency: 3 }
  const { errors, stop } = push({ ...scene, sekali }, refuse, options)
  await until(scene, () => errors.length === 3)
  await stop()

  const nacks = scene.world.asked.filter(({ path }) => path === '/queue/nack')
  const delays = new Set(nacks.map(({ body }) => JSON.parse(body!).delay_sec ?? 100))
  expect([...delays].filter((delay) => delay >= 100 && delay <= 120)).toHaveLength(3)
  expect(errors[0]).toBeInstanceOf(PushError)
})

describe('in an outage', () => {
  test('one message at a time probes, and the first success brings back the full speed', async () => {
    const scene = await openScene()
    await publish(scene, 100)
    let inFlight = 0
    const peaks = { probing: 0, after: 0 }
    const respond: Respond = async ({ atMs }, count) => {
      inFlight += 1
      const phase = atMs < 60_000 ? 'probing' : 'after'
      if (count > 12) peaks[phase] = Math.max(peaks[phase], inFlight)
      await new Promise<void>((resolve) => scene.world.ports().after(250, resolve))
      inFlight -= 1
      return status(phase === 'probing' ? 502 : 200)
    }
    const options = { concurrency: 8, retrySeconds: [1], maxDeliveries: 4 }
    const { sent, probing, delivered, stop } = push(scene, respond, options)
    await until(scene, () => delivered() === 100)
    await stop()

    expect(gapsSeconds(sent.slice(11, 21))).toEqual([1, 2, 4, 8, 10, 10, 10, 10, 10])
    expect(peaks).toEqual({ probing: 1, after: 8 })
    expect(probing).toEqual([true, false])
    expect(await groupOf(scene)).toMatchObject({ waiting: 0, held: 0, retrying: 0, dead: 0 })
  })

  test('failures between successes start no probing', async () => {
    const scene = await openScene()
    await publish(scene, 30)
    const { sent, probing, stop } = push(scene, (_, count) => status(count % 10 === 0 ? 200 : 500))
    await until(scene, () => sent.length >= 30)
    await stop()

    expect(probing).toEqual([])
  })

  test('close() releases the messages that wait, with their tries, and leaves no timer', async () => {
    const scene = await openScene()
    await publish(scene, 14)
    const { sent, errors } = push(scene, refuse, { concurrency: 2, retrySeconds: [600] })
    await until(scene, () => sent.length === 11)
    await scene.world.turns()
    await scene.sekali.close()

    expect(errors).toHaveLength(11)
    expect(await triesOfWaiting(scene)).toEqual([1, 1, 1])
    expect(scene.world.timers).toBe(0)
  })

  test('a refusal of the cluster ends the worker, though messages wait for the endpoint', async () => {
    const scene = await openScene()
    await publish(scene, 2)
    let isRevoked = false
    for (const node of [A, B]) {
      scene.world.script(node, (request) =>
        isRevoked ? problem({ code: 'forbidden' }) : throughApp(scene.node, request),
      )
    }
    const busy = () => status(429, { 'retry-after': '3600' })
    const { pusher, errors } = push(scene, busy)
    await until(scene, () => errors.length === 1 && scene.world.nowMs > 1_000)
    isRevoked = true

    expect(await scene.world.failure(pusher.ended)).toMatchObject({ code: 'forbidden' })
    expect(scene.world.nowMs).toBeLessThan(60_000)
  })
})

test.each<[Partial<Record<keyof PushOptions, unknown>>, string]>([
  [{ group: undefined }, 'push() needs a group for each endpoint'],
  [{ url: undefined }, 'url must be a URL that begins with http://'],
  [{ url: 'crm.test:80/t0p' }, 'url must be a URL that begins with http://'],
  [{ url: 'https://me:t0p@crm.test' }, 'url must not hold credentials'],
  [{ secret: undefined }, 'or two during a rotation, not 0'],
  [{ secret: [SECRET, SECRET, SECRET] }, 'or two during a rotation, not 3'],
  [{ secret: 'whsec_t0p!' }, 'at least 16 bytes in base64'],
  [{ secret: 'whsec_t0pp' }, 'at least 16 bytes in base64'],
  [{ headers: { 'Webhook-Id': 't0p' } }, 'header Webhook-Id cannot be set'],
  [{ headers: { 'Bearer t0p': '' } }, 'header names must be tokens'],
  [{ headers: { key: 't0p\r\nhost: x' } }, 'header key must be one line of ASCII text'],
  [{ headers: new Headers({ key: 't0p' }) }, 'headers must be a plain object'],
  [{ concurrency: 0 }, 'concurrency must be a whole number'],
])('%j is refused at the call, and no credential is shown', async (wrong, message) => {
  const scene = await openScene()
  const call = () => push(scene, refuse, wrong as PushOptions)

  expect(call).toThrow(message)
  expect(call).not.toThrow('t0p')
  expect(scene.world.asked).toEqual([])
})
