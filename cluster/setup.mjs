// Checks the version of Node.js. In a fresh clone it then installs the dependencies, once.
//
// It runs before every command, also on a Node.js that is too old for TypeScript. So it is plain
// JavaScript and imports nothing that would have to be installed first. It says nothing when there
// is nothing to do.

import { spawn } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { takeInstallLock } from './install-lock.mjs'
import { IS_WINDOWS, isNewEnough, notOnWindows, TOO_OLD } from './node-version.mjs'

export const ROOT = path.dirname(path.dirname(fileURLToPath(import.meta.url)))

/** A clone has TypeScript, and the npm package has JavaScript in dist/sekali. */
const IS_CLONE = existsSync(path.join(ROOT, 'cluster', 'commands', 'start.ts'))
const BUILT = path.join(ROOT, 'dist', 'sekali')
/** A clone needs its devDependencies, which npm leaves out under NODE_ENV=production. */
const NPM_OPTIONS = [
  '--include=dev',
  '--loglevel=error',
  '--no-audit',
  '--no-fund',
  '--no-progress',
]

/** Where a program of ours is. `name`: for example `cluster/commands/start`. */
export function programFile(name) {
  return IS_CLONE ? path.join(ROOT, `${name}.ts`) : path.join(BUILT, `${name}.js`)
}

/** An error with a message that says what to do. It is printed without a stack. */
export class SetupError extends Error {}

/** Installs the dependencies if they are missing. */
export async function setUp(root = ROOT) {
  checkNode()
  if (!IS_CLONE) {
    if (existsSync(BUILT)) return
    throw new SetupError(
      'npm has installed sekali without building it, because it ignores install scripts.\n' +
        'Install it once more with --ignore-scripts=false, or install its tarball.',
    )
  }
  // npm runs some of our scripts while it installs, and they come here again. They must not
  // install, too.
  if (process.env.SEKALI_SETUP === undefined && !isInstalled(root)) await installOnce(root)
}

/**
 * True if node_modules has what package-lock.json names. The times of the files do not help: git
 * sets them anew.
 */
export function isInstalled(root) {
  try {
    return holdsAll(
      readJson(path.join(root, 'package-lock.json')),
      readJson(path.join(root, 'node_modules', '.package-lock.json')),
    )
  } catch {
    return false
  }
}

/** True if the locked version of each package is installed. Optional ones may be missing. */
export function holdsAll(lock, installed) {
  return Object.entries(lock.packages).every(([place, wanted]) => {
    if (place === '' || wanted.link) return true
    const found = installed.packages[place]
    return found === undefined ? Boolean(wanted.optional) : found.version === wanted.version
  })
}

export function checkNode() {
  if (isNewEnough(process.version)) return
  throw new SetupError(`${TOO_OLD}\nInstall a newer Node.js and try again.`)
}

/** @param {string} root */
async function installOnce(root) {
  if (IS_WINDOWS) {
    throw new SetupError(
      `${notOnWindows('A node of sekali')}\n` +
        'To use only the client, and commands such as publish and tail, run `npm ci` first.',
    )
  }
  const lock = lockOrExplain(path.join(root, '.install.lock'))
  try {
    if (!isInstalled(root)) await install(root)
  } finally {
    lock.close()
  }
}

/** @param {string} file */
function lockOrExplain(file) {
  try {
    return takeInstallLock(file)
  } catch (error) {
    throw new SetupError(
      `The dependencies are not installed, and ${file} cannot be locked (${error.message}).\n` +
        'Run `npm ci` as a user who may write to that folder.',
    )
  }
}

async function install(root) {
  const startedAt = Date.now()
  const seconds = () => `${Math.round((Date.now() - startedAt) / 1000)} s`
  const onTerminal = process.stderr.isTTY
  process.stderr.write('Installing dependencies (once) …\n')
  const progress = setInterval(
    () => process.stderr.write(onTerminal ? `\r… ${seconds()}\x1b[K` : `… ${seconds()}\n`),
    onTerminal ? 1000 : 10_000,
  )
  try {
    await run('npm', ['ci', ...NPM_OPTIONS], root)
  } catch (error) {
    throw new SetupError(
      `Installing the dependencies failed after ${seconds()} (${error.message}).\n` +
        'npm needs to reach its registry: check the network, the proxy settings (npm config get proxy)\n' +
        'and the registry (npm config get registry), then run the same command again.\n' +
        'Without a network, copy node_modules from a machine of the same kind.',
    )
  } finally {
    clearInterval(progress)
    if (onTerminal) process.stderr.write('\r\x1b[K')
  }
  process.stderr.write(`Installed in ${seconds()}.\n`)
}

function run(command, parameters, root) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, parameters, {
      cwd: root,
      env: { ...process.env, SEKALI_SETUP: '1' },
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    child.on('error', reject)
    child.on('exit', (code, signal) => {
      if (code === 0) resolve()
      else reject(new Error(`${command} ended with ${signal ?? `exit code ${code}`}`))
    })
  })
}

function readJson(file) {
  return JSON.parse(readFileSync(file, 'utf8'))
}

/** Runs `action`. For a SetupError, it prints the message and exits with 1. */
export async function orExplain(action) {
  try {
    return await action()
  } catch (error) {
    if (!(error instanceof SetupError)) throw error
    process.stderr.write(`${error.message}\n`)
    process.exit(1)
  }
}

if (
  process.argv[1] !== undefined &&
  path.resolve(process.argv[1]) === fileURLToPath(import.meta.url)
) {
  await orExplain(() => setUp())
}
