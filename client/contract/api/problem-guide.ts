// Explains each problem to people. The pages about problems and the API description come from this
// table. errors.ts has the status, the title, and whether to try again.

import type { ErrorCode } from './error-codes.ts'

/** What happened to the events of a publish that got this error. */
export type Stored = 'no' | 'perhaps' | 'read'

export interface ProblemGuide {
  readonly meaning: string
  /** no: certainly not stored. perhaps: nobody knows. read: a publish never gets this error. */
  readonly stored: Stored
  readonly remedy: string
}

const told =
  (stored: Stored) =>
  (meaning: string, remedy: string): ProblemGuide => ({ meaning, stored, remedy })
const refused = told('no')
const open = told('perhaps')
const read = told('read')

const AGAIN =
  'Send the same request again after Retry-After, with the same ids, to this node or to another.'

export const PROBLEM_GUIDE: Readonly<Record<ErrorCode, ProblemGuide>> = {
  malformed_request: refused(
    'The request is not valid HTTP/1.1, or its target or Host header is wrong.',
    'Check the proxies between the client and the node. Client libraries rarely send this.',
  ),
  malformed_body: refused(
    'The body cannot be decompressed, although its headers say that it is compressed.',
    'Send whole gzip, deflate or zstd, or leave out Content-Encoding.',
  ),
  malformed_json: refused(
    'The body is not well-formed JSON in UTF-8. `offset` is the first wrong byte. With one event per line, `index` is the event.',
    'Correct the body. The same field twice in one object is a mistake, too.',
  ),
  bad_parameter: refused(
    'A query parameter or header is unknown, occurs twice, or has a value that is not allowed. `field` names it.',
    'Correct the request. A misspelt filter is refused, so that it is not ignored by mistake.',
  ),
  no_event_id: refused(
    'Only from nodes of older releases: a webhook is authentic, but lacks the id by which it would be deduplicated. `field` names the header or field.',
    'Check the `kind` of the hook in `HOOKS_FILE`, and for a custom one its `id_header` or `id_field`.',
  ),
  bad_signature: refused(
    'The signature of a webhook is missing, malformed or wrong; `detail` says which. With `limit`, it is valid, but its time is too far from the clock of this node.',
    'Compare the secret and the `kind` in `HOOKS_FILE` with the sender. A proxy must pass the body on unchanged.',
  ),
  unauthenticated: refused(
    'The node knows its clients, and the request shows no token, or one that is unknown or no longer valid. If it shows a client certificate instead, `detail` says why that does not count.',
    'Send `Authorization: Bearer TOKEN`. A browser asks for a name and a password: the name of the client, and its token.',
  ),
  forbidden: refused(
    'The client is known, but it has no right to do this. `field` says what was refused, and `index` says which event of a batch. The request had no effect.',
    'Ask an operator of the cluster for the right, or use a smaller pattern. One pattern of the client must include all of it.',
  ),
  foreign_origin: refused(
    'A browser sent this request for a web page of another site. Such pages may never change anything here.',
    'Let the server of your site publish, or put the page behind the same address as the node. A proxy must pass on the `Host` header with its port; in nginx: `proxy_set_header Host $http_host`.',
  ),
  wrong_host: refused(
    'The `Host` header has a name that could belong to any web site. A page can point its own name to this node to read from it.',
    'Use the IP address of the node, or add the host to `ALLOWED_HOSTS`.',
  ),
  other_shard: refused(
    'The cluster has several shards, and the name in `field` belongs to the one in `shard`. With several events, `index` says which. Nothing of the request was stored.',
    'Send the request to a node of that shard. The client library does this by itself if it knows all shards. A lock and the events that it protects need the same first level.',
  ),
  not_found: refused(
    'There is nothing at this path. Upper and lower case matter, and so does a slash at the end.',
    'See /docs for all paths. In a path, write the slash of a topic as %2F.',
  ),
  event_not_found: read(
    'This node has no event with this topic and event_id.',
    'The node may be a moment behind. Ask with consistency=linearizable to be sure, or with min_position to see your own event.',
  ),
  event_forgotten: read(
    'The event was accepted, and later forgotten: a rule of retention no longer allows it, or a client has asked for it. Its id is still known.',
    'Nothing brings it back. `GET /retention` shows the rules.',
  ),
  group_not_found: read(
    'Nobody has used this group yet, or it was removed.',
    'Check topic and group. A group is made by the first worker that asks for messages.',
  ),
  digest_gone: read(
    'A node keeps only its latest digests, and this index is older.',
    'Ask all nodes for their present digests, and compare those with the same index.',
  ),
  method_not_allowed: refused(
    'This path does not support this method. The header Allow lists the methods that it supports.',
    'Use one of them.',
  ),
  request_timeout: refused(
    'The request took too long to arrive.',
    'Send it again. If it is large and the network is slow, send smaller requests or use gzip.',
  ),
  locked: refused(
    'Other clients have this lock, and it did not become free while the request waited. `holders` names them.',
    'Ask again, with `wait_ms` to wait in the line. If nobody renews the lock, it ends by itself.',
  ),
  deadlock: refused(
    'Each client in `deadlocks` waits for a lock of the next one, and the last waits for the first. With your request, all of them would wait for ever. So it was refused.',
    'Release the locks that you hold, then ask for all of them again. If everybody asks for locks in the same order, this never happens.',
  ),
  not_held: refused(
    'The request needs a lock or messages that have ended or belong to another client now. `positions` lists such messages. The request had no effect.',
    'Stop the work that needs them. Ask for them again, and check what has changed in the meantime.',
  ),
  group_overlaps: refused(
    'A group of this name exists for an overlapping topic, so a new group would repeat the jobs which that one has finished or cancelled. Nothing was created.',
    'Choose another name for the group, or remove the old one. To keep its progress, give the worker a list with the old topic and the new ones. To have both groups, send `allow_overlap` to `PUT /queue/groups`.',
  ),
  group_exists: refused(
    'The group exists with another `start` or `order`. `field` says which.',
    'Leave out `start`, which cannot change. To change the order, add `change_order`.',
  ),
  position_ahead: read(
    'The position (or log index) in `field` is higher than any that this cluster has given out. It belongs to another cluster, or to an earlier one with the same address: the nodes began again with empty folders, or with an older copy. `last_position` is the last one that exists.',
    'Do not send it again: it would skip new events. Find out what happened to the cluster. Then read from the beginning (`after=0`), and drop by their ids the events that you already have.',
  ),
  history_changed: read(
    'The cluster was restored from a backup since the client has read from it. Events after `shared_position` are lost or have other positions now. Up to there, nothing has changed.',
    'Read again after `shared_position`. You may get events that you already have: drop them by their ids. Events that were lost can be published again.',
  ),
  version_conflict: refused(
    'The key no longer has the version that the write names. Somebody else has written or deleted the value, or the time to write it is over. `version` is the present one. 0 means that there is no value.',
    'Read the value again, and then decide what to write.',
  ),
  not_connected: read(
    'Only a node that is connected to the cluster can be added, and none has this id, or it has another `SHARD` or `SHARD_PLACES`. A founding needs all nodes of `PEERS`. Nothing was changed.',
    'Check the id. Start the node with an empty `DATA_DIR`, the secret of the cluster, and `PEERS` that names itself and a member. `GET /cluster` then lists it as `waiting`.',
  ),
  id_was_removed: read(
    'A node with this id was removed, or is leaving. An id is never used again. Nothing was changed.',
    'Give the node a new `NODE_ID` and an empty `DATA_DIR`, and add that.',
  ),
  would_lose_majority: read(
    'Without this node, too few voters would be alive for a majority, or no node would be left. `away` names the voters that are missing. Nothing was changed.',
    'Bring those nodes back, remove them first, or add another node first.',
  ),
  body_too_large: refused(
    'The body has more bytes than `limit`, before or after decompression. The connection is closed.',
    'Send it in several requests.',
  ),
  batch_too_large: refused(
    'The request names more events or ids than `limit`.',
    'Send it in several requests.',
  ),
  event_too_large: refused(
    'An event has more bytes than `limit`. `index` says which event.',
    'Store large data elsewhere, and publish its address.',
  ),
  value_too_large: refused(
    'The JSON of the value has more bytes than `limit`.',
    'Cache less under one key, or store the data elsewhere and cache its address.',
  ),
  unsupported_media_type: refused(
    'This path does not accept this Content-Type, charset or Content-Encoding.',
    "Send the right Content-Type. With curl, add -H 'content-type: application/json'.",
  ),
  invalid_event: refused(
    'In one event a field is missing, unknown or wrong. `index` and `field` say which. No event of the request was stored.',
    'Correct that event and send the request again.',
  ),
  invalid_request: refused(
    'The body is JSON, but not in the form that this path needs. `field` says where it is wrong.',
    'Correct the body.',
  ),
  empty_batch: refused(
    'The request has no event. This is usually a mistake of the sender, so it is refused.',
    'Send at least one event.',
  ),
  headers_too_large: refused(
    'The headers have more bytes than `limit`.',
    'Send fewer or shorter headers. Often the reason is cookies.',
  ),
  overloaded: refused(
    'Too many publishes or too many bytes are already waiting in this node. `limit` says how many are allowed.',
    AGAIN,
  ),
  unavailable: refused(
    'What `overloaded` and `disk_full` are for a publish. Senders of webhooks get 503, because some do not retry a 4xx.',
    AGAIN,
  ),
  limit_reached: refused(
    'The whole cluster, or one group of the queue, has reached the `limit` for this. `detail` names it. The request had no effect.',
    'Release what you no longer need, or let workers finish their messages. Then try again.',
  ),
  client_limit: refused(
    'This client publishes faster or has more open streams than an operator allows. `limit` says which limit it is. Each node counts for itself.',
    'Send the same request again after Retry-After.',
  ),
  disk_full: refused(
    'The disk of this node, or of too many nodes, has less free space than its reserve. Reading still works. The request had no effect.',
    `${AGAIN} If it stays, give the nodes larger disks. Publishing then starts again by itself.`,
  ),
  internal: open(
    'The node has a bug. Its log says more.',
    'Please report it. You can safely publish again with the same ids.',
  ),
  no_leader: refused(
    'The cluster had no leader in time. Too many nodes are down or cut off, or an election takes long.',
    `${AGAIN} If it stays, look at /cluster on every node.`,
  ),
  not_leader: read(
    'A load balancer asked whether this node is the leader, and it is not.',
    'Nothing. You can send every request to every node.',
  ),
  upgrading: refused(
    'Some nodes still run an older release, which does not know this kind of request. `behind` names them. The request had no effect.',
    'Upgrade those nodes. A minute after the last one has started, the request works. See also `LOG_FORMAT_MAX`.',
  ),
  stopping: refused('This node is stopping and takes no more publishes.', AGAIN),
  rebuilding: refused(
    'This node is checking or rebuilding its store, or it is new and has not caught up yet. It cannot answer until that is done.',
    'Ask another node. /stats shows how far this one is.',
  ),
  behind: read(
    'This node lags: it did not reach the position or index of the request in time.',
    'Ask again, or ask another node.',
  ),
  unreachable: refused(
    'Only the SDK says this. It could connect to no node, so it sent nothing.',
    'Check the addresses and the network. Then publish again.',
  ),
  outcome_unknown: open(
    'The time was over before the outcome was known. The events may be stored now, or later, or not.',
    'Send the same request again, with the same ids, until you get an answer. If your first try did store an event, the answer is `duplicate`.',
  ),
}
