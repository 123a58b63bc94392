// A cluster waits a minute before it raises its log format. At the small volume, tests of upgrades wait two seconds.

import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { nodeProgram } from '../cluster/local/node-program.ts'
import { IS_FULL } from './volume.ts'

const DECLARATION = /(?<=^const KNOWN_FOR_MS = ).*/m

/** The program of a node. It lies beside the usual one, whose other files it loads. */
export function nodeWithShortFormatWait(): string {
  const usual = nodeProgram()
  if (IS_FULL) return usual
  const code = readFileSync(usual, 'utf8')
  if (!DECLARATION.test(code)) throw new Error(`${usual} does not declare KNOWN_FOR_MS`)
  const program = path.join(path.dirname(usual), 'short-format-wait.js')
  // The node of another test may be loading it.
  writeFileSync(`${program}.${process.pid}`, code.replace(DECLARATION, '2000;'))
  renameSync(`${program}.${process.pid}`, program)
  return program
}
