// Watches the steps in which a node changes DATA_DIR. It wraps Node.js's own functions, so it sees any
// checkout, and code that goes around an injected file system. Import it before the node's code.
//
// Writes within the log and the store are no steps: tests/damage/failed-writes has those.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import path from 'node:path'

export interface Watcher {
  readonly dataDir: string
  readonly hasFailed: boolean
  /** What this throws is the failure of the step. */
  beforeStep(): void
  /** A crash could leave the directory as it is now. */
  atCrashPoint(): void
}

export const watching: { by: Watcher | null } = { by: null }

const WITHIN_PART = /(^|\/)(\.lock|log(\.new)?|state[^/]*)\/./

const filesIn = (target: string) =>
  fs.statSync(target).isDirectory()
    ? fs.readdirSync(target).map((name) => path.join(target, name))
    : []

/** The first half of the calls that are not atomic. */
const BEGIN = {
  rm: (target) => {
    const files = filesIn(target).sort().reverse()
    for (const file of files.slice(0, (files.length + 1) >> 1)) fs.rmSync(file, { recursive: true })
  },
  writeFile: (target) => fs.writeFileSync(target, ''),
}

for (const call of ['rm', 'writeFile', 'rename', 'mkdir', 'cp']) {
  const real = fs.promises[call]
  fs.promises[call] = async (...args) => {
    const { by } = watching
    const target = String(args[call === 'cp' ? 1 : 0])
    const isInside = by !== null && target.startsWith(`${by.dataDir}/`)
    const isIdle = call === (fs.existsSync(target) ? 'mkdir' : 'rm')
    if (!isInside || isIdle || WITHIN_PART.test(target.slice(by.dataDir.length)))
      return real(...args)
    by.beforeStep()
    by.atCrashPoint()
    BEGIN[call]?.(target)
    by.atCrashPoint()
    const result = await real(...args)
    by.atCrashPoint()
    return result
  }
}

// A failed start leaves files open, and Node.js complains if it collects their handles.
const handles = []
const { open } = fs.promises
fs.promises.open = async (...args) => {
  const handle = await open(...args)
  handles.push(handle)
  return handle
}
syncBuiltinESMExports()
