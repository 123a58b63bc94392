// Steps of an OpenTelemetry exporter.

import { hash } from 'node:crypto'
import { encode, line, MEDIA_TYPES, type OtlpRequest, requestOf } from '../../node/logs/otlp.ts'
import { healthy, soon } from '../checks.ts'
import { type Draft, type Model, must } from '../model.ts'
import type { World } from '../world.ts'
import { hasRoom, type Kinds, kind, oneOf, pick, picked, topic } from './step.ts'

const EVENTS_MAX = 5_000

interface Export {
  readonly topic: string
  readonly type: string
  readonly body: Buffer<ArrayBuffer>
  readonly drafts: readonly Draft[]
}

/** The requests of each history, which an exporter may send again, also after a restore. */
const exportsOf = new WeakMap<Model, Export[]>()

/** Retries as an exporter does. The response has no positions, so they come from POST /seen. */
async function send(
  { topic, type, body, drafts }: Export,
  pick: number,
  model: Model,
  world: World,
) {
  const number = model.homes(topic)[0]!
  const shard = model.shards[number]!
  const node = picked(healthy(shard, world.nodes[number]!), pick)
  await world.eventually('an export succeeds', async () => {
    const request = { method: 'POST', headers: { 'content-type': type }, body }
    const response = await node.fetch(`/v1/logs?topic=${topic}`, request)
    const text = await response.text()
    must([200, 503].includes(response.status), 'an exporter drops no batch', text)
    soon(response.ok, text)
  })
  const { results } = await world.eventually('a node responds to reads', () =>
    node.json<{ results: { position: number | null }[] }>('/seen?consistency=linearizable', {
      ids: drafts.map(({ id }) => ({ topic, event_id: id })),
    }),
  )
  const outcomes = drafts.map((draft, index) => {
    const { position } = results[index]!
    must(position !== null, 'an acknowledged record is stored', draft.id)
    return { ...draft, position, outcome: 'duplicate' }
  })
  shard.published(outcomes, true)
}

/** After its ids have expired or a restore has dropped them, a repeat would reuse the serial numbers. */
function isRemembered(model: Model, { topic, drafts }: Export): boolean {
  const events = model.shardsOf(topic)[0]!.matching(topic)
  const kept = new Set(events.filter(({ identity }) => identity === 'kept').map(({ id }) => id))
  return drafts.every(({ id }) => kept.has(id))
}

export const LOG_STEPS: Kinds = {
  exportLogs: kind(
    // 300 records of 1,000 bytes need two entries.
    {
      topic,
      encoding: oneOf('protobuf', 'json'),
      count: oneOf(1, 30, 300),
      bytes: oneOf(0, 1_000),
      pick,
    },
    ({ topic, encoding, count, bytes, pick }, model, world) => {
      const texts = Array.from({ length: count }, () => `<<${++model.serial}>>${'x'.repeat(bytes)}`)
      const request: OtlpRequest = requestOf(texts.map(line), {})
      const body = encode(request, encoding)
      const prefix = hash('sha256', body).slice(0, 32)
      const drafts = texts.map((text, index) => ({
        ...{ topic, id: `${prefix}-${index}`, isCloudEvent: false },
        payload: JSON.stringify({ body: text, attributes: {}, resource: {} }),
      }))
      const made = { topic, type: MEDIA_TYPES[encoding], body, drafts }
      exportsOf.set(model, [...(exportsOf.get(model) ?? []), made])
      return send(made, pick, model, world)
    },
    ({ count }, model) => hasRoom(null, model) && model.serial + count <= EVENTS_MAX,
  ),

  exportAgain: kind(
    { pick },
    ({ pick }, model, world) => send(picked(exportsOf.get(model)!, pick), pick, model, world),
    ({ pick }, model) =>
      hasRoom(null, model) &&
      exportsOf.has(model) &&
      isRemembered(model, picked(exportsOf.get(model)!, pick)),
  ),
}
