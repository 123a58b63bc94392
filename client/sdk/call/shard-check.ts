// Keeps a client with `nodes` from taking one shard for the whole. The nodes report their shard with
// each response, so the client also notices when its cluster becomes a shard later.

import { type Shard, spansShards } from '../../contract/api/shards.ts'

type ShardNumber = Pick<Shard, 'number' | 'of'>

export class ShardCheck {
  readonly #asked: number | undefined
  /** What each node reported last, by its URL. */
  readonly #reports = new Map<string, ShardNumber>()

  /** `asked`: the shard that the program wants alone. */
  constructor(asked: number | undefined) {
    this.#asked = asked
  }

  note(url: string, shard: ShardNumber): void {
    this.#reports.set(url, shard)
  }

  /** Throws a RangeError if these nodes have only a part of the topic, and nobody asked for it. */
  need(topic = '**'): void {
    if (!spansShards(topic)) return // The node itself refuses a name of another shard.
    for (const [url, { number, of }] of this.#reports) {
      const fact = `${url} is shard ${number} of ${of}`
      if (this.#asked !== undefined && number !== this.#asked) {
        throw new RangeError(`${fact}, but it is given as a node of shard ${this.#asked}`)
      }
      if (this.#asked === undefined && of > 1) {
        throw new RangeError(
          `${fact}, but this call concerns all shards. Give the nodes of all of them in the option shards, or ask for this one alone with the option shard: ${number}`,
        )
      }
    }
  }
}
