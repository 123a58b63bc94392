// What the routes of events use: the node, and a few things of their own.

import type { z } from 'zod'
import type { publishQuerySchema } from '../../../client/contract/api/publish.ts'
import type { Node } from '../../front/api.ts'
import type { Losses } from './follow/losses.ts'
import type { Subscribers } from './follow/subscribers.ts'
import type { SearchLane } from './search/lane.ts'
import type { Pages } from './search/pages.ts'

export interface EventsApi extends Node {
  readonly subscribers: Subscribers
  readonly losses: Losses
  readonly pages: Pages
  readonly lane: SearchLane
}

export type PublishQuery = z.infer<typeof publishQuerySchema>
