// Keeps the heap of the shipper small, because one runs on every machine.

import { getHeapStatistics, setFlagsFromString } from 'node:v8'

const LOOK_EVERY_MS = 50
/** Whatever its flags say, V8 lets a heap of 25 MB double in a burst, and keeps the pages. */
const GARBAGE = { bytesMin: 6e6, share: 0.2 }

const usedBytes = (): number => getHeapStatistics().used_heap_size

/** Does nothing without `--expose-gc`, as on Windows. */
export function keepHeapSmall(): void {
  const { gc } = globalThis
  if (gc === undefined) return
  let liveBytes = 0
  setInterval(() => {
    const bytes = usedBytes()
    // V8's own collections free a backlog, too.
    liveBytes = Math.min(liveBytes, bytes)
    if (bytes - liveBytes < Math.max(GARBAGE.bytesMin, GARBAGE.share * liveBytes)) return
    gc()
    liveBytes = usedBytes()
  }, LOOK_EVERY_MS).unref()
}

/**
 * Lines in flight survive a scavenge, and V8 would then allocate all their successors as old objects.
 * A restart with this flag would close inherited descriptors, such as that of `flock`.
 */
export function keepLinesYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring')
}
