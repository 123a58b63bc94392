// Writes a ledger to a file, in the format of cluster/verify/ledger/lines.ts. A program writes one line
// before it sends a request, and one line when the answer has come.
//
// If the program crashes, the last line may be incomplete. It is removed when the program opens the
// file again. No other line is ever changed.

import { closeSync, fstatSync, ftruncateSync, openSync, readSync, writeSync } from 'node:fs'
import { CommandError } from '../../commands/common/args.ts'
import { LEDGER_HEADER } from './lines.ts'

const HEAD = `${LEDGER_HEADER}\n`
const NEWLINE = 0x0a
const BLOCK_BYTES = 64 * 1024

export class LedgerFile {
  /**
   * The length of the file. New calls get higher numbers than this. Each earlier call took more
   * than one byte, so its number is lower.
   */
  readonly callBase: number
  readonly #file: string
  readonly #descriptor: number

  /** Continues a ledger if the file exists. Refuses a file that is not a ledger. */
  constructor(file: string) {
    this.#file = file
    this.#descriptor = this.#orExplain(() => openSync(file, 'a+'))
    this.callBase = this.#orExplain(() => this.#takeOver())
    if (this.callBase === 0) this.write(LEDGER_HEADER)
  }

  write(line: string): void {
    this.#orExplain(() => writeSync(this.#descriptor, `${line}\n`))
  }

  close(): void {
    closeSync(this.#descriptor)
  }

  /** Returns the size of the file. If the file is not a ledger, nothing is removed. */
  #takeOver(): number {
    const { size } = fstatSync(this.#descriptor)
    const head = Buffer.alloc(Math.min(size, HEAD.length))
    readSync(this.#descriptor, head, 0, head.length, 0)
    if (!HEAD.startsWith(head.toString())) {
      closeSync(this.#descriptor)
      throw new CommandError(
        `${this.#file} holds something else: a ledger begins with ${LEDGER_HEADER}`,
      )
    }
    const end = lastLineEnd(this.#descriptor, size)
    if (end < size) ftruncateSync(this.#descriptor, end)
    return end
  }

  #orExplain<Value>(action: () => Value): Value {
    try {
      return action()
    } catch (error) {
      if (error instanceof CommandError) throw error
      const { code } = error as NodeJS.ErrnoException
      throw new CommandError(`the ledger ${this.#file} cannot be written (${code})`)
    }
  }
}

/** The position after the last newline, or 0 if there is none. */
function lastLineEnd(descriptor: number, size: number): number {
  const block = Buffer.alloc(BLOCK_BYTES)
  for (let end = size; end > 0; end -= Math.min(end, BLOCK_BYTES)) {
    const start = Math.max(0, end - BLOCK_BYTES)
    const length = readSync(descriptor, block, 0, end - start, start)
    const place = block.subarray(0, length).lastIndexOf(NEWLINE)
    if (place >= 0) return start + place + 1
  }
  return 0
}
