// The memory of deliveries whose bodies are still arriving.

import { EventEmitter } from 'node:events'
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { Uploads } from '../../../../node/capabilities/hooks/uploads.ts'
import { Memory, RequestMemory } from '../../../../node/front/admission/memory.ts'
import type { Node } from '../../../../node/front/api.ts'
import type { Env } from '../../../../node/front/http/env.ts'
import { turnsUntil } from '../../harness.ts'

test('when the share is full, the oldest stalled upload gives way after a second', async () => {
  let nowMs = 0
  const memory = new Memory(400)
  const limits = { bodyBytesMax: 100, eventBytesMax: 100 } as Node['limits']
  const uploads = new Uploads({ limits, memory, monotonicMs: () => nowMs })
  const begin = (bytes: number) => {
    const incoming = Object.assign(new PassThrough(), { headers: {} })
    const env = { incoming, outgoing: new EventEmitter() } as unknown as Env['Bindings']
    incoming.write(Buffer.alloc(bytes))
    const result = uploads.read(env, new RequestMemory(uploads)).then(
      ({ length }) => length,
      ({ code }) => code,
    )
    return { result, end: () => incoming.end() && result }
  }
  const [oldest, next] = [begin(50), begin(45)]
  await turnsUntil(() => memory.bytes === 95)

  nowMs = 999
  expect(await begin(10).end()).toBe('overloaded')
  nowMs = 1_000
  expect(await begin(10).end()).toBe(10)

  expect([await oldest.result, await next.end(), memory.bytes]).toEqual(['request_timeout', 45, 55])
})
