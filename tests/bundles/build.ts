// `node tests/bundles/build.ts DIR` bundles the commands and the node, for the slow suites of CI. With
// `--require DIR/preload.cjs` in NODE_OPTIONS, a process that starts one of them loads its bundle.

import { copyFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Plugin, rolldown } from 'rolldown'
import { COMMANDS } from '../../cluster/commands.mjs'
import { nodeProgram } from '../../cluster/local/node-program.ts'

const ROOT = path.join(import.meta.dirname, '..', '..')

const [given] = process.argv.slice(2)
if (given === undefined) throw new Error('name the directory for the bundles')
const directory = path.resolve(given)

/** Commands find other files from their own URL, and tell a clone from a package by it. */
const sourceUrls: Plugin = {
  name: 'source-urls',
  transform: (code, id) =>
    id.startsWith(path.join(ROOT, 'cluster'))
      ? code.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href))
      : null,
}

const names = Object.keys(COMMANDS).filter((name) => name !== 'node')
const sourceOf = (name: string): string => path.join(ROOT, 'cluster', 'commands', `${name}.ts`)

rmSync(directory, { recursive: true, force: true })
const commands = await rolldown({
  cwd: ROOT,
  platform: 'node',
  input: Object.fromEntries(names.map((name) => [name, sourceOf(name)])),
  plugins: [sourceUrls],
})
await commands.write({
  dir: directory,
  entryFileNames: '[name].mjs',
  chunkFileNames: 'shared/[name].mjs',
})

const bundles = Object.fromEntries([
  ...names.map((name) => [sourceOf(name), path.join(directory, `${name}.mjs`)]),
  [path.join(ROOT, 'node', 'main.ts'), nodeProgram()],
])
const launcher = path.join(ROOT, 'cluster', 'sekali.mjs')
writeFileSync(path.join(directory, 'programs.json'), JSON.stringify({ bundles, launcher }))
copyFileSync(path.join(import.meta.dirname, 'preload.cjs'), path.join(directory, 'preload.cjs'))
