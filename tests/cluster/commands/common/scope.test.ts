// A command's first question follows the client's table of failures.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { scopeOf } from '../../../../cluster/commands/common/shards.ts'

type Response = readonly [status: number, body: object]

const refusal = (status: number, code: string): Response => [
  status,
  { code, detail: 'no', retryable: false },
]
const WELL: Response = [200, { node_id: 'n1' }]
const STALE = refusal(401, 'unauthenticated')
const DOWN: Response = [502, {}]

/** Gives these responses in their order, and then repeats the last. */
async function serve(responses: Response[]): Promise<string> {
  const server = createServer((_, response) => {
    const [status, body] = responses.length > 1 ? responses.shift()! : responses[0]!
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function scopeAt(...addresses: Response[][]) {
  const nodes = (await Promise.all(addresses.map(serve))).join()
  return scopeOf({ nodes, shard: undefined }, { waitMs: 3_000 })
}

test.each<[string, Response[][]]>([
  ['one node that refuses while the others are down', [[STALE], [DOWN, WELL], [DOWN]]],
  ['one node that refuses behind a balancer', [[STALE, STALE, WELL]]],
  ['the 401 and 403 of a proxy', [[[401, {}], [403, {}], WELL]]],
])('a command outlasts %s', async (_, addresses) => {
  expect(await scopeAt(...addresses)).toMatchObject({ of: 1 })
})

test.each([
  [401, 'unauthenticated'],
  [403, 'forbidden'],
  [421, 'wrong_host'],
])('a command ends if most nodes respond with %i %s', async (status, code) => {
  const refuses = [refusal(status, code)]
  const told = new RegExp(`^http\\S+ it answered ${status}: ${code}, no$`)

  await expect(scopeAt(refuses, refuses, [DOWN])).rejects.toThrow(told)
  await expect(scopeAt(refuses)).rejects.toThrow(told)
})
