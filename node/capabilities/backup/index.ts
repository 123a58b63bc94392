// Sends everything that this node stores to `sekali backup`, and remembers restores.

import type { Capability } from '../../front/http/capability.ts'
import { gauge } from '../../front/metrics/family.ts'
import type { Replicated } from '../../machine/records/replicated-records.ts'
import { HistoryMachine, nameHistory } from './history.ts'
import { backupRoutes } from './routes.ts'

export { HistoryMachine, refuseOtherHistory, waitForIdentity } from './history.ts'

const HISTORY_BYTES_MAX = 64 * 1024

export const backup: Capability & Replicated = {
  replicated: {
    create: (records) => new HistoryMachine(records),
    bytesMax: HISTORY_BYTES_MAX,
  },
  tags: { backup: 'Everything that is stored, in one stream.' },
  open(node) {
    nameHistory(node)
    let savedAtMs = 0
    return {
      routes: backupRoutes(node, () => {
        savedAtMs = node.wallMs()
      }),
      metrics: {
        sekali_backup_saved_timestamp_seconds: gauge(
          'When a backup from this node was last saved, in seconds since 1970. 0 if none was since its start.',
          () => savedAtMs / 1_000,
        ),
      },
    }
  },
}
