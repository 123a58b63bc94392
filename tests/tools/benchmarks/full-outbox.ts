// Fills an outbox to its limit, and sends it to three nodes from a process with a heap of 128 MiB. Then it sends the
// same events to a new cluster in batches of 1,000, two at a time. It fails below half of that speed.
//
//   node tests/tools/benchmarks/full-outbox.ts [--payload-bytes 100] [--in-order]

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { Sekali } from '../../../client/index.ts'
import { DataDir } from '../../../cluster/local/data-dir.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../../cluster/local/processes.ts'

const BATCH = 1_000
const HEAP_MIB = 128
const CLIENT = new URL('../../../client/index.ts', import.meta.url)

const { values } = parseArgs({
  options: {
    'payload-bytes': { type: 'string', default: '100' },
    'in-order': { type: 'boolean', default: false },
  },
})
const payload = { note: 'x'.repeat(Number(values['payload-bytes'])) }
const directory = mkdtempSync(path.join(tmpdir(), 'sekali-outbox-'))
const outbox = path.join(directory, 'outbox')
const { basePort, release } = await leasePorts()

const batchOf = (number) =>
  Array.from({ length: BATCH }, (_, at) => ({
    topic: 'readings',
    event_id: `r-${number * BATCH + at}`,
    payload,
  }))

/** No node runs yet. Returns the number of batches that fit. */
async function fill() {
  const nodes = `http://127.0.0.1:${basePort}`
  const sekali = new Sekali({ nodes, outbox, deadlineMs: 1, onWarning: () => {} })
  for (let batches = 0; ; batches++) {
    const error = await sekali.publish(batchOf(batches)).catch((error) => error)
    if (error.code === 'outcome_unknown') continue
    await sekali.close()
    if (error.code !== 'outbox_full') throw error
    return batches
  }
}

async function sendOutbox(nodes) {
  const options = JSON.stringify({ nodes, outbox, inOrder: values['in-order'] })
  const program = `import { Sekali } from '${CLIENT}'
    const sekali = new Sekali(${options})
    await sekali.flush()
    await sekali.close()
    console.log('the sender has used at most', Math.round(process.resourceUsage().maxRSS / 1024), 'MiB of memory')`
  const flags = [`--max-old-space-size=${HEAP_MIB}`, '--input-type=module', '--eval', program]
  const [code] = await once(spawn(process.execPath, flags, { stdio: 'inherit' }), 'exit')
  if (code !== 0) throw new Error(`the sender has ended with ${code}`)
}

async function sendBatches(sekali, batches) {
  let next = 0
  const send = async () => {
    while (next < batches) await sekali.publish(batchOf(next++))
  }
  await Promise.all([send(), send()])
}

/** Events a second, at a new cluster. */
async function speedOf(name, count, send) {
  const dataDir = DataDir.open(path.join(directory, name))
  const cluster = new ClusterProcesses({ dataDir, count: 3, basePort })
  const sekali = new Sekali({ nodes: cluster.urls })
  try {
    cluster.startAll()
    const leader = await cluster.waitForAll()
    const startMs = performance.now()
    await send(sekali, cluster.urls)
    const speed = Math.round((1_000 * count) / (performance.now() - startMs))
    const { unique_processed } = await sekali.stats(leader)
    console.log(`${name}: ${unique_processed} of ${count} events are stored, ${speed} a second`)
    if (unique_processed !== count) process.exitCode = 1
    return speed
  } finally {
    await sekali.close()
    await cluster.stopAll()
  }
}

try {
  const batches = await fill()
  const count = batches * BATCH
  console.log(`the full outbox takes ${Math.round(statSync(outbox).size / 2 ** 20)} MiB`)
  const kept = await speedOf('from-outbox', count, (_, nodes) => sendOutbox(nodes))
  const direct = await speedOf('in-batches', count, (sekali) => sendBatches(sekali, batches))
  console.log(`the outbox reaches ${(kept / direct).toFixed(2)} of the speed of batches`)
  if (kept < direct / 2) process.exitCode = 1
} finally {
  await release()
  rmSync(directory, { recursive: true })
}
