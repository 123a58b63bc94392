// Logs how far a restore or a repair has come. The node serves no request until it is done.

import { CopyMeter, PROGRESS_LINE_MS } from '../../../client/contract/api/copy-progress.ts'
import type { Log } from '../../util/log.ts'
import type { OnPass } from './purged-events.ts'

export function logProgress(
  log: Pick<Log, 'info'>,
  task: string,
  monotonicMs = (): number => performance.now(),
): OnPass {
  const meter = new CopyMeter()
  let loggedMs = monotonicMs()
  return (pass, position, last) => {
    const nowMs = monotonicMs()
    const progress = meter.note(position, last, nowMs)
    if (nowMs - loggedMs < PROGRESS_LINE_MS) return
    loggedMs = nowMs
    log.info(task, {
      pass,
      percent: Math.floor((100 * position) / last),
      ...progress,
    })
  }
}
