// How a node shares its limit of open files.

import { expect, test } from 'vitest'
import { OPS_CONNECTIONS_MAX } from '../../../node/front/http/connection-limit.ts'
import {
  Descriptors,
  descriptorsNeeded,
  lowLimitRemedy,
  TABLES_SHARE,
} from '../../../node/util/descriptors.ts'
import { DEFAULT_LIMITS } from '../../../raft/transport/limits.ts'

const DEFAULTS = { connectionsMax: 4_096, subscribersMax: 2_000 }

test('the reserve covers all peers and probes, and leaves some for files', () => {
  const { pendingMax, linksMax } = DEFAULT_LIMITS
  const reserve = 1_024 - new Descriptors(1_024).room

  expect(reserve - (pendingMax + 3 * linksMax) - OPS_CONNECTIONS_MAX).toBe(96)
})

test('the defaults need the limits that the manual names', () => {
  expect([false, true].map((hooks) => descriptorsNeeded(DEFAULTS, hooks))).toEqual([5_888, 12_911])
})

test.for([DEFAULTS, { connectionsMax: 600, subscribersMax: 599 }])(
  'under the limit that a node asks for, %o hold beside the largest store',
  (limits) => {
    const descriptors = new Descriptors(descriptorsNeeded(limits, false))
    descriptors.tables = Math.ceil(descriptors.limit * TABLES_SHARE)

    expect(descriptors.free()).toBeGreaterThanOrEqual(limits.connectionsMax)
    expect(descriptors.streamsMax).toBeGreaterThanOrEqual(limits.subscribersMax)
  },
)

test('the warning of a low limit names the least with which a node works', () => {
  expect(lowLimitRemedy(5_888)).toMatch(/need 5888, and below about 128 a node cannot work/)
})

test('an unknown limit refuses nothing', () => {
  const descriptors = new Descriptors(Infinity)

  expect([descriptors.free(true), descriptors.streamsMax]).toEqual([Infinity, Infinity])
})
