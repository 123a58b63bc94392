// The log file of one node process. The process writes to it directly, and this file limits its
// size.
//
// The file is the stdout and stderr of the process. So a node never waits for the program that
// started it, and it continues to write when that program has ended. There is one disadvantage: a
// log that is too long is copied and then emptied, and a line that is printed in between is lost.

import {
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  statSync,
  truncateSync,
} from 'node:fs'
import path from 'node:path'

const LOG_BYTES_MAX = 16 * 1024 * 1024
/** Lines that do not help people: JSON, empty lines, and what Node.js prints around an error. */
const SAYS_NOTHING = /^\s*([\^}].*|\{.*|at .*|Node\.js v.*|)$/
/** A line for people begins with this, for example `sekali n1: `. */
const NODE_SPEAKS = /^sekali( \S+)?: /
/** Text such as `TypeError: …` or `Error [ERR_MODULE_NOT_FOUND]: …`. */
const IS_ERROR = /^\w*Error\b.*: /
const LAST_WORDS_MAX = 5
const LAST_WORDS_BYTES = 16 * 1024

export class ProcessLog {
  readonly path: string
  readonly #bytesMax: number
  /**
   * Earlier processes may have written to the same file. The text of the present one begins here.
   */
  #startOffset = 0

  constructor(file: string, bytesMax = LOG_BYTES_MAX) {
    this.path = file
    this.#bytesMax = bytesMax
  }

  /** Opens the file for one new process. The caller closes it after the process has started. */
  openForProcess(): number {
    mkdirSync(path.dirname(this.path), { recursive: true })
    if (this.#bytes() > this.#bytesMax) renameSync(this.path, this.#older())
    // In append mode, the process always writes at the end of the file. This is also true after
    // rotateIfLarge() has emptied the file.
    const descriptor = openSync(this.path, 'a')
    this.#startOffset = this.#bytes()
    return descriptor
  }

  /** If the file is too long, its text is moved to a second file. Call this from time to time. */
  rotateIfLarge(): void {
    if (this.#bytes() <= this.#bytesMax) return
    copyFileSync(this.path, this.#older())
    truncateSync(this.path, 0)
    this.#startOffset = 0
  }

  /** The last lines that the present process has written for people, for example why it ended. */
  lastWords(): string[] {
    const plain = this.#lastText()
      .split('\n')
      .filter((line) => !SAYS_NOTHING.test(line))
    const spoken = plain.filter((line) => NODE_SPEAKS.test(line)).slice(-LAST_WORDS_MAX)
    if (spoken.length === 0)
      return plain
        .filter((line) => IS_ERROR.test(line))
        .concat(plain)
        .slice(0, 1)
    return [...new Set(spoken.map((line) => line.replace(NODE_SPEAKS, '')))]
  }

  #lastText(): string {
    if (!existsSync(this.path)) return ''
    const end = this.#bytes()
    const start = Math.max(Math.min(this.#startOffset, end), end - LAST_WORDS_BYTES)
    const bytes = Buffer.alloc(end - start)
    const descriptor = openSync(this.path, 'r')
    const count = readSync(descriptor, bytes, 0, bytes.length, start)
    closeSync(descriptor)
    return bytes.toString('utf8', 0, count)
  }

  #bytes(): number {
    return existsSync(this.path) ? statSync(this.path).size : 0
  }

  #older(): string {
    return `${this.path}.1`
  }
}
