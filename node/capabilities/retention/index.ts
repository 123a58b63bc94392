// Lets the cluster forget events: by their age, by their size, or because a client asks for it.

import type { Backend } from '../../front/api.ts'
import type { Capability } from '../../front/http/capability.ts'
import { gauge } from '../../front/metrics/family.ts'
import {
  RULES_WITHIN_LOG_FORMAT,
  SPARED_JOBS_LOG_FORMAT,
} from '../../machine/formats/log-format.ts'
import type { Replicated } from '../../machine/records/replicated-records.ts'
import { forgetPreviewRoutes } from './forget-preview.ts'
import { forgetRoutes } from './forget-routes.ts'
import { Keeper } from './keeper.ts'
import { Loan } from './loan.ts'
import type { RetentionOp } from './ops.ts'
import { PurgeReports } from './purge-reports.ts'
import { purgeRoutes } from './purge-routes.ts'
import { RetentionMachine } from './retention-machine.ts'
import { RetentionService } from './retention-service.ts'
import { retentionRoutes } from './routes.ts'

export { ID_NOTICE_MS } from './keeper.ts'
export { restoredRetention } from './restored.ts'
export { RetentionMachine }

const RETENTION_BYTES_MAX = 8 * 1024 * 1024

function formatOf(op: RetentionOp): number {
  if (op.type === 'set' && op.within !== undefined) return RULES_WITHIN_LOG_FORMAT
  const terms = op.type === 'set' ? op.rules : op.type === 'change' ? [op] : []
  const isNew = op.type === 'kept' || terms.some((rule) => rule.alsoUnfinished)
  return isNew ? SPARED_JOBS_LOG_FORMAT : 0
}

/** A node that restarts serves its store before it has heard a leader, so that must hide what is forgotten. */
function storeErasuresAtOnce(backend: Backend): void {
  let storedVersion = backend.events.cuts.version
  backend.onMoved(() => {
    if (backend.events.cuts.version === storedVersion) return
    storedVersion = backend.events.cuts.version
    // A failed write fails the replica's next one, too, and the replica handles that.
    backend.events.flush().catch(() => {})
  })
}

export const retention: Capability & Replicated = {
  replicated: {
    create: (records, consumers) => new RetentionMachine(records, consumers),
    bytesMax: RETENTION_BYTES_MAX,
    formatOf,
    namesPositions: ({ type }: RetentionOp) => type !== 'set' && type !== 'change',
  },
  tags: { retention: 'How long events are kept, and how to forget them.' },
  open(node) {
    const service = new RetentionService(node)
    const { machine } = service
    const keeper = new Keeper({ ...node, machine, vote: (op) => service.vote(op) })
    node.instruments.jobs.push(keeper.health)
    const loan = new Loan(node, machine)
    const purgeReports = new PurgeReports(node)
    node.view.gossip.attach('purge', purgeReports)
    node.view.gossip.attach('loan', loan)
    node.backend.onMoved(() => void keeper.tick())
    storeErasuresAtOnce(node.backend)
    return {
      routes: retentionRoutes(node, service, loan)
        .route('/', forgetPreviewRoutes(node))
        .route('/', forgetRoutes(node, service))
        .route('/', purgeRoutes(node, service, purgeReports)),
      metrics: {
        sekali_retention_rules: gauge('Rules of retention.', () => machine.rules.length),
        sekali_retention_rules_paused: gauge(
          'Rules that a restore has paused.',
          () => machine.rules.filter(({ paused }) => paused).length,
        ),
        sekali_retention_rules_waiting: gauge(
          '1 for each consumer group whose jobs keep a rule from deleting what exceeds its limits.',
          () =>
            machine.rules.flatMap(({ topic: rule, waiting }) =>
              (machine.named(waiting) ?? []).map(({ topic, group }) => ({
                labels: { rule, topic, group },
                value: 1,
              })),
            ),
        ),
        sekali_retention_fill_ratio: gauge(
          'How much of the room for rules is taken, from 0 to 1. At 1, no new rule can be set.',
          () => machine.fill,
        ),
        sekali_retention_unpurged_erasures: gauge(
          'Erased events and topics whose content this node has not yet deleted from its database.',
          () => machine.cuts.unpurged.size,
        ),
        sekali_retention_vote_alone: gauge(
          '1 if this node would forget events that most nodes still keep, as with a wrong clock.',
          () => (keeper.isAlone ? 1 : 0),
        ),
      },
    }
  },
}
