// Lets one process at a time install the dependencies. Two runs of `npm ci` delete each other's
// files, and leave a node_modules that looks complete.
//
// Each contender creates a file with its pid and then lists the directory, so of two contenders at
// least one sees the other. This is plain JavaScript, like setup.mjs.

import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const PREFIX = '.installing-'
const PAUSE_MS_MAX = 500

/**
 * @param {string} root
 * @param {() => Promise<void>} install
 */
export async function withInstallLock(root, install) {
  const own = path.join(root, `${PREFIX}${process.pid}`)
  if (!tryToCreate(own)) return install()
  let isTold = false
  for (let other = otherLock(root); other !== undefined; other = otherLock(root)) {
    rmSync(own)
    if (!isTold) {
      process.stderr.write(
        `Another command is installing the dependencies. If none is, delete ${other}. Waiting …\n`,
      )
    }
    isTold = true
    await sleep(Math.random() * PAUSE_MS_MAX)
    writeFileSync(own, '')
  }
  try {
    await install()
  } finally {
    rmSync(own, { force: true })
  }
}

/**
 * If the folder cannot be written, npm says why.
 * @param {string} file
 */
function tryToCreate(file) {
  try {
    writeFileSync(file, '')
    return true
  } catch {
    return false
  }
}

/**
 * It deletes the files of processes that have ended, as after Ctrl-C.
 * @param {string} root
 */
function otherLock(root) {
  for (const name of readdirSync(root)) {
    const pid = Number(name.slice(PREFIX.length))
    if (!name.startsWith(PREFIX) || pid === process.pid) continue
    if (isAlive(pid)) return path.join(root, name)
    rmSync(path.join(root, name), { force: true })
  }
  return undefined
}

/** @param {number} pid */
function isAlive(pid) {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code === 'EPERM'
  }
}
