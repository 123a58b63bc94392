// Nodes stay within their memory under logs of which nothing is stored.

import { REFUSED_LOGS } from './greedy-requests.ts'
import { testMemory } from './memory-trial.ts'

testMemory(REFUSED_LOGS)
