// The memory of deliveries whose bodies are still arriving.

import { EventEmitter } from 'node:events'
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { Uploads } from '../../../../node/capabilities/hooks/uploads.ts'
import { Memory, RequestMemory } from '../../../../node/front/admission/memory.ts'
import type { Node } from '../../../../node/front/api.ts'
import type { Env } from '../../../../node/front/http/env.ts'
import { turnsUntil } from '../../harness.ts'

const KIB = 1024
const MIB = 1024 * KIB

function start(pendingBytesMax: number, bodyBytesMax: number) {
  const clock = { nowMs: 0 }
  const memory = new Memory(pendingBytesMax)
  const limits = { bodyBytesMax, eventBytesMax: bodyBytesMax } as Node['limits']
  const uploads = new Uploads({ limits, memory, monotonicMs: () => clock.nowMs })
  const begin = (bytes: number) => {
    const incoming = Object.assign(new PassThrough(), { headers: {} })
    const env = { incoming, outgoing: new EventEmitter() } as unknown as Env['Bindings']
    const send = (more: number) => incoming.write(Buffer.alloc(more))
    send(bytes)
    const result = uploads.read(env, new RequestMemory(uploads)).then(
      ({ length }) => length,
      ({ code, facts }) => facts.limit?.name ?? code,
    )
    return { result, send, end: () => incoming.end() && result, leave: () => incoming.destroy() }
  }
  return { clock, memory, begin }
}

test('when the share is full, the oldest stalled upload gives way after a second', async () => {
  const { clock, memory, begin } = start(200, 100)
  const [oldest, next] = [begin(50), begin(45)]
  await turnsUntil(() => memory.bytes === 95)

  clock.nowMs = 999
  expect(await begin(10).end()).toBe('pendingBytesMax')
  clock.nowMs = 1_000
  expect(await begin(10).end()).toBe(10)

  expect([await oldest.result, await next.end(), memory.bytes]).toEqual(['hookStallMsMax', 45, 55])
})

test('an old upload that advances stays, and one that trickles gives way', async () => {
  const { clock, memory, begin } = start(8 * MIB, 4 * MIB)
  const [advancing, trickling] = [begin(MIB), begin(2 * MIB)]
  await turnsUntil(() => memory.bytes === 3 * MIB)

  clock.nowMs = 5_000
  advancing.send(256 * KIB)
  trickling.send(KIB)
  await turnsUntil(() => memory.bytes === 3 * MIB + 257 * KIB)

  expect(await begin(MIB).end()).toBe(MIB)
  expect([await advancing.end(), await trickling.result]).toEqual([1_280 * KIB, 'hookStallMsMax'])
})

test('a sender that leaves is not reported as evicted', async () => {
  const upload = start(200, 100).begin(50)

  upload.leave()

  expect(await upload.result).toBe('request_timeout')
})
