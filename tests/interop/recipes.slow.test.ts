// Runs the scripts of docs/guides/recipes.md as they are printed.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { run } from '../cluster/load.ts'
import { program as printed, ROOT } from '../docs/pages.ts'
import { clusterOfFile, directoryOfFile, test } from '../fixture.ts'
import { idsIn } from '../node/capabilities/retention/tools.ts'
import { restored } from '../node/data-dir/restore/tools.ts'
import { program } from '../programs.ts'
import { IS_FULL } from '../volume.ts'

const cluster = await clusterOfFile({ count: 1 })
const cwd = directoryOfFile()
const env = {
  ...process.env,
  ROOT,
  PATH: `${cwd}:${process.env.PATH}`,
  SEKALI_NODES: cluster.urls[0],
}
const shell = (command) => run('sh', ['-ec', command], { cwd, env })
const write = (name, text = printed('docs/guides/recipes.md', name)) =>
  writeFileSync(path.join(cwd, name), text, { mode: 0o755 })

write('sekali', `#!/bin/sh\nexec '${process.execPath}' '${ROOT}/cluster/sekali.mjs' "$@"\n`)

test('three machines start one nightly job', async () => {
  write('nightly.sh')
  write('date', '#!/bin/sh\nexec /bin/date --date 2040-03-04T00:17Z "$@"\n')

  await Promise.all([1, 2, 3].map(() => shell('nightly.sh')))

  const jobs = await Array.fromAsync(cluster.client().events({ topic: 'reports' }))
  expect(jobs).toMatchObject([{ event_id: '2040-03-04', run_at: '2040-03-04T03:00:00.000Z' }])
})

test('the copy of rclone restores, and only a complete run keeps the alert quiet', async ({
  newCluster,
}) => {
  program('rclone', 'rclone')
  for (const name of ['offsite.sh', 'offsite.rules.yml']) write(name)
  await expect(shell('offsite.sh backup misspelt:sekali sekali.prom')).rejects.toThrow('misspelt')
  expect(existsSync(path.join(cwd, 'sekali.prom'))).toBe(false)

  for (const event_id of ['first', 'second']) {
    await cluster.client().publish({ topic: 'orders', event_id })
    await shell('offsite.sh backup :local:remote sekali.prom')
  }

  const successor = await newCluster({ count: 1 })
  await successor.client().publish({ topic: 'orders', event_id: 'newest' })
  await shell(
    `mv backup abandoned; SEKALI_NODES=${successor.urls[0]} offsite.sh backup :local:remote sekali.prom`,
  )

  const offsiteOf = async (folder) => {
    const name = readFileSync(path.join(cwd, folder, 'offsite-name'), 'utf8').trim()
    return idsIn(await restored(path.join(cwd, 'remote', name)), '?topic=orders')
  }
  expect(await offsiteOf('abandoned')).toEqual(['first', 'second'])
  expect(await offsiteOf('backup')).toEqual(['newest'])
  await expect(
    shell('cp backup/* abandoned; sekali backup abandoned --list --check'),
  ).rejects.toThrow('several clusters')
  const [series] = readFileSync(path.join(cwd, 'sekali.prom'), 'utf8').split(' ')
  const at = (eval_time, exp_alerts) => ({ alertname: 'OffsiteBackupIsOld', eval_time, exp_alerts })
  const tests = [
    {
      interval: '1m',
      input_series: [{ series, values: '0x300' }],
      alert_rule_test: [at('3h', []), at('4h', [{}])],
    },
    { interval: '1m', alert_rule_test: [at('15m', [{}])] },
  ]
  write('rules.test.yml', JSON.stringify({ rule_files: ['offsite.rules.yml'], tests }))
  expect((await shell('promtool test rules rules.test.yml')).stdout).toContain('SUCCESS')
})

test.runIf(IS_FULL)('the fixture gives pytest a node', { timeout: 300_000 }, async () => {
  for (const name of ['conftest.py', 'test_reminder.py']) write(name)

  const { stdout } = await shell(
    'pip install --quiet --target .packages pytest "$ROOT/client/python"; PYTHONPATH=.packages python3 -m pytest',
  )

  expect(stdout).toContain('1 passed')
})
