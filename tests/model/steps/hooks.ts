// A sender that puts several events into a delivery, and groups them anew when it retries.

import * as fc from 'fast-check'
import { healthy, idOf, soon } from '../checks.ts'
import { type Model, must } from '../model.ts'
import { HOOK_TOKEN, type World } from '../world.ts'
import { draft } from './events.ts'
import { hasRoom, type Kinds, kind, oneOf, pick, picked, topic } from './step.ts'

async function deliver(topic: string, ids: string[], pick: number, model: Model, world: World) {
  const [hook, type] = topic.split('.')
  const drafts = ids.map((id) => {
    const one = draft(model, topic, 0, id)
    return { ...one, payload: JSON.stringify({ ...JSON.parse(one.payload), id, type }) }
  })
  const body = `{"events":[${drafts.map(({ payload }) => payload)}]}`
  const request = { method: 'POST', headers: { 'x-token': HOOK_TOKEN }, body }
  const number = model.homes(topic)[0]!
  const shard = model.shards[number]!
  const node = picked(healthy(shard, world.nodes[number]!), pick)
  let attempts = 0
  const { counts, positions } = await world.eventually('a hook responds', async () => {
    attempts += 1
    const response = await node.fetch(`/hooks/${hook}-batch`, request)
    const text = await response.text()
    soon(response.status !== 503, text)
    must(response.ok, 'an authentic delivery is taken', text)
    // The response has no positions.
    const { results } = await node.json<{ results: { position: number | null }[] }>('/seen', {
      ids: drafts.map(idOf),
    })
    const positions = results.flatMap(({ position }) => position ?? [])
    soon(positions.length === ids.length, 'an id has expired meanwhile')
    return { counts: JSON.parse(text), positions }
  })
  const last = shard.state.events.length
  const results = positions.map((position, place) => {
    const isNew = position > last && positions.indexOf(position) === place
    return { ...drafts[place]!, position, outcome: isNew ? 'accepted' : 'duplicate' }
  })
  // A further attempt stores an id that has expired behind the others.
  if (attempts > 1) results.sort((one, other) => one.position - other.position)
  shard.published(results, false)
  // These events may push older ones over a rule's limit before the next delivery.
  shard.doom()
  const isCounted =
    counts.accepted + counts.duplicates === ids.length &&
    (attempts > 1 || counts.accepted === shard.state.events.length - last)
  must(isCounted, 'a hook counts the events of a delivery', counts)
}

/** Some of the ids are those of the step `webhook`. */
const batch = fc.array(oneOf('w2', 'w3', 'w4', 'w5', 'w6'), { minLength: 1, maxLength: 4 })

export const SPLIT_STEPS: Kinds = {
  webhookBatches: kind(
    { topic, batches: fc.array(batch, { minLength: 2, maxLength: 3 }), pick },
    async ({ topic, batches, pick }, model, world) => {
      for (const [place, ids] of batches.entries())
        await deliver(topic, ids, pick + place, model, world)
    },
    hasRoom,
  ),
}
