// Headers of every answer, also of errors. They say which node answered, who leads, and what this
// node had applied. So a client can read its own events at any node.

export const HEADERS = {
  node: 'sekali-node',
  role: 'sekali-role',
  term: 'sekali-term',
  /** The id of the leader. Empty if none is known. */
  leader: 'sekali-leader',
  /** The index of the last log entry that this node has applied. */
  applied: 'sekali-applied',
  /** The last position that this node has applied. You can use it as min_position on any node. */
  position: 'sekali-position',
  /** The history of the cluster. It changes with each restore; without one, it is missing. */
  history: 'sekali-history',
  /** Random, and new after each restore. It is missing until the cluster uses log format 10. */
  identity: 'sekali-identity',
  /** The shard of this node and their count, such as `1/3`. Without shards, it is missing. */
  shard: 'sekali-shard',
  /** After a publish: accepted, duplicate, mixed, or none. For clients that read no body. */
  outcome: 'sekali-outcome',
} as const

/** The name of the history of a cluster that was never restored. */
export const FIRST_HISTORY = 'first'

/** The value of `after` for the next page. It is for pages whose body has no place for it. */
export const NEXT_HEADER = 'sekali-next'

/** The value of `forgotten_to`, for pages whose body has no place for it. */
export const FORGOTTEN_HEADER = 'sekali-forgotten-to'

/**
 * In the header `Prefer` (RFC 7240) of POST /publish and POST /seen: results say whether their event is
 * forgotten. That costs reads, so it is not the default. A node that does not know a preference ignores it.
 */
export const PREFER_FORGOTTEN = 'tell-forgotten'

/** The longest pause between two heartbeats of a stream, in ms. */
export const HEARTBEAT_HEADER = 'sekali-heartbeat-ms'

/** For a while after the members have changed: all of them, as `n1=URL n2=URL`. Needs a token. */
export const MEMBERS_HEADER = 'sekali-members'
