// The parts of a Raft node, such as its log. Leaders, followers and elections all use them.

import type { RaftConfig } from './config.ts'
import type { Identities } from './identity.ts'
import type { Lags } from './lag.ts'
import type { RaftLog } from './log.ts'
import type { Outgoing } from './outgoing.ts'
import type { Persistence } from './persistence.ts'

export interface Parts {
  readonly config: RaftConfig
  readonly log: RaftLog
  readonly identities: Identities
  readonly lags: Lags
  readonly outgoing: Outgoing
  readonly persistence: Persistence
}
