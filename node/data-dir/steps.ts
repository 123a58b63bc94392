// What a start is for, and the steps that change DATA_DIR. Their paths are relative to it.

export type Purpose =
  | Serve
  | { readonly type: 'repair'; readonly damage: string }
  | Rescue
  /** The second half of a rescue, within its copy. */
  | { readonly type: 'fillCopy'; readonly job: Job | null }

export interface Serve {
  readonly type: 'serve'
  readonly restoreFrom: string | null
  /** For a restore, unless an earlier attempt has left its own. */
  readonly storeId: string
}

export interface Rescue {
  readonly type: 'rescue'
  readonly from: string | null
  /** It has tried to start on a plain copy. */
  readonly hasFailed: boolean
}

/** The long work that writes a new log or store. Outside a rescue's copy, no job moves or deletes an entry. */
export type Job =
  | { readonly type: 'convert' }
  | { readonly type: 'repair'; readonly damage: string }
  | { readonly type: 'openBackup' | 'rescueFromBackup'; readonly from: string }
  | { readonly type: 'restore'; readonly storeId: string }
  | { readonly type: 'rescueFromFiles'; readonly stores: readonly string[] }

export type Step =
  | readonly [type: 'remove' | 'mkdir' | 'sync', path: string]
  | readonly [type: 'rename' | 'copy' | 'link', from: string, to: string]
  | readonly [type: 'write', path: string, text: string]
  | readonly [type: 'run', job: Job, onFailure?: readonly Step[]]
  | readonly [type: 'info' | 'warn', message: string, facts: Record<string, string>]

export interface Plan {
  readonly steps: readonly Step[]
  /** The purpose of the next look. Without one, the node can open the log and the store. */
  readonly next?: Purpose
}

export const removalOf = (names: readonly string[], ...doomed: string[]): Step[] =>
  doomed.filter((name) => names.includes(name)).map((name) => ['remove', name])
