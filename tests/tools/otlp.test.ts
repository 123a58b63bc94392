// OpenTelemetry's own SDKs and exporters log to three real nodes through a load balancer, which loses responses, while
// the leader is killed. Each text is logged twice in a row, so a store that deduplicates by content would fail, too.

import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Sekali } from '../../client/index.ts'
import { DataDir } from '../../cluster/local/data-dir.ts'
import { LOOPBACK, leasePorts } from '../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../cluster/local/processes.ts'
import { Balancer } from './balancer.ts'
import { program } from './programs.ts'

const { basePort: BASE_PORT } = await leasePorts()
const LINES = 20_000
/** Of about 40 batches, these lose their first response, and the leader is killed while this one is on its way. */
const LOST_BATCHES = [3, 12, 30]
const KILLING_BATCH = 20
const PYTHON_PACKAGES = ['opentelemetry-sdk', 'opentelemetry-exporter-otlp-proto-http']
const PYTHON_VERSION = '1.45.1'

const run = promisify(execFile)
const directory = mkdtempSync(path.join(tmpdir(), 'sekali-otlp-'))
let cluster: ClusterProcesses

beforeAll(() => {
  const dataDir = DataDir.open(path.join(directory, 'data'))
  cluster = new ClusterProcesses({ dataDir, count: 3, basePort: BASE_PORT })
})

afterAll(async () => {
  await cluster.stopAll()
  rmSync(directory, { recursive: true, force: true })
})

interface Service {
  readonly command: readonly string[]
  readonly env: Readonly<Record<string, string>>
}

/** A busy CI machine can stall for longer than the 10 s that an exporter gives a batch. */
const patient = (timeout: string) => (process.env.CI ? { OTEL_EXPORTER_OTLP_TIMEOUT: timeout } : {})

const inNode = (encoding: string, env = {}): Service => ({
  command: [
    process.execPath,
    path.join(import.meta.dirname, 'otlp-service.ts'),
    `${LINES}`,
    encoding,
  ],
  env: { ...env, ...patient('25000') },
})

async function inPython(): Promise<Service> {
  const python = program('python3', 'python3-pip')
  const PYTHONPATH = path.join(directory, 'python')
  const packages = PYTHON_PACKAGES.map((name) => `${name}==${PYTHON_VERSION}`)
  await run(python, ['-m', 'pip', 'install', '--quiet', '--target', PYTHONPATH, ...packages])
  return {
    command: [python, path.join(import.meta.dirname, 'otlp-service.py'), `${LINES}`],
    // This SDK reads the timeout in seconds.
    env: { PYTHONPATH, NO_PROXY: LOOPBACK, ...patient('25') },
  }
}

test.each([
  ['node-protobuf', () => inNode('protobuf')],
  ['node-json', () => inNode('json', { OTEL_EXPORTER_OTLP_COMPRESSION: 'gzip' })],
  ['python', inPython],
])('%s: each of 20,000 lines is stored once', async (name, service) => {
  const { command, env } = await service()
  for (const id of cluster.ids) if (cluster.pid(id) === null) cluster.start(id)
  await cluster.waitForAll()
  const sekali = new Sekali({ nodes: cluster.urls })
  onTestFinished(() => sekali.close())
  const duplicates = async () =>
    Math.max(...[...(await cluster.stats()).values()].map((stats) => stats?.duplicate_dropped ?? 0))
  const before = await duplicates()
  const balancer = new Balancer(cluster, { lost: LOST_BATCHES, killing: KILLING_BATCH })
  const own = {
    OTEL_EXPORTER_OTLP_LOGS_ENDPOINT: `${await balancer.listen()}/v1/logs`,
    OTEL_SERVICE_NAME: name,
  }

  await run(command[0]!, command.slice(1), { env: { ...process.env, ...env, ...own } })

  const copies = new Map<unknown, number>()
  for await (const { payload } of sekali.events({
    topic: `logs.${name}`,
    consistency: 'linearizable',
  })) {
    copies.set(payload.body, (copies.get(payload.body) ?? 0) + 1)
  }
  const texts = Array.from({ length: LINES / 2 }, (_, number) => `line ${number}`)
  expect(texts.filter((text) => copies.get(text) !== 2).slice(0, 10)).toEqual([])
  expect(copies.size).toBe(texts.length)
  expect(balancer).toMatchObject({ lost: LOST_BATCHES.length, killed: expect.any(String) })
  await expect.poll(duplicates).toBeGreaterThan(before)
})
