// The TypeScript clients of the previous release and of today both work at each step of a rolling upgrade,
// and neither doubles the work of the other. tests/python/test_released.py has the Python clients.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import type { Sekali } from '../../client/sekali.ts'
import { nodeProgram } from '../../cluster/local/node-program.ts'
import { test } from '../fixture.ts'
import { codeOf, PREVIOUS } from './releases.ts'

const PATIENTLY = { timeout: 60_000 }

/** Works until the job `o-1` is done, and returns the keys that the handler has got. */
async function invoice(sekali: Sekali, topic: string): Promise<string[]> {
  const keys: string[] = []
  const errors: unknown[] = []
  const worker = sekali.work(topic, { onError: (error) => errors.push(error) }, ({ key, id }) => {
    keys.push(key)
    return { topic: `${topic}.invoices`, payload: { order: id } }
  })
  const state = async () => (await sekali.queue.states(topic, 'o-1'))[0]?.state
  await expect.poll(() => keys, PATIENTLY).toHaveLength(1)
  await expect.poll(state, PATIENTLY).toBe('done')
  await worker.stop()
  expect(errors).toEqual([])
  return keys
}

async function expectToShareWork(first: Sekali, second: Sekali, topic: string): Promise<void> {
  const order = { topic, event_id: 'o-1', payload: { total: 42 } }
  const fresh = { consistency: 'linearizable' } as const
  const lock = await first.lock(topic)
  await expect(second.lock(topic, { waitMs: 0 })).rejects.toMatchObject({ code: 'locked' })
  const { position } = await first.publish(order, { ifHeld: lock })
  await lock.release()
  expect(await second.publish(order)).toMatchObject({ outcome: 'duplicate', position })
  await first.cache().set(topic, 17)
  expect(await second.cache().get(topic)).toMatchObject({ value: 17 })

  const [key] = await invoice(first, topic)
  await second.queue.group(topic).replay({ id: 'o-1', name: 'again' })
  expect(await invoice(second, topic)).toEqual([key])

  const pages = first.events({ topic: `${topic}.**`, pageSize: 1, ...fresh })
  const ids = (await Array.fromAsync(pages)).map(({ event_id }) => event_id)
  expect(ids).toEqual(['o-1', `default/${key}/0`])
  for await (const event of first.follow({ topic, after: position - 1, history: first.history })) {
    expect(event).toMatchObject(order)
    break
  }
  expect(await first.queue.groups({ topic })).toMatchObject([{ waiting: 0, held: 0, dead: 0 }])
  expect(await first.stats()).toMatchObject({ conflicts: 0 })
  expect((await first.cluster()).members).toHaveLength(3)
}

test('both clients work before, during and after a rolling upgrade', async ({
  directory,
  newCluster,
  teardown,
}) => {
  const code = codeOf(PREVIOUS, directory)
  const entry = path.join(directory, 'entry.mjs')
  writeFileSync(entry, 'await import(process.env.PROGRAM)')
  const cluster = await newCluster({ entry, env: { PROGRAM: path.join(code, 'node/main.ts') } })
  const released = await import(path.join(code, 'client/index.ts'))
  const old: Sekali = new released.Sekali({ nodes: cluster.urls })
  teardown.add(() => old.close())
  const today = cluster.client()
  const expectBothToWork = async (step: string): Promise<void> => {
    await expectToShareWork(old, today, `${step}-old-first`)
    await expectToShareWork(today, old, `${step}-new-first`)
  }

  await expectBothToWork('before')
  for (const id of cluster.ids) {
    await cluster.stop(id)
    cluster.start(id, { PROGRAM: nodeProgram() })
    await cluster.waitForAll()
    await expectBothToWork(id)
  }
}, 300_000)
