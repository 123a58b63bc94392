// What a chaos run measures: gaps, first acknowledgements, and which errors have an excuse.

import { describe, expect, test } from 'vitest'
import { type Fault, Faults } from '../../../../cluster/verify/chaos/faults.ts'
import { withoutRepeats } from '../../../../cluster/verify/chaos/injector.ts'
import { longestGapMs, Meter, spreadOf } from '../../../../cluster/verify/chaos/meter.ts'

describe('meter', () => {
  test('counts events by the second in which they were acknowledged', () => {
    const meter = new Meter()
    meter.acknowledged(3, 100)
    meter.acknowledged(2, 900)
    meter.acknowledged(4, 2_100)

    expect(meter.seconds(2_500).map(({ events }) => events)).toEqual([5, 0, 4])
  })

  test('shows a gap in each second it lasts through, as long as it had lasted by then', () => {
    const meter = new Meter()
    meter.acknowledged(1, 500)
    meter.acknowledged(1, 2_200)

    expect(meter.seconds(2_300).map(({ gapMs }) => gapMs)).toEqual([500, 1_500, 1_700])
    expect(longestGapMs(meter.seconds(2_300))).toBe(1_700)
  })

  test('takes the present silence for a gap', () => {
    const meter = new Meter()
    meter.acknowledged(1, 100)

    expect(meter.seconds(900).map(({ gapMs }) => gapMs)).toEqual([800])
  })

  test('measures nothing after the end of the load', () => {
    const meter = new Meter()
    meter.acknowledged(1, 100)
    meter.end(200)
    meter.acknowledged(1, 5_000)

    expect(meter.seconds(6_000)).toEqual([{ events: 1, gapMs: 100 }])
  })

  test('the median of an even number of values lies between the two in the middle', () => {
    expect(spreadOf([4, 1, 3, 2])).toEqual({ count: 4, min: 1, median: 2.5, max: 4 })
    expect(spreadOf([])).toBe(null)
  })
})

test('the same part of a node breaks once at a time', () => {
  const left = withoutRepeats([
    { type: 'slow-disk', nodes: ['n1'] },
    { type: 'slow-disk', nodes: ['n1'] },
    { type: 'slow-disk', nodes: ['n2'] },
    { type: 'slow-link', nodes: ['n1'] },
    { type: 'partition', nodes: ['n1'] },
  ])

  expect(left.map(({ type, nodes: [node] }) => `${type} ${node}`)).toEqual([
    'slow-disk n1',
    'slow-disk n2',
    'slow-link n1',
  ])
})

/** A fault of this node that begins at 1,000 and is over at `wholeMs`. */
function fault(node: string, over: Partial<Fault> = {}): Fault {
  return {
    ...{ step: 1, type: 'kill', nodes: [node], hitLeader: false, text: `kill ${node}` },
    ...{ fromMs: 1_000, inForceMs: 1_010, toMs: null, wholeMs: null, firstAckMs: null },
    ...over,
  }
}

function faultsOf(...all: Fault[]): Faults {
  const faults = new Faults(['n1', 'n2', 'n3'])
  faults.all.push(...all)
  return faults
}

test('the first acknowledgement after a fault is one of a publish that was sent after it', () => {
  const restart = fault('n2', { type: 'restart' })
  const faults = faultsOf(fault('n1'), restart, fault('n3', { inForceMs: null }))

  faults.acknowledged(990, 1_010)
  faults.acknowledged(1_020, 1_200)
  faults.acknowledged(1_100, 1_300)

  expect(faults.all.map(({ firstAckMs }) => firstAckMs)).toEqual([200, 190, null])
})

describe('surviving nodes', () => {
  test('are those that no fault touched since the call began', () => {
    const during = faultsOf(fault('n1'))
    expect(during.survivedSince('n1', 1_500)).toBe(false)
    expect(during.survivedSince('n2', 1_500)).toBe(true)

    const after = faultsOf(fault('n1', { wholeMs: 2_000 }))
    expect(after.survivedSince('n1', 500)).toBe(false)
    expect(after.survivedSince('n1', 1_500)).toBe(false)
    expect(after.survivedSince('n1', 2_001)).toBe(true)
  })

  test('need a majority of their kind', () => {
    expect(faultsOf(fault('n1'), fault('n2')).survivedSince('n3', 1_500)).toBe(false)
  })

  test('two faults on one node both have to end', () => {
    const faults = faultsOf(fault('n1'), fault('n1', { wholeMs: 2_000 }))

    expect(faults.survivedSince('n1', 3_000)).toBe(false)
  })
})
