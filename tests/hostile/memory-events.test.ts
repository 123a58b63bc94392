// Nodes stay within their memory under the worst requests with events.

import { EVENTS } from './greedy-requests.ts'
import { testMemory } from './memory-trial.ts'

testMemory(EVENTS)
