// Nodes stay within their memory under the largest logs.

import { LOGS } from './greedy-requests.ts'
import { testMemory } from './memory-trial.ts'

testMemory(LOGS)
