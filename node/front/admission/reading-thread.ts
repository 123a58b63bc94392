// Reads large JSON bodies in a thread of its own, so that they do not block the main thread.

import { getHeapStatistics } from 'node:v8'
import { isMarkedAsUntransferable, parentPort, workerData } from 'node:worker_threads'
import { SekaliError } from '../../../client/errors.ts'
import { free, prepareBuffers } from './memory.ts'
import type { Done, Reader, Task } from './reading.ts'

/** One body can leave 200 MB behind, on which V8 would let the next one pile its own. */
const GARBAGE_BYTES_MAX = 64 * 1024 * 1024

/** A trickle of small bodies would take up to an hour to reach that, and the node would grow meanwhile. */
const GARBAGE_MS_MAX = 10_000

const port = parentPort!
let isCollectionDue = false

prepareBuffers()
port.on('message', (task: Task) => void read(task).then(collectGarbage))

async function read({ id, module, name, body, options }: Task): Promise<void> {
  let done: Done
  try {
    const readers: Readonly<Record<string, Reader<unknown, unknown>>> = await import(module)
    done = { id, result: await readers[name]!.read(body, options) }
  } catch (error) {
    done =
      error instanceof SekaliError
        ? { id, refusal: { code: error.code, message: error.message, facts: error.facts } }
        : { id, fault: error }
  }
  port.postMessage(done, 'result' in done ? movableBuffersIn(done.result) : [])
  free(body)
}

/** Only after read() has returned: its frame holds an error, whose stack trace holds all that the reader has built. */
function collectGarbage(): void {
  collectSoon()
  const { used_heap_size, external_memory } = getHeapStatistics()
  if (used_heap_size + external_memory < GARBAGE_BYTES_MAX) return
  // The last resort also returns the empty pages to the system, but it discards optimized code.
  const flavor = workerData.isSteady ? 'regular' : 'last-resort'
  globalThis.gc?.({ type: 'major', execution: 'sync', flavor })
}

function collectSoon(): void {
  if (isCollectionDue) return
  isCollectionDue = true
  setTimeout(() => {
    isCollectionDue = false
    globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'regular' })
  }, GARBAGE_MS_MAX)
}

function movableBuffersIn(result: unknown): ArrayBuffer[] {
  const values = typeof result === 'object' && result !== null ? Object.values(result) : []
  return values
    .flatMap((value) => (value instanceof Uint8Array ? (value.buffer as ArrayBuffer) : []))
    .filter((buffer) => !isMarkedAsUntransferable(buffer))
}
