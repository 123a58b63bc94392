// A thread in which one file of the production code is loaded with a bug in it. workerData: the plant.

import { enableCompileCache, flushCompileCache } from 'node:module'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { workerData } from 'node:worker_threads'
import { editsOf, type Plant } from '../zoo.ts'
import { editWhileLoading } from './edit-source.ts'

// Loading takes longer than most hunts. A cached file counts only for the same source.
enableCompileCache(path.join(tmpdir(), 'sekali-zoo-cache'))

editWhileLoading(editsOf(workerData as Plant))

await import('./seed-worker.ts')
flushCompileCache()
