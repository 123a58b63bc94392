// The thread of write-watch.ts. It counts how often it has looked, and not the time: otherwise, a
// machine that slept would seem to have a disk that hangs.

import { writeSync } from 'node:fs'
import { workerData } from 'node:worker_threads'
import type { Watched } from './write-watch.ts'

const LOOKS = 20

const { count, limitMs }: Watched = workerData
const asleep = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))

let seen = 0
for (let looks = 0; looks < LOOKS;) {
  Atomics.wait(asleep, 0, 0, limitMs / LOOKS)
  const now = Atomics.load(count, 0)
  const isUnderWay = now % 2 !== 0
  looks = isUnderWay && now === seen ? looks + 1 : 0
  seen = now
}
writeSync(2, 'sekali: a write to the log has not returned; the disk hangs\n')
process.kill(process.pid, 'SIGKILL')
