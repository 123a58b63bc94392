// What a node writes while its disk has too little room (raft/README.md, rule 8).

import type { NodeId, Term } from '../../../raft/core/types.ts'
import type { LogWrite } from '../../../raft/ports.ts'
import type { Plan } from '../faults/swarm.ts'
import { broken } from './broken.ts'
import type { Observed, Observer } from './observer.ts'

/** Answers are lost and leaders change, so several full windows may arrive before a leader knows. */
const WINDOWS = 10

/** I22: a disk that is low does not fill up. In each term it takes what was under way, and then next to nothing. */
export class LowDisksDoNotFill implements Observer {
  readonly #bytesMax: number
  readonly #taken = new Map<NodeId, { term: Term; bytes: number }>()

  constructor({ settings, workload }: Plan) {
    const { inflightBytesMax, messageBytesMax, uncommittedBytesMax } = settings.raft
    const largest = workload.batchMax * (workload.paddingMax + 1_000)
    const window = inflightBytesMax + messageBytesMax + uncommittedBytesMax + largest
    this.#bytesMax = WINDOWS * window
  }

  writing(node: Observed, { entries }: LogWrite): void {
    const status = node.status()
    if (status?.diskLow !== true) return void this.#taken.delete(node.id)
    const before = this.#taken.get(node.id)
    const { term } = status
    let bytes = before?.term === term ? before.bytes : 0
    for (const entry of entries) bytes += entry.data.length
    this.#taken.set(node.id, { term, bytes })
    if (bytes > this.#bytesMax)
      broken('I22', `the disk of ${node.id} is low, and takes ${bytes} bytes in term ${term}`)
  }
}
