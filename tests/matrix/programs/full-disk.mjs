// Preloaded into a node: its disk has no room while the file FULL_WHILE exists. So a node becomes full
// under its clients, which a restart with a higher reserve would drive away first.

import { existsSync } from 'node:fs'
import files from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'

const { statfs } = files

files.statfs = async (directory) => {
  const space = await statfs(directory)
  return existsSync(process.env.FULL_WHILE) ? { ...space, bavail: 0, bfree: 0 } : space
}
syncBuiltinESMExports()
