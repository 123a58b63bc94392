// Which file runs a node.
//
// The npm package has it built. In a clone, it is built here, at the first start after a source file
// has changed. A node then starts in half the time, because Node.js loads 30 files instead of 400.

import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { isAlive, markOf } from '../commands/common/running.ts'

const THIS_FILE = fileURLToPath(import.meta.url)
const ROOT = path.join(THIS_FILE, '..', '..', '..')
/** Outside node_modules, which `npm ci` deletes also while nodes run. */
const BUILDS = path.join(ROOT, 'dist', 'clone')
/** A node loads some files of its build only when it needs them. So each starter leaves its pid there. */
const USED_BY = 'used-by-'
const OLD_BUILD_MS = 24 * 60 * 60 * 1_000

export function nodeProgram(): string {
  if (!THIS_FILE.endsWith('.ts')) return path.join(ROOT, 'node', 'main.js')
  const directory = path.join(BUILDS, digestOfSources())
  const program = path.join(directory, 'main.js')
  try {
    if (!existsSync(program)) build(directory)
    writeFileSync(path.join(directory, `${USED_BY}${process.pid}`), '')
    return program
  } catch {
    // For example a syntax error. The node itself says where. A read-only build is still of use.
    return existsSync(program) ? program : path.join(ROOT, 'node', 'main.ts')
  }
}

function build(directory: string): void {
  deleteOldBuilds(BUILDS, Date.now())
  const bundler = path.join(ROOT, 'cluster', 'packaging', 'bundle.ts')
  execFileSync(process.execPath, [bundler, directory], { stdio: 'ignore' })
}

export function digestOfSources(root = ROOT): string {
  // A build finds pages and package.json by their absolute paths, so a moved clone needs a new one.
  const digest = createHash('sha256').update(root)
  const sources = ['raft', 'node', 'client'].flatMap((folder) =>
    readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' })
      // Emacs locks a file with a dangling link whose name begins with a dot.
      .filter((file) => /\.(?:ts|mjs)$/.test(file) && !path.basename(file).startsWith('.'))
      .map((file) => path.join(folder, file)),
  )
  for (const file of [...sources.sort(), 'cluster/packaging/bundle.ts', 'package-lock.json']) {
    const { size, mtimeMs } = statSync(path.join(root, file))
    digest.update(`${file} ${size} ${mtimeMs}\n`)
  }
  return digest.digest('hex').slice(0, 16)
}

export function deleteOldBuilds(builds: string, nowMs: number): void {
  if (!existsSync(builds)) return
  for (const name of readdirSync(builds)) {
    const directory = path.join(builds, name)
    try {
      if (isUnused(directory, nowMs)) rmSync(directory, { recursive: true, force: true })
    } catch {
      // It is no build, or another starter deletes it now. Neither may prevent the new build.
    }
  }
}

function isUnused(directory: string, nowMs: number): boolean {
  const users = readdirSync(directory).filter((file) => file.startsWith(USED_BY))
  if (users.some((file) => isAlive(markOf(Number(file.slice(USED_BY.length)))))) return false
  // Last, because a starter that has just left its pid has also changed this time.
  return nowMs - statSync(directory).mtimeMs >= OLD_BUILD_MS
}
