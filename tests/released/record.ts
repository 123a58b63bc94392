// `node tests/released/record.ts COMMIT` adds a release: its own code writes a store and a backup,
// with events, jobs, shipped lines and two erased topics. Its OpenAPI documents and its types are saved, too.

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
import { addJobs, ERASED_LOGS, jobsOf, shipLogs } from './jobs-and-logs.ts'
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
  await cluster.waitForAll()
}

async function isPurged(): Promise<boolean> {
  const metrics = await (await fetch(`${url}/metrics`)).text()
  return /^sekali_retention_unpurged_erasures 0$/m.test(metrics)
}

await restart()
await publishAll(url)
await addJobs(url)
await shipLogs(url, temporary, temporary)
for (const topic of ['orders.paid', ERASED_LOGS])
  await call(`${url}/forget`, JSON.stringify({ topic }))
while ((await jobsOf(url)).messages.due.state === 'scheduled') await sleep(100)
while (!(await isPurged()) || !(await isAtRest(url))) await sleep(100)
// At a start, LevelDB turns its log into a table.
await restart()
const expected = { ...(await contentOf(url)), jobs: await jobsOf(url) }
execFileSync(
  process.execPath,
  [own('cluster/sekali.mjs'), 'backup', own('data/backup'), '--nodes', url],
  // Without it, the command would install all packages again, under the running node.
  { env: { ...process.env, SEKALI_SETUP: '1' } },
)
const api = { documents: await documentsOf(url), types: schemaOfTypes(temporary) }
await cluster.stop('n1')

mkdirSync(fileOf(release, '.'))
for (const [kind, folder] of Object.entries({ store: 'n1', backup: 'backup' })) {
  const archive = fileOf(release, `${kind}.tar.xz`)
  execFileSync('tar', ['-cJf', archive, '--exclude=LOG*', '-C', own('data'), folder])
}
saveApi(release, api)
writeFileSync(fileOf(release, 'expected.json'), `${JSON.stringify(expected, null, 2)}\n`)
await cluster.stopAll()
rmSync(temporary, { recursive: true, force: true })
