// Recognises damage that no checksum shows: the conversion of an old store seals its values without parsing them.

import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { MalformedCommandError } from './command.ts'
import { UnknownVersionError } from './entry.ts'

/**
 * Only for errors in reading the store. Each value was parsed before it was stored, and a store of a newer
 * format is not opened. So a value that cannot be parsed has changed since.
 */
export function damageIfMalformed(error: unknown): unknown {
  const isMalformed = error instanceof MalformedCommandError || error instanceof UnknownVersionError
  return isMalformed
    ? new StoreDamagedError(`a stored event is malformed: ${error.message}`)
    : error
}

export function rethrowFromStore(error: unknown): never {
  throw damageIfMalformed(error)
}
