// Runs node/main.ts with a small disk of its own, without root: this process enters a mount namespace, mounts a tmpfs of
// SMALL_DISK_BYTES on DATA_DIR, and becomes the node. The pid stays the same. The disk ends with the process.

import { mkdirSync } from 'node:fs'
import path from 'node:path'

const { DATA_DIR = '', SMALL_DISK_BYTES = '' } = process.env
const MAIN = path.join(import.meta.dirname, '../../node/main.ts')
const MOUNT = 'mount -t tmpfs -o size=$SMALL_DISK_BYTES small "$DATA_DIR" && exec "$@"'

if (!(Number(SMALL_DISK_BYTES) > 0)) throw new Error('SMALL_DISK_BYTES is not set')
mkdirSync(DATA_DIR, { recursive: true })
process.execve!(
  '/usr/bin/unshare',
  [
    ...['unshare', '--user', '--map-root-user', '--mount'],
    ...['sh', '-c', MOUNT, 'sh', process.execPath, ...process.execArgv, MAIN],
  ],
  process.env,
)
