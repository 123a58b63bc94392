// Reads the body of POST /seen, in which a client asks which of its events are stored. An id that
// breaks the rules for ids is not an error: the answer is simply "not stored".

import { SEEN_IDS_MAX } from '../../../client/contract/api/limits.ts'
import { type SeenRequest, seenRequestSchema } from '../../../client/contract/api/read.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Reader } from '../../front/admission/reading.ts'
import { readJson } from '../../front/http/json.ts'

type Ids = SeenRequest['ids']

export const SEEN_READER: Reader<undefined, Ids> = {
  module: import.meta.url,
  name: 'SEEN_READER',
  read: readSeen,
}

function readSeen(body: Uint8Array): Ids {
  return readJson(body, seenRequestSchema, ({ code }) => {
    if (code === 'too_small') return new SekaliError('empty_batch', 'ids is empty')
    if (code !== 'too_big') return null
    return new SekaliError('batch_too_large', `at most ${SEEN_IDS_MAX} ids can be asked for`, {
      limit: { name: 'seenIdsMax', value: SEEN_IDS_MAX },
    })
  }).ids
}
