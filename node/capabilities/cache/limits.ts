// The limits of the cache. Never change them: during an upgrade, the old and the new release
// would store different data.

export const CACHE_BYTES_MAX = 32 * 1024 * 1024
export const RECORD_OVERHEAD_BYTES = 400
export const LEASE_MS = 5_000
export const COPIES_OF_KEY_MAX = 1_000
export const COPIES_MAX = 100_000
export const REPLACED_WRITES_MAX = 10_000
