// What this release can do, and an older one cannot: a capability of the newest log format, which
// exists in simulations alone.

import { NEWEST_LOG_FORMAT } from '../../../node/machine/formats/log-format.ts'
import type { AddressedOp, Machine, Records } from '../../../node/machine/records/contract.ts'
import type { Tenants } from '../../../node/machine/records/replicated-records.ts'

class Counter implements Machine<null, number> {
  readonly #records: Records<number>

  constructor(records: Records<number>) {
    this.#records = records
  }

  decide(): number {
    const count = (this.#records.get('count') ?? 0) + 1
    this.#records.put('count', count)
    return count
  }

  expire(): void {}

  load(): void {}
}

export const LATER: Tenants = {
  later: {
    create: (records) => new Counter(records),
    bytesMax: 1_000,
    formatOf: () => NEWEST_LOG_FORMAT,
  },
}

export const COUNT: AddressedOp = ['later', null]
