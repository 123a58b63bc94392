// Nodes stay within their memory under the worst requests for every other route.

import { OTHERS } from './greedy-requests.ts'
import { testMemory } from './memory-trial.ts'

testMemory(OTHERS)
