// The log formats in which no node serves. Logs and stores still have them, because every cluster so far began
// at format 1, a restore keeps the format of its backup, and a rebuild replays from the first entry.

/** Before its first `raise` entry, a log has this format. */
export const FIRST_LOG_FORMAT = 1
/** A restore leaves a record. Events can be forgotten. */
export const HISTORY_LOG_FORMAT = 2
/** Erasures are a log on disk, and a rule can have exceptions and be paused. */
export const ERASURE_LOG_FORMAT = 3
/** The names of the last config entry are the voters. */
export const MEMBERS_LOG_FORMAT = 4
/** Nodes pack their stores. */
export const PACKS_LOG_FORMAT = 5
/** Nodes store ids in runs, save their filter of ids, and build columns. */
export const RUNS_LOG_FORMAT = 7
/** Events can have `run_at`. The ids of log lines compare four bytes of their fingerprints. */
export const JOBS_LOG_FORMAT = 8
