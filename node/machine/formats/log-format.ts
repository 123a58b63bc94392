// The versions of the log format. Nodes use a new one only when all of them can read it.

export const FIRST_LOG_FORMAT = 1
export const MEMBERS_LOG_FORMAT = 4
export const PACKS_LOG_FORMAT = 5
export const BASIS_LOG_FORMAT = 6
export const COMPRESSED_COPIES_LOG_FORMAT = 6
export const RUNS_LOG_FORMAT = 7
export const COLUMNS_LOG_FORMAT = 7
export const JOBS_LOG_FORMAT = 8
export const SHORT_FINGERPRINTS_LOG_FORMAT = 8
export const RETRIES_LOG_FORMAT = 9
export const SESSIONS_LOG_FORMAT = 10
export const FAIR_GROUPS_LOG_FORMAT = 10
export const QUICK_DUPLICATES_LOG_FORMAT = 10
export const SPARED_JOBS_LOG_FORMAT = 11
export const RULES_WITHIN_LOG_FORMAT = 11

/**
 * Add 1 if your change writes something that older releases cannot read (see README.md).
 *
 * - 2: each group of the queue has room of its own, and dead messages take little. A restore leaves
 *   a record. Events can be forgotten.
 * - 3: a cluster has an id, by which a backup folder knows it. Erasures are a log on disk, and a rule
 *   can have exceptions, be paused, and be changed by itself.
 *   Groups of the queue count forgotten messages, and mark the suspects among their messages.
 * - 4: members can change. The names of the last config entry are the voters.
 * - 5: no new entries. It ends the time for a rollback, so nodes pack their stores.
 * - 6: an op that names positions carries the digest of the events that it means (basis.ts).
 *   Snapshots are streamed between nodes that know it, and backups are compressed once it is in use.
 * - 7: no new entries. Nodes store ids in runs, save their filter of ids (ids/), and build columns.
 * - 8: events can have `run_at`. Groups of the queue can be paused and have a rate, and messages can be
 *   discarded, run early, put off and replayed. The ids of log lines compare four bytes of their fingerprints.
 * - 9: retries take turns with waiting messages, dead messages leave room for live ones, a group can change
 *   its order, and a message notes when it began to wait.
 * - 10: every cluster has an identity. Sessions fence abandoned attempts, and the cache remembers replaced writes.
 *   Groups of the queue can be fair. In those and in ordered ones, keys take turns, and the backlog is parked.
 *   Nodes report the duplicates that they have answered without the log.
 * - 11: rules of retention spare the jobs that a group has yet to run.
 *   A list of rules can replace only those within some patterns.
 */
export const NEWEST_LOG_FORMAT: number = 11
