// I32, while no disk is rolled back unnoticed: a saved commit index is true, and nobody reports a fork.

import type { TraceEvent } from '../../../raft/core/types.ts'
import type { LogWrite } from '../../../raft/ports.ts'
import { broken } from './broken.ts'
import type { Observed, Observer } from './observer.ts'

export class NoFalseFork implements Observer {
  noted({ id }: Observed, { type, detail }: TraceEvent): void {
    if (type === 'forked leader') broken('I32', `${id} reports a fork with ${detail.by}`)
  }

  writing(node: Observed, { commit = 0 }: LogWrite): void {
    const known = node.status()?.commit ?? commit
    if (commit > known) broken('I32', `${node.id} saves commit index ${commit}, and knows ${known}`)
  }
}
