// A thousand clients read GET /subscribe at one node. Each follows one of eight topics, while 1,000
// events per second are published. This measures how much it slows publishers down and how much
// memory the node needs. It also checks that no client misses an event.
//
// The node is a follower. The events are published to the leader, at the same rate before and after
// the clients connect.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { holdsWithin } from '../../../commands/common/poll.ts'
import { usageOf } from '../accounting.ts'
import { publishing, requestText } from '../load.ts'
import { measure } from '../measure.ts'
import type { Line, Value } from '../results.ts'
import { TOPICS } from '../sent-events.ts'
import type { Bench } from '../types.ts'

const SUBSCRIBERS = 1_000
const PUBLISHING = { inFlight: 128, rate: 1_000 }
const DELIVERY_MS_MAX = 60_000
const MIB = 1024 * 1024
/** This text is in each event exactly once, and nowhere else in the stream. */
const IN_EACH_EVENT = '"received_at":'

export async function subscribers(bench: Bench): Promise<Line[]> {
  const { cluster, faults, leader, sent, tell } = bench
  const node = cluster.ids.find((id) => id !== leader)!
  const memory = (): Value => ({ value: usageOf(cluster.pid(node)!).rssBytes / MIB, unit: 'MiB' })

  const without = await measure(bench, 'subscribers: none', publishing(bench, PUBLISHING))
  tell('opening the streams')
  const start = sent.lastPosition
  const before = memory()
  const readers: Subscriber[] = []
  while (readers.length < SUBSCRIBERS) {
    readers.push(
      ...(await Promise.all(TOPICS.map((topic) => subscribe(cluster.url(node), topic, start)))),
    )
  }
  const opened = memory()
  const beside = await measure(
    bench,
    `subscribers: ${readers.length}`,
    publishing(bench, PUBLISHING),
  )
  const loaded = memory()

  const expected = new Map(TOPICS.map((topic) => [topic, 0]))
  for (const [number, position] of sent.positions()) {
    const { topic } = sent.event(number)
    if (position > start) expected.set(topic, expected.get(topic)! + 1)
  }
  const waiting = (): Subscriber[] =>
    readers.filter(({ topic, events }) => events !== expected.get(topic))
  await holdsWithin(DELIVERY_MS_MAX, () => waiting().length === 0)
  for (const { topic, events } of waiting()) {
    faults.push(`a subscriber of ${topic} got ${events} events, not ${expected.get(topic)}`)
  }
  for (const { socket } of readers) socket.destroy()
  const values = {
    'RSS of their node before': before,
    'RSS with all streams open': opened,
    'RSS after the load': loaded,
  }
  return [without, beside, { label: 'subscribers', values }]
}

export interface Subscriber {
  readonly topic: string
  readonly socket: Socket
  /** How many events have arrived. */
  events: number
}

/**
 * Opens a stream and counts its events. The events are not parsed, so that a thousand streams fit
 * into one process.
 */
export async function subscribe(url: string, topic: string, after: number): Promise<Subscriber> {
  const { hostname, port } = new URL(url)
  const socket = connect(Number(port), hostname).setEncoding('latin1')
  socket.write(requestText(`GET /subscribe?topic=${topic}&after=${after}`))
  const subscriber = { topic, socket, events: 0 }
  let rest = ''
  socket.on('data', (text: string) => {
    const parts = (rest + text).split(IN_EACH_EVENT)
    subscriber.events += parts.length - 1
    // The text may be cut in the middle.
    rest = parts.at(-1)!.slice(1 - IN_EACH_EVENT.length)
  })
  // If the connection is lost later, the missing events will show it.
  const closed = once(socket, 'close').then(() => ['nothing'])
  const [first] = await Promise.race([once(socket, 'data'), closed])
  if (first.startsWith('HTTP/1.1 200')) return subscriber
  throw new Error(`/subscribe answered ${first.slice(0, 300)}`)
}
