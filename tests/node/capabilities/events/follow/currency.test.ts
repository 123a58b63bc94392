// When a node knows that it cannot have the newest events.

import { expect, test } from 'vitest'
import { Currency } from '../../../../../node/capabilities/events/follow/currency.ts'

function probed() {
  const probes: { deadlineMs: number; end: (isCurrent: boolean) => Promise<void> }[] = []
  const currency = new Currency({
    linearize: (deadlineMs) =>
      new Promise((resolve) => probes.push({ deadlineMs, end: async (value) => resolve(value) })),
    readRefusal: () => null,
    isStalled: false,
    unready: () => [],
  })
  return { currency, probes }
}

test('a slow probe does not delay the next, whose failure shows a growing lag', async () => {
  const { currency, probes } = probed()

  for (const nowMs of [0, 500, 1_000]) currency.probeIfDue(nowMs)
  await probes[0]!.end(true)
  await probes[1]?.end(false)

  expect(probes.map(({ deadlineMs }) => deadlineMs)).toEqual([6_000, 7_000])
  expect(currency.isStale).toBe(true)
})

test('the failure of an older probe does not count after a newer one has succeeded', async () => {
  const { currency, probes } = probed()

  for (const nowMs of [0, 1_000]) currency.probeIfDue(nowMs)
  await probes[1]!.end(true)
  await probes[0]!.end(false)

  expect(currency.isStale).toBe(false)
})
