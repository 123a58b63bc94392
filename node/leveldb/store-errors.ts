// The errors that a node can meet when it opens or uses its database. Each error has a class, so
// that the node can end with the right exit code (exit-codes.ts).

import { StateDamagedError } from '../../raft/ports.ts'
import type { KeySpan } from './sorted-store.ts'

class StoreError extends Error {
  override name = this.constructor.name
}

export class StoreLockedError extends StoreError {}

/** The node then builds its database again. */
export class StoreDamagedError extends StateDamagedError {
  override name = this.constructor.name
}

export class DamagedValueError extends StoreDamagedError {
  readonly key: Uint8Array

  constructor(key: Uint8Array, fault: string) {
    super(`the value of the key ${shown(key)} ${fault}`)
    this.key = key
  }
}

export class DamagedTableError extends StoreDamagedError {
  readonly file: string
  /** Reads of these keys may be wrong. */
  readonly keys: KeySpan

  constructor(file: string, keys: KeySpan, options?: ErrorOptions) {
    super(`${file} ${options === undefined ? 'is damaged' : 'cannot be read'}`, options)
    this.file = file
    this.keys = keys
  }
}

/** Keys consist of text and numbers. A string in JSON shows the text as it is. */
function shown(key: Uint8Array): string {
  return JSON.stringify(Buffer.from(key).toString('latin1'))
}

/** A problem such as a full disk. The database may be undamaged, so the node keeps it. */
export class StoreUnusableError extends StoreError {}

/** The files are as after a crash, so the node keeps them, exits, and recovers at its next start. */
export class StoreWriteError extends StoreError {
  constructor(directory: string, cause: unknown) {
    super(`a write to the store in ${directory} has failed`, { cause })
  }
}

const REFUSAL_CODES: ReadonlySet<unknown> = new Set([
  'EACCES',
  'EDQUOT',
  'EMFILE',
  'ENFILE',
  'ENOMEM',
  'ENOSPC',
  'EPERM',
  'EROFS',
])

/** LevelDB returns only the text of the C library. Some texts are different in glibc and musl. */
const REFUSAL_TEXTS = [
  'cannot allocate memory',
  'no file descriptors available',
  'no space left on device',
  'operation not permitted',
  'out of memory',
  'permission denied',
  'quota exceeded',
  'read-only file system',
  'too many open files',
]

export function isRefusalOfTheSystem(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  if (REFUSAL_CODES.has((error as NodeJS.ErrnoException).code)) return true
  const text = error.message.toLowerCase()
  return REFUSAL_TEXTS.some((reason) => text.includes(reason)) || isRefusalOfTheSystem(error.cause)
}

export function isDiskFull(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  const { code, message, cause } = error as NodeJS.ErrnoException
  if (code === 'ENOSPC' || code === 'EDQUOT') return true
  return /no space left on device|quota exceeded/i.test(message) || isDiskFull(cause)
}

/** The database holds other events than the log. */
export class ForeignStoreError extends StoreDamagedError {
  override readonly leavesPartialState = true
}

export class UnreadableRecordsError extends StoreError {}

export class StoreFormatError extends StoreError {}
