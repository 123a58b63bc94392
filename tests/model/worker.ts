// A program that works on a group with the client of a checkout, and prints each delivery.

import { writeSync } from 'node:fs'
import type * as Client from '../../client/index.ts'
import { jsonOf } from './json.ts'
import { type Mood, RESULTS, serialIn } from './model.ts'

export interface Job {
  readonly client: string
  readonly nodes: object
  readonly topic: string
  readonly group: string
  /** Delivers with push(), to an endpoint that has the moods `silent` and `throws`. */
  readonly pushes: boolean
  /** By the serial number of the event. */
  readonly moods: Readonly<Record<number, Mood>>
}

export interface Delivery {
  readonly serial: number
  readonly key: string
}

const { client, nodes, topic, group, moods, pushes }: Job = JSON.parse(process.argv[2]!)
const { Sekali }: typeof Client = await import(client)
const sekali = new Sekali(nodes as Client.SekaliOptions)
const options = { group, concurrency: 8, maxDeliveries: 3, retrySeconds: [1], timeoutSeconds: 2 }

const endpoint: Client.PushOptions['fetch'] = async (_, { headers, body }) => {
  const serial = serialIn(body as string)
  const key = new Headers(headers).get('webhook-id')!.split('_')[1]!
  writeSync(1, `${JSON.stringify({ serial, key } satisfies Delivery)}\n`)
  return new Response(`[[${serial}]]`, { status: moods[serial] === 'throws' ? 500 : 200 })
}

const handler: Client.JobHandler = async ({
  payload,
  key,
  position,
  deliveries,
  replay,
  new_results,
}) => {
  const serial = serialIn(jsonOf(payload))
  // Releases without a key name the position in its place.
  writeSync(1, `${JSON.stringify({ serial, key: key ?? String(position) } satisfies Delivery)}\n`)
  const mood = moods[serial]
  if (mood === 'kills') process.kill(process.pid, 'SIGKILL')
  if (mood === 'throws' || (mood === 'stumbles' && deliveries === 1))
    throw new Error(`[[${serial}]]`)
  if (mood === 'silent') return undefined
  return mood === 'garbles'
    ? ({ sent: true } as never)
    : { topic: RESULTS, payload: { of: `${group}/${serial}`, by: new_results && replay } }
}

if (pushes) {
  const secret = `whsec_${'A'.repeat(32)}`
  sekali.push(topic, {
    ...options,
    url: 'http://endpoint.test',
    secret,
    raw: true,
    fetch: endpoint,
  })
} else {
  sekali.work(topic, options, handler)
}
process.on('disconnect', () => void sekali.close().then(() => process.exit(0)))
