// Zoo: the cache, in the nodes and in the memory of programs.

import type { Plant } from './plant.ts'

const cache = (file: string, bug: string, find: string, put: string): Plant => ({
  file,
  bug,
  find,
  put,
  scenario: 'cache',
})

const MACHINE = 'node/capabilities/cache/cache-machine.ts'
const COPIES = 'client/sdk/cache/copies.ts'

export const CACHE: readonly Plant[] = [
  cache(
    MACHINE,
    'a cached value is visible before the last copy of the old one is dropped',
    'if (write === undefined || this.copies.of(key).size > 0) return',
    'if (write === undefined || this.copies.of(key).size > 1) return',
  ),
  cache(
    MACHINE,
    'a copy is handed out during a write',
    "if (!isNode(holder) && this.#delayed.has(key)) return 'I'",
    '',
  ),
  cache(
    MACHINE,
    'a late confirmation ends a copy that the program has got since',
    'if (number !== undefined && number < version) this',
    'if (number !== undefined) this',
  ),
  cache(
    MACHINE,
    'a loader whose right has ended still sets',
    'const isExpected = ifVersion === present ||',
    'const isExpected = ifVersion === present || (present === 0 && ifVersion !== null) ||',
  ),
  cache(
    COPIES,
    'a copy is believed for longer than its lease',
    'ms: leaseMs * RELIED_ON',
    'ms: leaseMs * 2',
  ),
  cache(
    COPIES,
    'a late answer overwrites a drop',
    'for (const asked of this.#inFlight.get(key) ?? []) asked.mayKeep = false',
    '',
  ),
  cache(
    COPIES,
    'the writer reads its old copy while others see the new value',
    'if (writes) this.drop(key)',
    '',
  ),
]
