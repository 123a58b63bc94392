// The only calls that reach an open LevelDB. Each passes the gate of snapshot-gate.ts.
//
// The binding takes a snapshot for every read. Its clear() is left out, because it writes under its own.

import type { Level } from 'level'
import { nativeBatchesOf } from './native-batches.ts'
import { SnapshotGate } from './snapshot-gate.ts'
import type { KeyRange, SortedStore, StoreIterator } from './sorted-store.ts'
import type { WriteGuard } from './write-guard.ts'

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
    getMany: (keys) => gate.run('read', () => level.getMany(keys)),
    iterator: (range) => gate.run('read', () => iteratorWithoutSnapshot(level, range)),
    batch() {
      const { put, del, write } = newBatch()
      // The guard comes last, because another write may fail while this one waits.
      return {
        put,
        del,
        write: (options) => gate.run('write', () => writes.run(() => write(options))),
      }
    },
    compactRange: (start, end) => gate.run('flush', () => level.compactRange(start, end)),
    close: () => gate.run('close', () => level.close()),
  }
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
