// The size of the pool decides which Buffers are freed, moved and counted, so tests use that of a real node.

import { prepareBuffers } from '../node/front/admission/memory.ts'

prepareBuffers()
