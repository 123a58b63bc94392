// All errors of requests in one table: the code, its HTTP status, and whether the same request may
// succeed later. Messages may change, but codes never do. The released types fix the set of codes, too.

interface ErrorKind {
  readonly status: number
  readonly title: string
  /** True if the same request may succeed later. */
  readonly retryable: boolean
}

const kind = (status: number, title: string, retryable = false): ErrorKind => ({
  status,
  title,
  retryable,
})

export const ERROR_KINDS = {
  malformed_request: kind(400, 'The request is not well-formed HTTP'),
  malformed_body: kind(400, 'The body cannot be decoded'),
  malformed_json: kind(400, 'The body is not well-formed JSON'),
  bad_parameter: kind(400, 'A query parameter or header is not understood'),
  no_event_id: kind(400, 'The delivery has no id'),
  bad_signature: kind(401, 'The delivery has no valid signature'),
  unauthenticated: kind(401, 'The request does not show who sends it'),
  forbidden: kind(403, 'This client may not do that'),
  foreign_origin: kind(403, 'A web page of another site may not do that'),
  not_found: kind(404, 'There is nothing at this path'),
  event_not_found: kind(404, 'No such event was ever accepted'),
  event_forgotten: kind(410, 'The event was forgotten'),
  group_not_found: kind(404, 'There is no such group'),
  digest_gone: kind(404, 'The digest of that index is no longer kept'),
  method_not_allowed: kind(405, 'This path does not take this method'),
  request_timeout: kind(408, 'The request did not arrive in time', true),
  locked: kind(409, 'Another client has this lock', true),
  deadlock: kind(409, 'Waiting for this lock would never end'),
  not_held: kind(409, 'This is no longer held'),
  version_conflict: kind(409, 'The key has another version'),
  group_overlaps: kind(409, 'A group of this name works on some of these topics'),
  group_exists: kind(409, 'The group exists with other settings'),
  position_ahead: kind(409, 'The cluster has never given out this position'),
  history_changed: kind(409, 'The cluster has other events after a restore'),
  not_connected: kind(409, 'No node with this id is connected'),
  id_was_removed: kind(409, 'This node id was removed for good'),
  would_lose_majority: kind(409, 'The cluster would lose its majority'),
  body_too_large: kind(413, 'The body is larger than the limit'),
  batch_too_large: kind(413, 'The batch holds more events than the limit'),
  event_too_large: kind(413, 'An event is larger than the limit'),
  value_too_large: kind(413, 'The value is larger than the limit'),
  wrong_host: kind(421, 'This node does not answer to that host name'),
  other_shard: kind(421, 'This belongs to another shard'),
  unsupported_media_type: kind(415, 'This content type is not taken here'),
  invalid_event: kind(422, 'An event does not have the required shape'),
  invalid_request: kind(422, 'The body does not have the required shape'),
  empty_batch: kind(422, 'The batch holds no event'),
  headers_too_large: kind(431, 'The headers are larger than the limit'),
  overloaded: kind(429, 'The node has as much to do as its limit allows', true),
  limit_reached: kind(429, 'The cluster keeps as much of this as it can', true),
  client_limit: kind(429, 'This client has reached a limit of its own', true),
  disk_full: kind(429, 'The disks have too little room left', true),
  internal: kind(500, 'The node failed to answer'),
  no_leader: kind(503, 'The cluster has no leader at present', true),
  not_leader: kind(503, 'This node is not the leader', true),
  upgrading: kind(503, 'The cluster is being upgraded', true),
  stopping: kind(503, 'This node is stopping', true),
  rebuilding: kind(503, 'This node is rebuilding its state', true),
  unavailable: kind(503, 'This node cannot take the delivery at present', true),
  behind: kind(503, 'This node has not applied that far yet', true),
  /** Only the SDK uses this code. It could reach no node, and the request had no effect. */
  unreachable: kind(503, 'No node can be reached', true),
  /** The events may be stored or not. You can safely send them again with the same ids. */
  outcome_unknown: kind(503, 'The outcome is not known', true),
} as const satisfies Record<string, ErrorKind>

export type ErrorCode = keyof typeof ERROR_KINDS
