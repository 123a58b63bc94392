// A program that works on a group with the client of a checkout, and prints each delivery.

import { writeSync } from 'node:fs'
import type * as Client from '../../client/index.ts'
import { type Mood, RESULTS, serialIn } from './model.ts'

export interface Job {
  readonly client: string
  readonly nodes: object
  readonly topic: string
  readonly group: string
  /** By the serial number of the event. */
  readonly moods: Readonly<Record<number, Mood>>
}

export interface Delivery {
  readonly serial: number
  readonly key: string
}

const { client, nodes, topic, group, moods }: Job = JSON.parse(process.argv[2]!)
const { Sekali }: typeof Client = await import(client)
const sekali = new Sekali(nodes as Client.SekaliOptions)
const options = { group, concurrency: 8, maxDeliveries: 3, retrySeconds: [1], timeoutSeconds: 2 }

sekali.work(topic, options, async ({ payload, key, position, deliveries }) => {
  const serial = serialIn(JSON.stringify(payload))
  // Releases without a key name the position in its place.
  writeSync(1, `${JSON.stringify({ serial, key: key ?? String(position) } satisfies Delivery)}\n`)
  const mood = moods[serial]
  if (mood === 'kills') process.kill(process.pid, 'SIGKILL')
  if (mood === 'throws' || (mood === 'stumbles' && deliveries === 1))
    throw new Error(`[[${serial}]]`)
  if (mood === 'silent') return undefined
  return mood === 'garbles'
    ? ({ sent: true } as never)
    : { topic: RESULTS, payload: { of: `${group}/${serial}` } }
})
process.on('disconnect', () => void sekali.close().then(() => process.exit(0)))
