// The wishes about members, as the log stores them.

/** The log contains this name. */
export const MEMBERS = 'members'

/**
 * The present members and their peer URLs. They get records with the first wish, so that a new node
 * can dial a founder that its PEERS does not name.
 */
export type Known = Readonly<Record<string, string | null>>

export interface Add {
  readonly type: 'add'
  readonly node: string
  readonly peerUrl: string | null
  readonly known: Known
}

export interface Remove {
  readonly type: 'remove'
  readonly node: string
  readonly known: Known
  readonly voters: readonly string[]
  /** The members that are not healthy. */
  readonly away: readonly string[]
}

/** From the leader, when a leaving node is no voter and cannot become one any more. */
export interface Removed {
  readonly type: 'removed'
  readonly node: string
}

export type MembersOp = Add | Remove | Removed
