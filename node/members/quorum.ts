// Who is missing from a majority, by the reports that this node has from the others.

import type { OverviewNode } from '../../client/contract/overview.ts'
import type { Node } from '../api.ts'

export interface Quorum {
  readonly voters: readonly string[]
  /** Members that this node does not hear, and voters that do not count. */
  readonly away: readonly string[]
  /** How many more voters may fail. */
  readonly mayFail: number
}

export function quorumOf({ backend, view }: Pick<Node, 'backend' | 'view'>): Quorum {
  const voters = backend.voters()
  const { nodes } = view.overview()
  const isThere = (node: OverviewNode) =>
    isHeard(node) && (!voters.includes(node.node_id) || counts(node))
  const living = nodes.filter((node) => voters.includes(node.node_id) && isThere(node))
  const majority = Math.floor(voters.length / 2) + 1
  return {
    voters,
    away: nodes.filter((node) => !isThere(node)).map(({ node_id }) => node_id),
    mayFail: Math.max(0, living.length - majority),
  }
}

/** The first report follows a new link by a moment. */
const isHeard = ({ fresh, linked, report }: OverviewNode): boolean =>
  fresh || (linked && report === null)

/** A voter that has lost data knows that before the others do. */
const counts = ({ counts, report }: OverviewNode): boolean =>
  counts && report?.standing !== 'suspect'
