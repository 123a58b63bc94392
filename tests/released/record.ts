// `node tests/released/record.ts COMMIT` adds a release: its own code writes a store and a backup,
// with events, jobs, consumer groups, shipped lines and two erased topics. Then it goes on with that store, to show
// what later code must do. Its OpenAPI documents, its types and the names of its Python client are saved, too.

import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { DataDir } from '../../cluster/local/data-dir.ts'
import { leasePorts } from '../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../cluster/local/processes.ts'
import { documentsOf } from './api/openapi.ts'
import { schemaOfTypes } from './api/types.ts'
import { call, contentOf, isAtRest, publishAll } from './content.ts'
import { addGroups, groupsOf, workOnGroups } from './groups.ts'
import { addJobs, ERASED_LOGS, jobsOf, shipLogs } from './jobs-and-logs.ts'
import { checkOut, fileOf, ROOT, saveApi } from './releases.ts'
import { replayed } from './replayed.ts'
import { takeOver } from './shipper.ts'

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

function pythonNames(): string {
  const packages = own('python-packages')
  execFileSync('python3', [
    '-m',
    'pip',
    'install',
    '--quiet',
    '--target',
    packages,
    own('client/python'),
  ])
  const env = { ...process.env, PYTHONPATH: packages }
  return execFileSync('python3', [path.join(ROOT, 'tests/python/programs/names.py')], {
    env,
    encoding: 'utf8',
  })
}

await restart()
await publishAll(url)
await addJobs(url)
await shipLogs(url, temporary, temporary)
const tokens = await addGroups(url)
for (const topic of ['orders.paid', ERASED_LOGS])
  await call(`${url}/forget`, JSON.stringify({ topic }))
while ((await jobsOf(url)).messages.due.state === 'scheduled') await sleep(100)
while (!(await isPurged()) || !(await isAtRest(url))) await sleep(100)
// At a start, LevelDB turns its log into a table.
await restart()
const content = { ...(await contentOf(url)), jobs: await jobsOf(url) }
const states = await groupsOf(url)
execFileSync(
  process.execPath,
  [own('cluster/sekali.mjs'), 'backup', own('data/backup'), '--nodes', url],
  // Without it, the command would install all packages again, under the running node.
  { env: { ...process.env, SEKALI_SETUP: '1' } },
)
const api = { documents: await documentsOf(url), types: schemaOfTypes(temporary) }
await cluster.stop('n1')

const recorded = (name: string) => path.join(temporary, 'recorded', name)
mkdirSync(recorded('.'))
for (const [kind, folder] of Object.entries({ store: 'n1', backup: 'backup' })) {
  const archive = recorded(`${kind}.tar.xz`)
  execFileSync('tar', ['-cJf', archive, '--exclude=LOG*', '-C', own('data'), folder])
}
cpSync(own('data/n1/log'), own('replayed-log'), { recursive: true })
const rebuilt = await replayed(temporary, own('replayed-log'))
const replay = [{ archive: 'store', members: ['n1'], rebuilt }]
writeFileSync(recorded('replay.json'), JSON.stringify(replay, null, 2))

await restart()
const groups = { tokens, states, work: await workOnGroups(url, tokens) }
const takeover = await takeOver(url, temporary, temporary, temporary)
await cluster.stopAll()
writeFileSync(recorded('expected.json'), JSON.stringify({ ...content, groups, takeover }, null, 2))
writeFileSync(recorded('python.json'), pythonNames())

// Last, so that a failure leaves no half of a folder.
cpSync(recorded('.'), fileOf(release, '.'), { recursive: true })
saveApi(release, api)
execFileSync(
  path.join(ROOT, 'node_modules/.bin/biome'),
  ['format', '--write', fileOf(release, '.')],
  { cwd: ROOT },
)
rmSync(temporary, { recursive: true, force: true })
