// Defines what a capability must provide for the HTTP API. A capability is one thing that a node
// does for its clients, such as events, locks, the queue or the cache.

import type { Hono } from 'hono'
import type { Node } from '../api.ts'
import type { Metrics } from '../metrics/family.ts'
import type { Env } from './env.ts'

export interface Capability<Part extends Opened = Opened> {
  /** The groups of its routes in the API description. */
  readonly tags: Readonly<Record<string, string>>
  readonly open: (node: Node) => Part
}

export interface Opened {
  readonly routes: Hono<Env>
  readonly metrics: Metrics
  /** When the node stops, this must end open streams, because they never end by themselves. */
  readonly close?: () => void
}
