// Connects the cache to the node: its routes, its metrics and its replicated part.

import type { Capability } from '../../front/http/capability.ts'
import { counter, gauge } from '../../front/metrics/family.ts'
import type { Replicated } from '../../machine/records/replicated-records.ts'
import { CacheMachine } from './cache-machine.ts'
import { CacheService } from './cache-service.ts'
import { CACHE_BYTES_MAX } from './limits.ts'
import { cacheRoutes } from './routes.ts'

export const cache: Capability & Replicated = {
  replicated: { create: (records) => new CacheMachine(records), bytesMax: CACHE_BYTES_MAX },
  tags: { cache: 'Values that are never out of date.' },
  open(node) {
    const service = new CacheService(node)
    const { machine } = service
    return {
      routes: cacheRoutes(service),
      metrics: {
        sekali_cache_values: gauge(
          'Keys that have a value. Replicated: equal on all nodes.',
          () => machine.count,
        ),
        sekali_cache_copies: gauge(
          'Copies of values in the memory of clients. Replicated.',
          () => machine.copies.count,
        ),
        sekali_cache_writes_delayed: gauge(
          'Writes that wait until clients have deleted their copies. Replicated.',
          () => machine.delayed,
        ),
        sekali_cache_hits_total: counter(
          'Reads that this node has answered with a value.',
          () => service.hits,
        ),
        sekali_cache_misses_total: counter(
          'Reads at this node that found no value.',
          () => service.misses,
        ),
        sekali_cache_evictions_total: counter(
          'Values that were deleted because the cache was full, counted since this node started.',
          () => machine.evicted,
        ),
      },
    }
  },
}
