// Lets no write follow a failed one (raft/README.md, rule 3). The state machine changes its memory before
// it writes, and LevelDB goes on behind a torn record of its write-ahead log, so a later success would
// vouch for data that are not on the disk.

import { StoreDamagedError, StoreWriteError } from './store-errors.ts'

/** A write also fails with the error of an earlier compaction. These mean a missing or truncated table. */
const UNREADABLE_TABLE = /\.(ldb|sst): (no such file|invalid argument)/i

export class WriteGuard {
  readonly #directory: string
  readonly #onFailure: ((error: StoreWriteError) => void) | undefined
  #failure: StoreWriteError | null = null

  /** `onFailure` hears of the first failure before the writer does, which might swallow it. */
  constructor(directory: string, onFailure?: (error: StoreWriteError) => void) {
    this.#directory = directory
    this.#onFailure = onFailure
  }

  async run(write: () => Promise<void>): Promise<void> {
    if (this.#failure !== null) throw this.#failure
    try {
      await write()
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException
      if (code === 'LEVEL_CORRUPTION' || UNREADABLE_TABLE.test(message))
        throw new StoreDamagedError(`the store in ${this.#directory} cannot be read: ${message}`)
      throw code === 'LEVEL_IO_ERROR' ? this.fail(cause) : cause
    }
  }

  fail(cause: unknown): StoreWriteError {
    if (this.#failure !== null) return this.#failure
    this.#failure = new StoreWriteError(this.#directory, cause)
    this.#onFailure?.(this.#failure)
    return this.#failure
  }
}
