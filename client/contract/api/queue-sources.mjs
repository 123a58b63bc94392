// What the client, the command and the page agree on about the jobs of one source.

/**
 * The states that a discard of a source lists, in this order. The waiting jobs are first, because in an
 * ordered group they would start as soon as a retrying one is gone. They are also last, because jobs fall due
 * meanwhile. Dead jobs hold up nobody, and stay for diagnosis.
 */
export const PASSES_OF_SOURCE = /** @type {const} */ ([
  'waiting',
  'scheduled',
  'retrying',
  'waiting',
])

/** A job that moves between these states after it was listed is still discarded. */
export const PENDING_STATES = [...new Set(PASSES_OF_SOURCE)]

/** @param {{ waiting: number, held: number, retrying: number }} counts of a source or a group */
export const backlogOf = ({ waiting, held, retrying }) => waiting + held + retrying
