// Writes data as the first release did. Its log has the same records as today, so today's log
// writes them. Its database is written here, key by key.

import { join } from 'node:path'
import { Level } from 'level'
import { added, type DigestSum, EMPTY_SUM } from '../../../../node/machine/digest-sum.ts'
import { COMMAND_HEAD_BYTES } from '../../../../node/machine/formats/command.ts'
import type { Entry } from '../../../../raft/core/types.ts'
import { realFiles } from '../../../../raft/log/files.ts'
import { LogOnDisk } from '../../../../raft/log/log-on-disk.ts'
import type { LogWrite } from '../../../../raft/ports.ts'
import { logOf, type TestEntry, type TestEvent } from '../../machine/events/logs.ts'

export const STORE_ID = '0123456789abcdef'.repeat(2)
export const LOG_OPTIONS = { nodeId: 'n1', members: ['n1', 'n2', 'n3'], fsync: false, keepBytes: 0 }
export const HARD_STATE = { term: 4, vote: 'n2' }

const NOTHING: LogWrite = {
  ...{ hardState: null, identity: null, checkpoint: null, base: false },
  entries: [],
}

export interface OldData {
  /** Each event must be new, so that a command is stored as it came. */
  readonly entries: readonly TestEntry[]
  /** The index of the checkpoint. The default is none. */
  readonly checkpoint?: number
  /** The log begins behind the checkpoint. */
  readonly isCompacted?: boolean
  /** This many values are missing at the end of the database. */
  readonly lost?: number
  readonly members?: string[]
}

/** Today's command without its salt. The version 2 stands for CloudEvents. */
function oldCommand(data: Uint8Array, events: readonly TestEvent[]): Uint8Array {
  const version = events.some(({ cloudevent }) => cloudevent) ? 2 : 1
  return Buffer.concat([
    Uint8Array.of(version),
    data.subarray(1, 7),
    data.subarray(COMMAND_HEAD_BYTES - 4),
  ])
}

export async function writeOldData(
  dataDir: string,
  { entries, checkpoint = 0, isCompacted = false, lost = 0, members }: OldData,
): Promise<void> {
  const old = logOf(entries).map((entry, i): Entry => {
    const events = entries[i]!
    return events === 'noop' ? entry : { ...entry, data: oldCommand(entry.data, events) }
  })
  const state = await writeStore(join(dataDir, 'state'), entries, old, checkpoint, lost)

  const log = openLog(dataDir, members)
  const { identity } = await log.load()
  await log.append({ ...NOTHING, identity, hardState: HARD_STATE })
  const made =
    checkpoint === 0 ? null : { index: checkpoint, term: old[checkpoint - 1]!.term, state }
  if (isCompacted) await log.append({ ...NOTHING, checkpoint: made, base: true })
  for (const entry of old.slice(isCompacted ? checkpoint : 0)) {
    await log.append({ ...NOTHING, entries: [entry] })
  }
  if (made !== null) await log.append({ ...NOTHING, checkpoint: made })
  await log.close()
}

export function openLog(dataDir: string, members = LOG_OPTIONS.members): LogOnDisk {
  return new LogOnDisk({
    ...{ directory: join(dataDir, 'log'), nodeId: 'n1', members, fsync: false },
    ...{ drawStoreId: () => STORE_ID, segmentBytes: 4_096, keepBytes: 0, files: realFiles },
  })
}

/** Returns the state at the checkpoint. */
async function writeStore(
  directory: string,
  entries: readonly TestEntry[],
  old: readonly Entry[],
  checkpoint: number,
  lost: number,
): Promise<Uint8Array> {
  const store = new Level<Uint8Array, Uint8Array>(directory, {
    ...{ keyEncoding: 'view', valueEncoding: 'view' },
  })
  let position = 0
  let digest: DigestSum = EMPTY_SUM
  let state = stateOf(position, digest)
  const pairs: [Uint8Array, Uint8Array][] = []
  for (const [i, { index, type, data }] of old.entries()) {
    if (type === 'normal') {
      const key = Buffer.alloc(7, 'e')
      key.writeUIntBE(position + 1, 1, 6)
      pairs.push([key, data])
      position += entries[i]!.length
      digest = added(digest, Buffer.concat([key, data]))
    }
    if (index === checkpoint) state = stateOf(position, digest)
  }
  for (const [key, value] of pairs.slice(0, pairs.length - lost)) await store.put(key, value)
  const { index, term } = old.at(-1)!
  const applied = Buffer.alloc(17, 1)
  applied.writeBigUInt64BE(BigInt(index), 1)
  applied.writeBigUInt64BE(BigInt(term), 9)
  await store.put(Buffer.from('mformat'), Uint8Array.of(1))
  await store.put(Buffer.from('mapplied'), Buffer.concat([applied, stateOf(position, digest)]))
  await store.close()
  return state
}

/** With two duplicates, of which one is a conflict. */
function stateOf(position: number, digest: DigestSum): Uint8Array {
  const state = Buffer.alloc(41)
  state[0] = 1
  for (const [i, count] of [position, 2, 1, 0].entries()) state.writeUIntBE(count, 1 + 6 * i, 6)
  for (const [i, part] of digest.entries()) state.writeUInt32BE(part, 25 + 4 * i)
  return state
}
