// The names of all that a node puts into DATA_DIR. Any other entry is the operator's, and no node
// changes it. docs/operations/repair.md tells operators what they may delete.

export const ENTRY = {
  lock: '.lock',
  log: 'log',
  store: 'state',
  /** The store that was given up last. Only the operator deletes it. */
  damaged: 'state.damaged',
  /** An unfinished replacement of the store, while it is being deleted. */
  discarded: 'state.discarded',
  /** The store that a repair is writing. */
  repairing: 'state.repairing',
  /** The same when it is complete and verified. */
  repaired: 'state.repaired',
  /** The log and the store beside it are incomplete. It contains their store id. */
  restoring: 'restoring',
  /** Keeps that id after a restore that did not finish, since peers may have pinned it. */
  restoreFailed: '.restore-failed',
  /** The node began empty. Its state may still hold erased events, so it serves no reads. */
  catchingUp: 'catching-up',
  /** The log was gone, and a start has deleted the rest of an unfinished operation. */
  hadData: 'had-data',
  /** The node refuses to start even when no peer is there to tell it of its removal again. */
  removed: 'removed',
  /** The disposable DATA_DIR of a rescue. */
  rescueCopy: '.rescue-copy',
  /** Within that copy, the log that a rescue is writing. */
  rescuedLog: 'log.new',
  /** The log and the store that an upgrade from the first release is writing. */
  converting: 'first-release.new',
  /** The same when they are complete. */
  converted: 'first-release.done',
  /** The originals, with which the first release can go on. Only the operator deletes them. */
  firstRelease: 'first-release',
} as const

/** These lie among the files of a store, so they leave with it. */
export const IN_STORE = {
  starts: 'starts.json',
  scrubbed: 'scrubbed.json',
  lostKeys: 'lost-keys.json',
  keysInOrder: 'keys-in-order',
  /** Its history differs from that of the peer in this file (peers/dispute.ts). */
  divergedFrom: 'diverged-from',
  /** The log that was beside an outdated store. */
  keptLog: 'raft-log',
  /** The same until it is complete. */
  keepingLog: 'raft-log.new',
} as const

/** An earlier `state.damaged`. Nodes delete these, so no operator must choose the name, unlike `.1`. */
export const superseded = (number: number): string => `${ENTRY.damaged}.superseded-${number}`

export const isGivenUpStore = (name: string): boolean =>
  name === ENTRY.damaged || name === superseded(Number(/(?<!\d)\d+$/.exec(name)))

const OF_A_NEW_NODE: readonly string[] = [ENTRY.lock, ENTRY.log, ENTRY.store, ENTRY.catchingUp]

/** Beside an empty log, such an entry shows earlier data or an unfinished operation. */
export const isTrace = (name: string): boolean =>
  isGivenUpStore(name) ||
  (Object.values<string>(ENTRY).includes(name) && !OF_A_NEW_NODE.includes(name))
