// Checks each message from another node before the algorithm uses it. The other nodes are trusted,
// but one of them may have a bug.

import type { EntryId, NodeId, PeerMessage } from './types.ts'

/**
 * If a term is higher than ours by more than this, it must be wrong. Even with ten elections a
 * second, a term needs three years to rise so far.
 */
export const TERM_STEP_MAX = 1e9

const isCount = (n: number): boolean => Number.isSafeInteger(n) && n >= 0
const isEntryId = (id: EntryId): boolean => isCount(id.index) && isCount(id.term)

export function faultOf(message: PeerMessage, self: NodeId, ownTerm: number): string | null {
  if (message.to !== self) return 'not for this node'
  if (message.from === self) return 'names this node as its sender'
  if (!isCount(message.term)) return 'the term is not a safe integer'
  if (message.term > ownTerm + TERM_STEP_MAX) return 'the term is far above ours'
  switch (message.type) {
    case 'Append':
      return faultOfAppend(message)
    case 'PreVote':
    case 'Vote':
      if (!isEntryId(message.last) || message.last.term > message.term)
        return 'the last entry is impossible'
      return message.term > 0 ? null : 'an election cannot have term 0'
    case 'AppendOk':
      return isCount(message.match) ? null : 'the match is not an index'
    case 'AppendConflict':
      return isEntryId(message.prev) && isEntryId(message.hint)
        ? null
        : 'the conflict names no entry'
    case 'Commit':
      return isCount(message.commit) ? null : 'the commit index is not an index'
    case 'Heartbeat':
      if (!isCount(message.commit) || !isCount(message.readSequence))
        return 'the heartbeat holds an impossible number'
      return message.matches.every(isEntryId) ? null : 'the matches are not entries'
    case 'SnapshotOffer':
      if (!isEntryId(message.checkpoint) || !isCount(message.configIndex))
        return 'the offer is empty'
      if (message.checkpoint.index === 0) return 'the offer is empty'
      return message.checkpoint.term <= message.term
        ? null
        : 'the offer is from a later term than its leader'
    case 'HeartbeatResp':
      return isCount(message.readSequence) ? null : 'the sequence is not a count'
    case 'ReadIndex':
      return isCount(message.readId) ? null : 'the id of the read is not a count'
    case 'ReadIndexResp':
      return message.index === null || isCount(message.index) ? null : 'the index is impossible'
    case 'Propose':
    case 'ProposeRefused':
      if (!isCount(message.id.count) || !isCount(message.id.life)) return 'the proposal has no id'
      if (message.type === 'Propose' && !isCount(message.oldestPending))
        return 'the oldest pending proposal has no number'
      return message.type === 'ProposeRefused' || message.id.node === message.from
        ? null
        : 'the proposal names another node'
    case 'Invite':
      if (!isCount(message.configIndex)) return 'the config index is not an index'
      return message.founders.length > 0 ? null : 'the cluster has no founders'
    case 'Remembered':
      if (!isCount(message.commit)) return 'the commit index is not an index'
      return message.seen === null || (isCount(message.seen.term) && isEntryId(message.seen.match))
        ? null
        : 'what it has seen is impossible'
    default:
      return null
  }
}

function faultOfAppend(message: PeerMessage & { type: 'Append' }): string | null {
  const { prev, entries } = message
  if (!isEntryId(prev) || prev.term > message.term || !isCount(message.commit))
    return 'the append follows no entry'
  let { index, term } = prev
  for (const entry of entries) {
    if (entry.index !== index + 1) return 'the entries have a gap'
    if (!isCount(entry.term) || entry.term < term) return 'the terms of the entries fall'
    if (entry.term > message.term) return 'an entry is from a later term than its leader'
    index = entry.index
    term = entry.term
  }
  return Number.isSafeInteger(index) ? null : 'an index is not a safe integer'
}
