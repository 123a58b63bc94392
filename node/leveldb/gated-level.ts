// The only calls that reach an open LevelDB. Each passes the gate of snapshot-gate.ts.
//
// The binding takes a snapshot for every read. Its clear() is left out, because it writes under its own.

import { readdir } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Level } from 'level'
import { nativeBatchesOf } from './native-batches.ts'
import { SnapshotGate } from './snapshot-gate.ts'
import type { KeyRange, SortedStore, StoreIterator } from './sorted-store.ts'
import type { WriteGuard } from './write-guard.ts'

const LOOK_EVERY_MS_MAX = 50

export type NativeLevel = Level<Uint8Array, Uint8Array> & {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
}

export interface GatedLevel extends Pick<SortedStore, 'getMany' | 'batch' | 'close'> {
  /** It sees the writes that have ended before this call, and none that is called later. */
  iterator(range: KeyRange): Promise<NativeIterator>
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
}

export interface NativeIterator extends Pick<StoreIterator, 'nextv' | 'close'> {
  seek(key: Uint8Array): void
}

export function gatedLevel(level: NativeLevel, writes: WriteGuard): GatedLevel {
  const gate = new SnapshotGate()
  const newBatch = nativeBatchesOf(level)
  return {
    getMany: (keys) => gate.read(() => level.getMany(keys)),
    iterator: (range) => gate.read(() => iteratorWithoutSnapshot(level, range)),
    batch() {
      const { put, del, write } = newBatch()
      // The guard comes last, because another write may fail while this one waits.
      return {
        put,
        del,
        write: (options) => gate.change(() => writes.run(() => write(options))),
      }
    },
    async compactRange(start, end) {
      const { ended } = await gate.change(() => beginCompaction(level, start, end))
      await ended
    },
    close: () => gate.change(() => level.close()),
  }
}

/**
 * compactRange() replaces the memtable once, at its start, and may then run for minutes. This returns when
 * the replacement is over. A new write-ahead log shows that, because no other change runs meanwhile, and
 * LevelDB creates the log and the memtable under one lock.
 */
async function beginCompaction(
  level: NativeLevel,
  start: Uint8Array,
  end: Uint8Array,
): Promise<{ ended: Promise<void> }> {
  const before = await newestLog(level.location).catch(() => Number.POSITIVE_INFINITY)
  const ended = level.compactRange(start, end)
  const hasEnded = Promise.allSettled([ended]).then(() => true)
  for (let ms = 1; ; ms = Math.min(2 * ms, LOOK_EVERY_MS_MAX)) {
    if (await Promise.race([hasEnded, sleep(ms, false)])) return { ended }
    if ((await newestLog(level.location).catch(() => 0)) > before) return { ended }
  }
}

/** LevelDB lists the folder, too, after each flush and each compaction, and lets no write pass meanwhile. */
async function newestLog(directory: string): Promise<number> {
  const logs = (await readdir(directory)).filter((name) => /^\d+\.log$/.test(name))
  return Math.max(...logs.map((name) => Number.parseInt(name, 10)))
}

/**
 * LevelDB copies the snapshot's sequence number into a new iterator, which then holds its memtables and
 * tables itself. So its view stays the same without the snapshot, and a slow reader delays no write.
 */
async function iteratorWithoutSnapshot(
  level: NativeLevel,
  range: KeyRange,
): Promise<NativeIterator> {
  const snapshot = level.snapshot()
  // With these, abstract-level would refuse each read of the iterator once the snapshot is closed.
  snapshot.ref = snapshot.unref = () => {}
  try {
    return level.iterator({ ...range, snapshot })
  } finally {
    await snapshot.close()
  }
}
