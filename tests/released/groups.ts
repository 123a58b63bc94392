// The consumer groups that the archives hold from 0.6 on, after the lines of jobs-and-logs.ts. They may not change either.
// The date does not matter, because the timeouts of the queue stand still while no node runs.

import { call } from './content.ts'

/** The longest that the API allows. */
const HOLD_SECONDS = 43_200

interface Message {
  readonly id: string
  readonly deliveries: number
  readonly replay?: string
  readonly new_results?: true
}

/** The tokens of the held messages, by their ids. */
export type Tokens = Record<string, number>

class Group {
  readonly #url: string
  readonly #names: { topic: string; group: string }

  constructor(url: string, topic: string) {
    this.#url = url
    this.#names = { topic, group: 'recorded' }
  }

  call(route: string, body: object, method = 'POST') {
    return call(`${this.#url}/queue/${route}`, JSON.stringify({ ...this.#names, ...body }), method)
  }

  async publish(event_id: string, fields: object = {}): Promise<void> {
    const event = {
      topic: this.#names.topic,
      event_id,
      timestamp: '2026-01-03T00:00:00Z',
      ...fields,
    }
    await call(`${this.#url}/publish`, JSON.stringify(event))
  }

  /** Publishes a job while no other one can be delivered, and holds it. Returns the token. */
  async hold(id: string, fields: object = {}): Promise<number> {
    await this.publish(id, fields)
    const taken = await this.call('consume', { wait_sec: 10, visibility_timeout_sec: HOLD_SECONDS })
    if (taken.id !== id) throw new Error(`${taken.id} was delivered instead of ${id}`)
    return taken.token
  }

  async positionOf(id: string): Promise<number> {
    return (await this.#find(id)).position
  }

  /** Without `due_at`, which moves with each downtime. */
  async describe(ids: readonly string[]): Promise<object> {
    const { groups } = await call(`${this.#url}/queue/groups?${new URLSearchParams(this.#names)}`)
    const { order, per_key, max_deliveries, retry_seconds, waiting, held, retrying, dead, done } =
      groups[0]
    const messages: Record<string, object> = {}
    for (const id of ids) {
      const { state, key, failures, reason, replay } = await this.#find(id)
      messages[id] = { state, key, failures, reason, replay }
    }
    const settings = { order, per_key, max_deliveries, retry_seconds }
    return { settings, counts: { waiting, held, retrying, dead, done }, messages }
  }

  /** Acknowledges all that the group delivers. Returns one line for each response, whose messages are sorted. */
  async drain(): Promise<string[]> {
    const responses: string[] = []
    for (;;) {
      const { token, messages } = await this.call('consume', { max: 100, wait_sec: 2 })
      if (messages.length === 0) return responses
      responses.push(messages.map(describeDelivery).sort().join(', '))
      await this.call('ack', { token })
    }
  }

  async #find(id: string) {
    const query = new URLSearchParams({ ...this.#names, id })
    return (await call(`${this.#url}/queue/messages?${query}`)).messages[0]
  }
}

function describeDelivery({ id, deliveries, replay, new_results }: Message): string {
  const ofReplay = replay === undefined ? '' : ` in ${replay}`
  return `${id} #${deliveries}${ofReplay}${new_results ? ' with new results' : ''}`
}

const groupsAt = (url: string) => ({
  plain: new Group(url, 'invoices'),
  ordered: new Group(url, 'accounts'),
  pattern: new Group(url, 'mails.*'),
  replays: new Group(url, 'reports'),
})

/** Each id says what becomes of its job, or names its source and its place there. */
export async function addGroups(url: string): Promise<Tokens> {
  const { plain, ordered, pattern, replays } = groupsAt(url)
  const tokens: Tokens = {}
  const failure = { reason: 'the bank is down' }

  await plain.call('groups', { max_deliveries: 3, retry_seconds: [HOLD_SECONDS] }, 'PUT')
  tokens.held = await plain.hold('held')
  await plain.call('nack', { token: await plain.hold('retrying'), ...failure })
  await plain.call('nack', {
    token: await plain.hold('put-off'),
    mode: 'later',
    delay_sec: HOLD_SECONDS,
  })

  await ordered.call('groups', { order: 'source', retry_seconds: [HOLD_SECONDS] }, 'PUT')
  tokens.a1 = await ordered.hold('a1', { source: 'a' })
  await ordered.call('nack', { token: await ordered.hold('b1', { source: 'b' }), ...failure })
  for (const id of ['a2', 'b2', 'a3']) await ordered.publish(id, { source: id[0] })
  // To find it, the group passes over the blocked ones.
  await ordered.call('ack', { token: await ordered.hold('c1', { source: 'c' }) })
  for (const id of ['c2', 'c3']) await ordered.publish(id, { source: 'c' })

  await pattern.call('groups', {}, 'PUT')
  await pattern.call('ack', { token: await pattern.hold('sent', { topic: 'mails.welcome' }) })
  const bounced = await pattern.hold('bounced', { topic: 'mails.receipt' })
  await pattern.call('nack', { token: bounced, mode: 'dead', reason: 'no such address' })
  tokens.sending = await pattern.hold('sending', { topic: 'mails.welcome' })
  await pattern.publish('unsent', { topic: 'mails.reset' })

  await replays.call('groups', {}, 'PUT')
  for (const id of ['replayed', 'replaying'])
    await replays.call('ack', { token: await replays.hold(id) })
  await replays.call('replay', { name: 'used', positions: [await replays.positionOf('replayed')] })
  await replays.drain()
  await replays.call('replay', {
    name: 'open',
    positions: [await replays.positionOf('replaying')],
    new_results: true,
  })
  return tokens
}

export async function groupsOf(url: string): Promise<object> {
  const { plain, ordered, pattern, replays } = groupsAt(url)
  return {
    plain: await plain.describe(['held', 'retrying', 'put-off']),
    ordered: await ordered.describe(['a1', 'a2', 'a3', 'b1', 'b2', 'c1', 'c2', 'c3']),
    pattern: await pattern.describe(['sent', 'bounced', 'sending', 'unsent']),
    replays: await replays.describe(['replayed', 'replaying']),
  }
}

/** Finishes all jobs, and adds one event. Returns what each group delivers after each step. */
export async function workOnGroups(url: string, tokens: Tokens): Promise<object> {
  const { plain, ordered, pattern, replays } = groupsAt(url)
  const positions = [await replays.positionOf('replayed')]
  const after = async (group: Group, steps: Record<string, () => Promise<unknown>>) => {
    const delivered: Record<string, string[]> = { 'at first': await group.drain() }
    for (const [name, step] of Object.entries(steps)) {
      await step()
      delivered[name] = await group.drain()
    }
    return delivered
  }
  const work = {
    plain: after(plain, {
      'a release by the old token': () =>
        plain.call('nack', { token: tokens.held, mode: 'release' }),
      'a redrive': () => plain.call('redrive', { state: 'retrying' }),
    }),
    ordered: after(ordered, {
      'an ack by the old token': () => ordered.call('ack', { token: tokens.a1 }),
      'a redrive': () => ordered.call('redrive', { state: 'retrying' }),
    }),
    pattern: after(pattern, {
      'a release by the old token': () =>
        pattern.call('nack', { token: tokens.sending, mode: 'release' }),
      'a redrive': () => pattern.call('redrive', {}),
      'an event in a new topic': () => pattern.publish('new', { topic: 'mails.new' }),
    }),
    replays: after(replays, {
      'a replay with the used name': () => replays.call('replay', { name: 'used', positions }),
      'a replay with a new name': () => replays.call('replay', { name: 'new', positions }),
    }),
  }
  // Side by side, because each step ends with a poll that stays empty.
  const results = await Promise.all(Object.values(work))
  return Object.fromEntries(Object.keys(work).map((name, place) => [name, results[place]]))
}
