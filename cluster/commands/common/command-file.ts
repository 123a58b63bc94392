// Where a command is, for one that starts another as a process.

import path from 'node:path'
import { fileURLToPath } from 'node:url'
import type { CommandName } from './args.ts'

/** It is TypeScript in a clone, and JavaScript in the npm package. */
export function commandFile(name: Exclude<CommandName, 'node'>): string {
  const own = fileURLToPath(import.meta.url)
  return path.join(own, '..', '..', name + path.extname(own))
}
