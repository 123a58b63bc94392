// A check that goes before an op whose proposer has seen that some events are stored. It refuses the request
// if one of them may have been deleted since.

/** An op of retention, from log format 11 on. */
export interface Kept {
  readonly type: 'kept'
  readonly events: readonly (readonly [topic: string, positions: readonly number[]])[]
  /** The number of the last erasure before the proposer's read. `decide` cannot look into later ones. */
  readonly erasures: number
}

/** `topics`: by position. */
export function keptCheck(
  topics: ReadonlyMap<number, string>,
  erasures: number,
): readonly ['retention', Kept] {
  const events = [...Map.groupBy(topics.keys(), (position) => topics.get(position)!)]
  return ['retention', { type: 'kept', events, erasures }]
}
