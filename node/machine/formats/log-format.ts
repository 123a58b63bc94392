// The versions of the log format. Nodes use a new one only when all of them can read it.

/** That of release 0.8. In an older one (legacy/), a node only replays, and a leader raises it at once. */
export const OLDEST_SERVED_LOG_FORMAT = 10

export const SPARED_JOBS_LOG_FORMAT = 11
export const RULES_WITHIN_LOG_FORMAT = 11
export const DISCARDS_LOG_FORMAT = 11
export const KEYS_LOG_FORMAT = 11
export const OVERLAPS_LOG_FORMAT = 11

/**
 * Add 1 if your change writes something that the last release cannot read (see README.md).
 *
 * - 11: rules of retention spare the jobs that a group has yet to run.
 *   A list of rules can replace only those within some patterns.
 *   Groups of the queue remember their discards, and a discard can name the states that it expects.
 *   An event says what its key is made of. A new group may overlap one of its name only if its op says so.
 */
export const NEWEST_LOG_FORMAT: number = 11
