// Lets one process at a time install the dependencies. Two runs of `npm ci` delete each other's
// files, and leave a node_modules that looks complete.
//
// Node.js has no file locks, but SQLite holds one during a transaction, and the kernel releases it when
// the process dies. The empty file stays: were it deleted, two processes could lock two files.
// This is plain JavaScript, like setup.mjs.

const SQLITE_BUSY = 5
const WAIT_MS_MAX = 2 ** 31 - 1

/**
 * Blocks the thread until it has the lock.
 * @param {string} file
 * @returns {{ close(): void }}
 */
export function takeInstallLock(file) {
  // An import would fail on an old Node.js, before setup.mjs can say that it is too old.
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite')
  const lock = new DatabaseSync(file)
  const begin = 'PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE'
  try {
    lock.exec(begin)
  } catch (error) {
    if (/** @type {{ errcode?: number }} */ (error).errcode !== SQLITE_BUSY) throw error
    process.stderr.write('Another command is installing the dependencies. Waiting …\n')
    lock.exec(`PRAGMA busy_timeout = ${WAIT_MS_MAX}; ${begin}`)
  }
  return lock
}
