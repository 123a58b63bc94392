// `node tests/released/record.ts COMMIT` adds a release: its own code writes a store and, if it can, a
// backup. If it can erase, one topic is erased. Its OpenAPI documents and its types are saved, too.

import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { DataDir } from '../../cluster/local/data-dir.ts'
import { leasePorts } from '../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../cluster/local/processes.ts'
import { documentsOf } from './api/openapi.ts'
import { schemaOfTypes } from './api/types.ts'
import { call, contentOf, isAtRest, publishAll } from './content.ts'
import { checkOut, fileOf, saveApi } from './releases.ts'

const [release] = process.argv.slice(2)
if (release === undefined || existsSync(fileOf(release, '.')))
  throw new Error('name the commit of a release that has no folder yet')

const temporary = mkdtempSync(path.join(tmpdir(), 'sekali-record-'))
const own = (name: string) => path.join(temporary, name)
checkOut(release, temporary)
execFileSync('npm', ['ci', '--omit=dev', '--ignore-scripts', '--no-audit'], { cwd: temporary })
const cluster = new ClusterProcesses({
  ...{ dataDir: DataDir.open(own('data')), count: 1, basePort: (await leasePorts()).basePort },
  ...{ entry: own('node/main.ts'), temporary },
})
const url = cluster.url('n1')

async function restart(): Promise<void> {
  await cluster.restart('n1')
  // The /stats of an old release lack fields that waitForAll() needs.
  while (!(await fetch(`${url}/readyz`).catch(() => null))?.ok) {
    if (cluster.pid('n1') === null) throw new Error(`the node of ${release} has ended`)
    await sleep(100)
  }
}

await restart()
await publishAll(url)
const { COMMANDS } = await import(own('cluster/commands.mjs'))
if ('forget' in COMMANDS) await call(`${url}/forget`, '{"topic":"orders.paid"}')
while (!(await isAtRest(url))) await sleep(100)
// At a start, LevelDB turns its log into a table.
await restart()
const expected = await contentOf(url)
const hasBackups = 'backup' in COMMANDS
if (hasBackups)
  execFileSync(process.execPath, [
    own('cluster/sekali.mjs'),
    'backup',
    own('data/backup'),
    '--nodes',
    url,
  ])
const api = { documents: await documentsOf(url), types: schemaOfTypes(temporary) }
await cluster.stop('n1')

mkdirSync(fileOf(release, '.'))
for (const [kind, folder] of Object.entries({
  store: 'n1',
  ...(hasBackups && { backup: 'backup' }),
})) {
  const archive = fileOf(release, `${kind}.tar.xz`)
  execFileSync('tar', ['-cJf', archive, '--exclude=LOG*', '-C', own('data'), folder])
}
saveApi(release, api)
writeFileSync(fileOf(release, 'expected.json'), `${JSON.stringify(expected, null, 2)}\n`)
await cluster.stopAll()
rmSync(temporary, { recursive: true, force: true })
