// After a restore, the cluster gives positions to new events that the old cluster may have given to
// others. So each restore begins a new history, with a random name. A reader that knows the old name
// is told up to which position its events are still the same.
//
// The restore itself adds a record, which is the same on all nodes:
//
//   key     a number that is higher after each restore
//   value   { position, name }; the first leader replaces the name, which is empty at first
//
// The record `cluster` has a random id, by which backup folders and clients know their cluster. It
// also names the first history. A rescue with losses draws another id, and keeps the first in `founded`.

import { FIRST_HISTORY } from '../../../client/contract/api/headers.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Node } from '../../front/api.ts'
import { refuseIfUnreadable, waitForEarlierWrites } from '../../front/http/wait.ts'
import type { Machine, Records } from '../../machine/records/contract.ts'

/** The log contains this name. */
const BACKUP = 'backup'
const ID_KEY = 'cluster'
const FIRST_ID_KEY = 'founded'

export interface Restored {
  /** The last event of the backup. */
  readonly position: number
  readonly name: string
}

export interface NameOp {
  readonly type: 'name'
  readonly key: string
  readonly name: string
}

export interface IdentifyOp {
  readonly type: 'identify'
  readonly id: string
}

export type HistoryOp = NameOp | IdentifyOp

export const restoredLine = (key: number, restored: Restored): string =>
  JSON.stringify([BACKUP, String(key), null, restored])

/** The records of a state that no backup folder of its cluster takes. */
export function withClusterId(lines: readonly string[], id: string): string[] {
  const startOf = (key: string): string => JSON.stringify([BACKUP, key]).slice(0, -1)
  const hasFirstId = lines.some((line) => line.startsWith(startOf(FIRST_ID_KEY)))
  const others = lines.flatMap((line) => {
    if (!line.startsWith(startOf(ID_KEY))) return [line]
    return hasFirstId ? [] : [line.replace(startOf(ID_KEY), startOf(FIRST_ID_KEY))]
  })
  return [...others, JSON.stringify([BACKUP, ID_KEY, null, id])]
}

export class HistoryMachine implements Machine<HistoryOp, null> {
  readonly #records: Records<Restored | string>
  #restores: readonly (readonly [key: string, Restored])[] = []

  constructor(records: Records<Restored | string>) {
    this.#records = records
  }

  decide(op: HistoryOp): null {
    if (op.type === 'identify') {
      if (this.clusterId === null) this.#records.put(ID_KEY, op.id)
      return null
    }
    const restored = this.#records.get(op.key)
    if (typeof restored !== 'object' || restored.name !== '') return null
    this.#records.put(op.key, { ...restored, name: op.name })
    this.load()
    return null
  }

  expire(): void {}

  load(): void {
    const restores = [...this.#records.entries()].flatMap(([key, value]) =>
      typeof value === 'object' ? [[key, value] as const] : [],
    )
    this.#restores = restores.sort(([a], [b]) => Number(a) - Number(b))
  }

  get clusterId(): string | null {
    return (this.#records.get(ID_KEY) as string | undefined) ?? null
  }

  /** Null without a restore. Empty between a restore and the first leader. */
  get current(): string | null {
    return this.#restores.at(-1)?.[1].name ?? null
  }

  /** The name of the present history. */
  get identity(): string | null {
    return (this.current ?? this.clusterId) || null
  }

  get keyWithoutName(): string | null {
    return this.#restores.find(([, { name }]) => name === '')?.[0] ?? null
  }

  /** The last position that still has the event which it had when this token was given out. */
  sharedWithNumber(number: number): number {
    const later = this.#restores.filter(([key]) => number <= Number(key))
    return Math.min(Number.MAX_SAFE_INTEGER, ...later.map(([, { position }]) => position))
  }

  /** The last position at which `history` had the same events as this cluster. Null if it is none of its histories. */
  sharedWith(history: string): number | null {
    const firstId = this.#records.get(FIRST_ID_KEY) ?? this.clusterId
    const names = [FIRST_HISTORY, ...this.#restores.map(([, { name }]) => name)]
    const place = history === firstId ? 0 : names.indexOf(history)
    if (place === -1) return null
    const later = this.#restores.slice(place).map(([, { position }]) => position)
    return Math.min(Number.MAX_SAFE_INTEGER, ...later)
  }
}

/** The leader gives a cluster its id, and a history that a restore has begun its name. */
export function nameHistory({ backend, random, monotonicMs, publishDeadlineMs }: Node): void {
  const history = backend.machine(HistoryMachine)
  let isAsked = false
  backend.onMoved(() => {
    const key = history.keyWithoutName
    if ((key === null && history.clusterId !== null) || isAsked) return
    if (backend.standing().role !== 'leader') return
    isAsked = true
    const name = drawName(random)
    const op: HistoryOp =
      key === null ? { type: 'identify', id: name } : { type: 'name', key, name }
    const again = () => {
      isAsked = false
    }
    backend.request([[BACKUP, op]], monotonicMs() + publishDeadlineMs).then(again, again)
  })
}

/** A cluster that cannot store an id now is still backed up. */
export async function identify(
  node: Pick<Node, 'backend' | 'random' | 'monotonicMs' | 'publishDeadlineMs'>,
): Promise<void> {
  const { backend, random, monotonicMs, publishDeadlineMs } = node
  if (backend.machine(HistoryMachine).clusterId !== null) return
  const op: IdentifyOp = { type: 'identify', id: drawName(random) }
  try {
    await backend.request([[BACKUP, op]], monotonicMs() + publishDeadlineMs)
  } catch (error) {
    if (!(error instanceof SekaliError)) throw error
  }
}

/** A new cluster gets its identity two commits after its first election. */
const IDENTITY_WAIT_MS_MAX = 500

/** Waits a moment if the cluster is about to get its identity. */
export async function waitForIdentity({
  backend,
  monotonicMs,
}: Pick<Node, 'backend' | 'monotonicMs'>): Promise<void> {
  const { identity, leader } = backend.standing()
  if (identity !== null || leader === null) return
  const machine = backend.machine(HistoryMachine)
  await backend.waitFor(
    BACKUP,
    ID_KEY,
    monotonicMs() + IDENTITY_WAIT_MS_MAX,
    () => machine.clusterId,
  )
}

function drawName(random: () => number): string {
  return Math.floor(random() * Number.MAX_SAFE_INTEGER).toString(36)
}

/** Refuses a position that had another event when the client got it. */
export async function refuseOtherHistory(
  node: Pick<Node, 'backend' | 'monotonicMs' | 'publishDeadlineMs'>,
  history: string | undefined,
  position: number,
): Promise<void> {
  if (history === undefined || position === 0) return
  const machine = node.backend.machine(HistoryMachine)
  if (machine.sharedWith(history) === null && machine.identity === null) {
    // This node may not have applied the name yet.
    await refuseIfUnreadable(node)
    await waitForEarlierWrites(node.backend, node.monotonicMs() + node.publishDeadlineMs)
  }
  const shared = machine.sharedWith(history)
  if (position <= (shared ?? 0)) return
  const detail =
    shared === null
      ? 'the position belongs to another cluster, or to a history that this one has never had'
      : `the cluster was restored; it has the same events only up to position ${shared}`
  throw new SekaliError('history_changed', detail, { field: 'after', shared_position: shared ?? 0 })
}
