// Makes dist/sekali, which has the files that the package exports. npm runs this file after `npm ci`,
// and wherever it packs the repository: for `npm pack`, and if somebody installs its git URL.
//
// Only a package needs a build. In a clone, each of these files passes on the TypeScript, so that it
// is never out of date.

import { execFileSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { checkNode, orExplain, ROOT } from '../setup.mjs'

const EXPORTED = ['client/index', 'cluster/testing']
/** If npm packs, this variable is the path of the repository. Otherwise it is empty, or `null`. */
const { npm_package_resolved = '' } = process.env
const isPacking = path.isAbsolute(npm_package_resolved) && process.argv[2] !== '--clone'
/**
 * For a git URL, pnpm runs `npm install` and then the script `publish`, as a lifecycle hook. Ours
 * would send made-up events to the user's cluster, so the installation must end before that.
 */
const { npm_config_user_agent = '', npm_execpath = '' } = process.env
const isForPnpm = npm_config_user_agent.startsWith('pnpm/') && npm_execpath.endsWith('npm-cli.js')

if (isForPnpm) {
  process.stderr.write(
    'pnpm cannot install sekali from git. Run `npm run build` in a clone, and install the tarball in dist/.\n',
  )
  process.exitCode = 1
} else if (isPacking) {
  await orExplain(checkNode)
  execFileSync(process.execPath, [path.join(ROOT, 'cluster', 'packaging', 'build.ts')], {
    stdio: 'inherit',
  })
} else {
  const directory = path.join(ROOT, 'dist', 'sekali')
  rmSync(directory, { recursive: true, force: true })
  for (const name of EXPORTED) {
    mkdirSync(path.join(directory, path.dirname(name)), { recursive: true })
    for (const ending of ['.js', '.d.ts']) {
      writeFileSync(path.join(directory, name + ending), `export * from '../../../${name}.ts'\n`)
    }
  }
}
