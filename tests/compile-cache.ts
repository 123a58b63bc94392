// Runs before each test file. Node.js saves what it has compiled when a process exits, but Vitest kills its workers.
// Without the cache, each of them spends two seconds on removing our types.

import { flushCompileCache } from 'node:module'
import { afterAll } from 'vitest'

afterAll(() => flushCompileCache())
