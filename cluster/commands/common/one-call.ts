// For commands that ask the cluster a few questions and then end.

import { SekaliError } from '../../../client/errors.ts'
import type { PayloadOptions } from '../../../client/sdk/base/payload.ts'
import { Sekali } from '../../../client/sekali.ts'
import { CommandError } from './args.ts'
import { Complaints, tokenOf } from './nodes.ts'
import { type ChosenShard, prefixOf, type Scope, scopeOf } from './shards.ts'
import { print, say } from './terminal.ts'

const WAIT_MS = 30_000

export interface ShardCall {
  /** A client of this shard alone. */
  readonly sekali: Sekali
  readonly nodes: readonly string[]
  readonly shard: number
  /** Prints a line, which names the shard if there are several. */
  readonly print: (line: string) => void
  /** The shard that a topic belongs to, if it is another one. */
  readonly elsewhere: (topic: string) => number | null
}

/**
 * Runs `work` for each shard that the topic concerns, and returns the highest exit code. If a shard
 * fails, the others still do their part.
 */
export async function inEachShard(
  values: Parameters<typeof scopeOf>[0] & { readonly topic: string | undefined },
  work: (call: ShardCall) => Promise<number>,
  options: PayloadOptions = {},
): Promise<number> {
  const scope = await scopeOf(values, { topic: values.topic, waitMs: WAIT_MS })
  const failures: string[] = []
  let code = 0
  for (const shard of scope.shards) {
    try {
      code = Math.max(code, await inShard(shard, scope, work, options))
    } catch (error) {
      if (!(error instanceof SekaliError || error instanceof CommandError)) throw error
      failures.push(`${prefixOf(shard)}${error.message}`)
    }
  }
  if (failures.length > 0) throw new CommandError(failures.join('; '))
  return code
}

async function inShard(
  shard: ChosenShard,
  { map }: Scope,
  work: (call: ShardCall) => Promise<number>,
  options: PayloadOptions,
): Promise<number> {
  const { urls: nodes, number } = shard
  const complaints = new Complaints(nodes, say)
  const sekali = new Sekali({
    nodes,
    shard: number,
    token: tokenOf(),
    ...complaints.options,
    ...options,
  })
  try {
    return await work({
      sekali,
      nodes,
      shard: number,
      print: (line) => print(`${prefixOf(shard)}${line}`),
      elsewhere: (topic) => (map.of(topic) === number ? null : map.of(topic)),
    })
  } finally {
    await sekali.close()
  }
}
