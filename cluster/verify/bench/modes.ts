// Everything that can be measured, by name. commands.mjs describes each mode.

import type { NodeEnv } from '../../local/processes.ts'
import { backup } from './modes/backup.ts'
import { cache } from './modes/cache.ts'
import { catchUp } from './modes/catch-up.ts'
import { failover } from './modes/failover.ts'
import { find } from './modes/find.ts'
import { idle } from './modes/idle.ts'
import { learner } from './modes/learner.ts'
import { otlp, shippers } from './modes/logs.ts'
import { batch, calls, concurrent, sdk, single, steady } from './modes/publish.ts'
import { read } from './modes/read.ts'
import { records, SHORT_LOG } from './modes/records.ts'
import { restart } from './modes/restart.ts'
import { size } from './modes/size.ts'
import { subscribers } from './modes/subscribers.ts'
import { work } from './modes/work.ts'
import { workers } from './modes/workers.ts'
import type { ModeName } from './names.ts'
import type { Line } from './results.ts'
import type { Bench } from './types.ts'

interface Mode {
  readonly run: (bench: Bench) => Promise<Line[]>
  /** Environment variables for the nodes. --node-env can replace them. */
  readonly env?: NodeEnv
}

export const MODES: Readonly<Record<ModeName, Mode>> = {
  single: { run: single },
  concurrent: { run: concurrent },
  batch: { run: batch },
  steady: { run: steady },
  calls: { run: calls },
  sdk: { run: sdk },
  otlp: { run: otlp },
  shippers: { run: shippers },
  read: { run: read },
  find: { run: find },
  work: { run: work },
  workers: { run: workers },
  cache: { run: cache },
  failover: { run: failover },
  restart: { run: restart },
  'catch-up': { run: catchUp },
  learner: { run: learner },
  size: { run: size },
  idle: { run: idle },
  backup: { run: backup },
  subscribers: { run: subscribers },
  records: { run: records, env: SHORT_LOG },
}
