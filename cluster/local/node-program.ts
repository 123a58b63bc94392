// Which file runs a node.
//
// The npm package has it built. In a clone, it is built here, at the first start after a source file
// has changed. A node then starts in half the time, because Node.js loads 30 files instead of 400.

import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

const THIS_FILE = fileURLToPath(import.meta.url)
const ROOT = path.join(THIS_FILE, '..', '..', '..')
const BUILDS = path.join(ROOT, 'node_modules', '.cache', 'sekali')
/** A node that still runs may load files of an older build. */
const OLD_BUILD_MS = 24 * 60 * 60 * 1_000

export function nodeProgram(): string {
  if (!THIS_FILE.endsWith('.ts')) return path.join(ROOT, 'node', 'main.js')
  const directory = path.join(BUILDS, digestOfSources())
  const program = path.join(directory, 'main.js')
  if (existsSync(program)) return program
  deleteOldBuilds()
  try {
    execFileSync(
      process.execPath,
      [path.join(ROOT, 'cluster', 'packaging', 'bundle.ts'), directory],
      {
        stdio: 'ignore',
      },
    )
    return program
  } catch {
    // For example a syntax error. The node itself says where.
    return path.join(ROOT, 'node', 'main.ts')
  }
}

function digestOfSources(): string {
  const digest = createHash('sha256')
  const sources = ['raft', 'node', 'client'].flatMap((folder) =>
    readdirSync(path.join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .map((file) => path.join(folder, file)),
  )
  for (const file of [...sources.sort(), 'cluster/packaging/bundle.ts', 'package-lock.json']) {
    const { size, mtimeMs } = statSync(path.join(ROOT, file))
    digest.update(`${file} ${size} ${mtimeMs}\n`)
  }
  return digest.digest('hex').slice(0, 16)
}

function deleteOldBuilds(): void {
  if (!existsSync(BUILDS)) return
  for (const name of readdirSync(BUILDS)) {
    const build = path.join(BUILDS, name)
    if (Date.now() - statSync(build).mtimeMs < OLD_BUILD_MS) continue
    rmSync(build, { recursive: true, force: true })
  }
}
