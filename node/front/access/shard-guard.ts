// Refuses names that belong to another shard, so that no event can be stored in two shards by mistake.

import { type Shard, Shards } from '../../../client/contract/api/shards.ts'
import { SekaliError } from '../../../client/errors.ts'
import { showInput } from '../../util/show-input.ts'

export class ShardGuard {
  readonly #own: number
  readonly #shards: Shards

  constructor(own: Shard) {
    this.#own = own.number
    this.#shards = new Shards(own)
  }

  /** Accepts a pattern that can match topics of several shards. It then stands for those of this one. */
  need(nameOrPattern: string, field: string, index?: number): void {
    const shard = this.#shards.of(nameOrPattern)
    if (shard === null || shard === this.#own) return
    const detail = `${showInput(nameOrPattern)} belongs to shard ${shard}, and this is shard ${this.#own}`
    throw new SekaliError('other_shard', detail, {
      ...{ shard, field },
      ...(index !== undefined && { index }),
    })
  }
}
