// Every export has a reader in another file, every dependency and every file a use. `knip.json` says where use begins.

import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const ROOT = path.join(import.meta.dirname, '../..')

test('nothing is exported, installed or kept that nobody uses', async () => {
  const knip = path.join(ROOT, 'node_modules', 'knip', 'bin', 'knip.js')

  const found = await promisify(execFile)(process.execPath, [knip, '--no-progress'], { cwd: ROOT })
    .then(({ stdout }) => stdout)
    .catch(({ stdout, message }) => `${stdout}${message}`)

  expect(found).toBe('')
})
