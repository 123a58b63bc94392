// A reader for reading.test.ts, which another thread loads, too: it does as it is told, and says where it ran.

import { threadId } from 'node:worker_threads'
import { SekaliError } from '../../../../client/errors.ts'
import type { Reader } from '../../../../node/front/admission/reading.ts'

type Word = 'read' | 'refuse' | 'fail' | 'die'

interface Read {
  readonly text: Uint8Array
  readonly thread: number
}

function read(body: Uint8Array, word: Word): Read {
  if (word === 'refuse') throw new SekaliError('invalid_event', 'no', { index: 3, field: 'topic' })
  if (word === 'fail') throw new TypeError('a fault of ours')
  if (word === 'die') process.exit(1)
  return { text: Buffer.from(`${body.length} bytes`), thread: threadId }
}

export const READER: Reader<Word, Read> = { module: import.meta.url, name: 'READER', read }
