// Reads from the leader: pages from random places in the store, and /stats.

import { fillUpTo, httpLoad, requestText } from '../load.ts'
import { measure } from '../measure.ts'
import type { Line } from '../results.ts'
import type { Bench } from '../types.ts'

const STORED = 105_000
const PAGE_EVENTS = 100
const IN_FLIGHT = 50

export async function read(bench: Bench): Promise<Line[]> {
  await fillUpTo(bench, STORED)
  const urls = [bench.cluster.url(bench.leader)]
  const pages = httpLoad(urls, { inFlight: IN_FLIGHT }, () => {
    const after = Math.floor(Math.random() * (STORED - PAGE_EVENTS))
    return {
      text: requestText(`GET /events?limit=${PAGE_EVENTS}&after=${after}`),
      count: (body) => (body.split('"position":').length === PAGE_EVENTS + 1 ? 1 : 0),
    }
  })
  const stats = httpLoad(urls, { inFlight: IN_FLIGHT }, () => ({
    text: requestText('GET /stats'),
    count: (body) => (body.includes('"last_position":') ? 1 : 0),
  }))
  return [
    await measure(bench, 'read: pages of 100', pages),
    await measure(bench, 'read: /stats', stats),
  ]
}
