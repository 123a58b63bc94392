// The loggers for Loki of Node.js and Python deliver to three real nodes. For the one that retries, a load balancer
// loses responses while the leader is killed. Each text is logged twice in a row, so a store that deduplicates by
// content would fail, too.

import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, expect, test } from 'vitest'
import { LOOPBACK } from '../../cluster/local/ports.ts'
import { clusterOfFile, directoryOfFile } from '../fixture.ts'
import { program } from '../programs.ts'
import { IS_FULL, volume } from '../volume.ts'
import { Balancer } from './balancer.ts'

const NPM_PACKAGES = ['pino@10.4.0', 'pino-loki@3.0.0', 'winston@3.19.0', 'winston-loki@6.1.7']
const PYTHON_PACKAGES = ['python-logging-loki==0.3.1', 'loki-logger-handler==1.1.2']
const FAULTS = { lost: [2, 4, 7], killing: 5 }

const run = promisify(execFile)
const directory = directoryOfFile()
const PYTHONPATH = path.join(directory, 'python')
const python = program('python3', 'python3-pip')
const cluster = await clusterOfFile({ isStarted: false })

beforeAll(async () => {
  await Promise.all([
    run('npm', [
      'install',
      '--prefix',
      directory,
      '--ignore-scripts',
      '--no-audit',
      ...NPM_PACKAGES,
    ]),
    IS_FULL &&
      run(python, ['-m', 'pip', 'install', '--quiet', '--target', PYTHONPATH, ...PYTHON_PACKAGES]),
  ])
}, 300_000)

/** Runs the service, and checks what it has added. Returns how many duplicates the cluster has dropped. */
async function expectEachLineOnce(name: string, lines: number, balancer: Balancer, prefix = '') {
  await cluster.up()
  const sekali = cluster.client()
  const stats = async () =>
    (await fetch(`${cluster.url(cluster.running[0])}/stats?consistency=linearizable`)).json()
  const before = await stats()
  const [command, ...service] = /^(pino|winston)/.test(name)
    ? [process.execPath, path.join(import.meta.dirname, 'loki-service.ts'), directory]
    : [python, path.join(import.meta.dirname, 'loki-service.py')]

  await run(command, [...service, name, (await balancer.listen()) + prefix, `${lines}`], {
    env: { ...process.env, PYTHONPATH, NO_PROXY: LOOPBACK },
  })

  const query = {
    after: before.last_position,
    q: 'level:warn',
    consistency: 'linearizable',
  } as const
  const stored = await Array.fromAsync(sekali.events(query), ({ payload }) =>
    Number(/^line (\d+)/.exec(payload.body)[1]),
  )
  expect(stored.sort((one, other) => one - other)).toEqual(
    Array.from({ length: lines }, (_, at) => at >> 1),
  )
  return (await stats()).duplicate_dropped - before.duplicate_dropped
}

test.each([
  'pino-loki',
  'winston-loki',
  'winston-loki-json',
  ...volume([], ['python-logging-loki', 'loki-logger-handler']),
])('%s delivers each of 300 lines with its level', async (name) => {
  await expectEachLineOnce(name, 300, new Balancer(cluster, { lost: [] }))
})

test.each(volume(['winston-loki'], ['winston-loki', 'winston-loki-json']))(
  '%s regroups its retries, and each of 10,000 lines is stored once',
  async (name) => {
    const balancer = new Balancer(cluster, FAULTS)

    const duplicates = await expectEachLineOnce(name, 10_000, balancer, '/dedup-line')

    expect(balancer).toMatchObject({ lost: FAULTS.lost.length, killed: expect.any(String) })
    expect(duplicates).toBeGreaterThan(0)
  },
)
