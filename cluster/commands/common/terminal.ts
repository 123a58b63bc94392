// What commands write for people goes through printable(), so that no text from an event, a file or
// an endpoint can clear the screen or forge a line. Each argument of print() and say() is one line.
//
// Commands write only through this file and screen.ts; tests/lint/layering.slow.test.ts checks that.

import { once } from 'node:events'

/** All control characters but the tab, which log lines use for their columns. */
const CONTROLS = /(?!\t)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu

export const printable = (text: string): string =>
  text.replaceAll(CONTROLS, (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`)

export const printableLines = (lines: readonly string[]): string =>
  lines.map((line) => `${printable(line)}\n`).join('')

/** For a text that the command has laid out itself, such as a table. */
export const linesOf = (text: string): string[] => text.replace(/\n$/, '').split('\n')

/** To standard output. */
export function print(...lines: readonly string[]): void {
  process.stdout.write(printableLines(lines))
}

/** To standard error. */
export function say(...lines: readonly string[]): void {
  process.stderr.write(printableLines(lines))
}

/** Like say(), but the answer is typed on the same line. */
export function prompt(question: string): void {
  process.stderr.write(printable(question))
}

/** The standard error of a program that the user has told us to run is that program's business. */
export function relay(text: string): void {
  process.stderr.write(text)
}

/**
 * To standard output, only as fast as the next program of a pipe reads. That program gets JSON
 * exactly as it is. JSON allows C1 controls and bidi overrides in a string, so a terminal gets the
 * same value with escapes.
 */
export async function printEvents(
  lines: readonly string[],
  format: 'json' | 'text',
  output: NodeJS.WriteStream = process.stdout,
): Promise<void> {
  const asJson = (line: string) => (output.isTTY ? line.replaceAll(CONTROLS, jsonEscape) : line)
  const text = format === 'json' ? `${lines.map(asJson).join('\n')}\n` : printableLines(lines)
  if (!output.write(text)) await once(output, 'drain')
}

const jsonEscape = (character: string): string =>
  character.replaceAll(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)

/** A program such as `head` ends when it has enough. This is not an error. */
export function endWithReader(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(0)
    say(`standard output cannot be written: ${error.message}`)
    process.exit(1)
  })
}

/** For a long run whose result is a file: it goes on when its terminal or its pipe has closed. */
export function outliveTerminal(): void {
  for (const output of [process.stdout, process.stderr]) output.on('error', () => {})
}
