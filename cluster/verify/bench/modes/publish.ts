// Normal publishing: one client, many clients, batches, and the SDK.

import type { Event } from '../../../../client/contract/api/event.ts'
import { Sekali } from '../../../../client/sekali.ts'
import { QUIET } from '../../ledger/quiet.ts'
import { Load, type LoadOptions, publishing } from '../load.ts'
import { measure } from '../measure.ts'
import { untilPacked } from '../packed.ts'
import type { Line } from '../results.ts'
import type { Bench, Measurable } from '../types.ts'

export const CONCURRENT_REQUESTS = 64
/** The `ready` of the SDK allows so many events of this size at the same time. */
const SDK_CALLS = 6_000
const STEADY = { inFlight: 4, rate: 50 }

/**
 * Many clients do the warm-up. One client alone would send too few requests in a few seconds. The
 * code of the nodes would then not be compiled yet, as it is in a node that has run for a while.
 */
export async function single(bench: Bench): Promise<Line[]> {
  const warmUp = publishing(bench, { inFlight: CONCURRENT_REQUESTS })
  return [await measure(bench, 'single', publishing(bench, { inFlight: 1 }), warmUp)]
}

export async function concurrent(bench: Bench): Promise<Line[]> {
  const inFlight = CONCURRENT_REQUESTS
  const { urls } = bench.cluster
  const atLeader = await measure(bench, 'concurrent', publishing(bench, { inFlight }))
  await untilPacked(bench)
  return [
    atLeader,
    await measure(bench, 'concurrent, all nodes', publishing(bench, { inFlight, urls })),
  ]
}

export async function batch(bench: Bench): Promise<Line[]> {
  return [await measure(bench, 'batch', publishing(bench, { inFlight: 16, events: 100 }))]
}

export function steady(bench: Bench): Promise<Line[]> {
  return measureSteady(bench, (options) => publishing(bench, options))
}

/** The load that most nodes see, for their CPU time: from their start on, and again after the warm-up. */
export async function measureSteady(
  bench: Measurable,
  loadOf: (options: LoadOptions) => Load,
): Promise<Line[]> {
  const cold = { ...bench, options: { ...bench.options, warmUpSeconds: 0 } }
  return [
    await measure(cold, 'steady: at first', loadOf(STEADY)),
    await measure(bench, 'steady: later', loadOf(STEADY)),
  ]
}

export async function calls(bench: Bench): Promise<Line[]> {
  const sekali = new Sekali({ nodes: bench.cluster.urls, ...QUIET })
  const publish = async (event: Event) => (await sekali.publish(event)).position
  return measureCalls(bench, publish, () => untilPacked(bench)).finally(() => sekali.close())
}

/** `publish` resolves with the position of the event. */
export async function measureCalls(
  bench: Measurable,
  publish: (event: Event) => Promise<number>,
  between?: () => Promise<void>,
): Promise<Line[]> {
  const { sent } = bench
  const call = async (): Promise<number> => {
    const [number] = sent.take(1)
    sent.acknowledge(number!, await publish(sent.event(number!)))
    return 1
  }
  const calling = (inFlight: number): Load => new Load({ inFlight }, call)
  const many = await measure(bench, 'calls: 64 at once', calling(CONCURRENT_REQUESTS))
  await between?.()
  return [many, await measure(bench, 'calls: one', calling(1))]
}

export async function sdk(bench: Bench): Promise<Line[]> {
  const { cluster, sent } = bench
  const sekali = new Sekali({ nodes: cluster.urls, ...QUIET })
  const publish = async (): Promise<number> => {
    await sekali.ready
    const [number] = sent.take(1)
    const { position } = await sekali.publish(sent.event(number!))
    sent.acknowledge(number!, position)
    return 1
  }
  const load = new Load({ inFlight: SDK_CALLS }, publish, () => sekali.close())
  return [await measure(bench, 'sdk', load)]
}
