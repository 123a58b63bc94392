// What happens to the row of a message when it fails or is delivered.

import { keyOf, type Row, rowOf, tagOf } from './bundle.ts'
import { ALONE_AFTER_FAILURES } from './group.ts'
import type { Delivery, Settings } from './ops.ts'

/** Clears the suspicion: a worker that reports a failure has survived the message. */
export function failedOnce(row: Row): Row {
  return rowOf(row[0], row[1] + 1, keyOf(row), false, tagOf(row))
}

export function putOff(row: Row): Row {
  return rowOf(row[0], row[1], keyOf(row), false, tagOf(row))
}

/**
 * For a row whose worker has vanished. A single crash, as in a deployment, makes no suspects, unless
 * the next failure would be the last.
 */
export function suspected(row: Row, { maxDeliveries }: Settings): Row {
  const [position, failures] = row
  const isSuspect = failures >= Math.min(ALONE_AFTER_FAILURES, maxDeliveries - 1)
  return rowOf(position, failures, keyOf(row), isSuspect, tagOf(row))
}

export function deliveryOf([position, failures, , isSuspect = false, tag]: Row): Delivery {
  if (tag?.replay !== undefined) return [position, failures + 1, isSuspect, tag.replay]
  return isSuspect ? [position, failures + 1, true] : [position, failures + 1]
}

export function byDelay(
  rows: readonly Row[],
  delayMs: number | undefined,
  { retrySeconds }: Settings,
): Map<number, Row[]> {
  const delays = new Map<number, Row[]>()
  for (const row of rows) {
    const step = Math.max(0, Math.min(row[1], retrySeconds.length) - 1)
    const delay = delayMs ?? retrySeconds[step]! * 1_000
    delays.set(delay, [...(delays.get(delay) ?? []), row])
  }
  return delays
}
