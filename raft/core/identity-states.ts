// The states of a node's identity (raft/README.md, rule 4), and what every change of it must keep.
//
//   founding   It is named in PEERS of a new cluster, and waits until all founders have pinned it
//              and the cluster may be founded (rule 17).
//   invited    It belongs to a running cluster, and votes when a config entry names its store.
//   suspect    It may have forgotten promises, and votes when a config entry names its new store.
//   member     It may vote.

import { invariant } from './invariant.ts'
import type { Identity, NodeId } from './types.ts'
import { originOf } from './voters.ts'

export type IdentityState = 'founding' | 'invited' | 'suspect' | 'member'

const NEXT: Readonly<Record<IdentityState, readonly IdentityState[]>> = {
  founding: ['invited', 'suspect', 'member'],
  invited: ['suspect', 'member'],
  suspect: ['member'],
  member: ['suspect'],
}

export interface StatedIdentity {
  readonly state: IdentityState
  readonly identity: Identity
}

/** The disk does not say `suspect`. After a restart, the pins of the peers show it again. */
export function stateAtStart({ member, invited }: Identity): IdentityState {
  return member ? 'member' : invited ? 'invited' : 'founding'
}

export function checkChange(self: NodeId, before: StatedIdentity, after: StatedIdentity): void {
  const { state, identity: now } = after
  const was = before.identity
  const isAllowed = state === before.state || NEXT[before.state].includes(state)
  invariant(isAllowed, `an identity does not go from ${before.state} to ${state}`)
  invariant(now.member === (state === 'member'), 'only a member may vote')
  invariant(now.store === was.store || state === 'suspect', 'only a suspect takes a new store id')
  invariant(now.configIndex >= was.configIndex, 'the config index never falls')
  invariant(!was.invited || now.invited === true, 'an invited node never founds a cluster')
  const isSameCluster = now.members === was.members && originOf(now) === originOf(was)
  invariant(isSameCluster || now.invited !== was.invited, 'only an Invite changes the cluster')
  const nodes = now.pins.map(({ node }) => node)
  invariant(new Set([...nodes, self]).size === nodes.length + 1, 'one pin for each other node')
}
