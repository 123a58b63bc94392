// Waits for a condition that gives no signal when it comes true.

import { setTimeout as sleep } from 'node:timers/promises'

/** False if `holds` is still false after `timeoutMs`. It is asked at least once. */
export async function holdsWithin(
  timeoutMs: number,
  holds: () => boolean | Promise<boolean>,
  everyMs = 20,
): Promise<boolean> {
  for (const deadlineMs = performance.now() + timeoutMs; ; await sleep(everyMs)) {
    if (await holds()) return true
    if (performance.now() >= deadlineMs) return false
  }
}
