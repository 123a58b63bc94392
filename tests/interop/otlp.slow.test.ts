// OpenTelemetry's own SDKs and exporters log to three real nodes through a load balancer, which loses responses, while
// the leader is killed. Each text is logged twice in a row, so a store that deduplicates by content would fail, too.

import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { LOOPBACK } from '../../cluster/local/ports.ts'
import { clusterOfFile, directoryOfFile } from '../fixture.ts'
import { program } from '../programs.ts'
import { rowsOf, volume } from '../volume.ts'
import { Balancer } from './balancer.ts'

const LINES = volume(4_000, 20_000)
/** Of the batches of 512 lines, these lose their first response, and the leader is killed while this one is on its way. */
const LOST_BATCHES = volume([2, 6], [3, 12, 30])
const KILLING_BATCH = volume(4, 20)
const PYTHON_PACKAGES = ['opentelemetry-sdk', 'opentelemetry-exporter-otlp-proto-http']
const PYTHON_VERSION = '1.45.1'

const run = promisify(execFile)
const directory = directoryOfFile()
const cluster = await clusterOfFile({ isStarted: false })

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

const SERVICES = {
  'node-protobuf': () => inNode('protobuf'),
  'node-json': () => inNode('json', { OTEL_EXPORTER_OTLP_COMPRESSION: 'gzip' }),
  python: inPython,
}

test.each(rowsOf(SERVICES, ['node-protobuf']))(
  '%s: each line is stored once',
  async (name, service) => {
    const { command, env } = await service()
    await cluster.up()
    const sekali = cluster.client()
    const duplicates = async () =>
      Math.max(
        ...[...(await cluster.stats()).values()].map((stats) => stats?.duplicate_dropped ?? 0),
      )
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
  },
)
