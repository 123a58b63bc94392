// Which nodes a command asks, if there are several shards.

import { afterEach, expect, test, vi } from 'vitest'
import { addressOf, shardsOf } from '../../../../cluster/commands/common/nodes.ts'

const [A, B, C] = ['http://a:1', 'http://b:1', 'http://c:1'] as const

afterEach(() => vi.unstubAllEnvs())

test('a semicolon stands between the nodes of two shards, in the option and in the environment', () => {
  vi.stubEnv('SEKALI_NODES', `${B};${C}`)

  expect(shardsOf(`${A},${B}; ${C}`)).toEqual([[A, B], [C]])
  expect(shardsOf(undefined)).toEqual([[B], [C]])
  expect(addressOf([[A], [B]])).toEqual({ shards: [[A], [B]] })
  expect(addressOf([[A, B]])).toEqual({ nodes: [A, B] })
})
