// Prints lines that stay, and below them one block that is drawn again and again. In a pipe, it
// prints only lines.

import { printable, printableLines } from './terminal.ts'

/** The codes for colours. If a text is split at them, every second part is a code. */
const ESCAPE = new RegExp(`(${String.fromCharCode(0x1b)}\\[\\d*m)`)

export class Screen {
  readonly redraws: boolean
  readonly #output: NodeJS.WriteStream
  #block = ''

  constructor(output: NodeJS.WriteStream) {
    this.#output = output
    this.redraws = output.isTTY === true
    // The program that reads this output may end first. The command continues.
    output.on('error', () => {})
  }

  print(...lines: readonly string[]): void {
    this.#output.write(this.#erase() + printableLines(lines) + this.#block)
  }

  /** Removes the block. */
  clear(): void {
    this.#output.write(this.#erase())
    this.#block = ''
  }

  draw(block: string): void {
    const width = this.#output.columns || 80
    const erase = this.#erase()
    // A line that is too long would fill two lines of the terminal, and then too little would be
    // erased.
    this.#block = block
      .split('\n')
      .map((line) => clipped(line, width))
      .join('\n')
    this.#output.write(erase + this.#block)
  }

  #erase(): string {
    const lines = this.#block.split('\n').length - 1
    return lines === 0 ? '' : `\x1b[${lines}A\r\x1b[J`
  }
}

/** The first `width` visible characters, and all codes for colours. So each colour also ends. */
export function clipped(line: string, width: number): string {
  let seen = 0
  return line
    .split(ESCAPE)
    .map((part, place) => {
      if (place % 2 === 1) return part
      const shown = [...printable(part)].slice(0, width - seen).join('')
      seen += [...shown].length
      return shown
    })
    .join('')
}
