// Lets the cluster forget events: by their age, by their size, or because a client asks for it.

import type { Capability } from '../http/capability.ts'
import { gauge } from '../http/metrics/family.ts'
import type { Replicated } from '../machine/records/replicated-records.ts'
import { Keeper } from './keeper.ts'
import { RetentionMachine } from './retention-machine.ts'
import { RetentionService } from './retention-service.ts'
import { retentionRoutes } from './routes.ts'

export { restoredRetention } from './restored.ts'

const BYTES_MAX = 4 * 1024 * 1024
const FORMAT = 2

export const retention: Capability & Replicated = {
  replicated: {
    create: (records) => new RetentionMachine(records),
    bytesMax: BYTES_MAX,
    formatOf: () => FORMAT,
  },
  tags: { retention: 'How long events are kept, and how to forget them.' },
  open(node) {
    const service = new RetentionService(node)
    const { machine } = service
    const keeper = new Keeper({ ...node, machine, vote: (op) => service.vote(op) })
    node.backend.onMoved(() => void keeper.tick())
    return {
      routes: retentionRoutes(node, service),
      metrics: {
        sekali_retention_vote_alone: gauge(
          '1 if this node would forget events that most nodes still keep, as with a wrong clock.',
          () => (keeper.isAlone ? 1 : 0),
        ),
      },
    }
  },
}
