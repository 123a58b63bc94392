// Counts the votes of a rule.
//
// The age of an event depends on a clock, and the clock of one node can be wrong. So each node says up
// to which position it would forget, and events are due only when more than half of the voters agree.

import type { Limits } from './ops.ts'
import type { Due } from './sparing.ts'

/** By the id of the node. */
export type Votes = Readonly<Record<string, number>>

export interface Ballots {
  readonly votes: Votes
  readonly idVotes?: Votes
  /** Log format 11, for a rule that limits both age and size. */
  readonly ageVotes?: Votes
}

export function limitsAgeAndSize({ maxAgeSec, maxBytes }: Limits): boolean {
  return maxAgeSec !== undefined && maxBytes !== undefined
}

/** What is due never falls. */
export function dueAfter(before: Due, rule: Limits & Ballots, members: number): Due {
  const { votes, idVotes = {}, ageVotes = {}, maxBytes } = rule
  const to = Math.max(before.to, agreed(votes, members))
  const part = (known: number, own: Votes): number =>
    Math.max(known, Math.min(to, agreed(own, members)))
  // An id stays at least as long as its event.
  const idsTo = part(before.idsTo, idVotes)
  return { to, agedTo: maxBytes === undefined ? to : part(before.agedTo, ageVotes), idsTo }
}

export function only(votes: Votes, voters: readonly string[] | undefined): Votes {
  return Object.fromEntries(
    Object.entries(votes).filter(([node]) => voters?.includes(node) ?? true),
  )
}

/** The highest position for which more than half of the voters have voted. */
function agreed(votes: Votes, members: number): number {
  const highestFirst = Object.values(votes).sort((one, other) => other - one)
  return highestFirst[Math.floor(members / 2)] ?? 0
}
