// A job outside the parameters of its handler: in a logger, and in a unit test.

import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js'
import { runningJob } from '#platform'
import { GROUP_DEFAULT } from '../../contract/api/queue.ts'
import type { Job } from './work-options.ts'

const TEST_TIME = '2000-01-01T00:00:00.000Z'
const KEY_BYTES = 16

/** The message whose handler has called this code, with its payload as it is stored. */
export function currentJob(): Job | undefined {
  return runningJob() as Job | undefined
}

/** Makes a message for a unit test. The handler gets `payload` as it is, so give the output of its schema. */
export function messageOf<Payload>(
  payload: Payload,
  fields: Partial<Omit<Job, 'payload'>> = {},
): Job<Payload> {
  const content = JSON.stringify([fields.topic, fields.id, payload], (_, value) =>
    typeof value === 'bigint' ? String(value) : value,
  )
  const key = bytesToHex(sha256(utf8ToBytes(content)).subarray(0, KEY_BYTES))
  return {
    id: key,
    topic: 'test',
    group: GROUP_DEFAULT,
    source: '',
    timestamp: TEST_TIME,
    received_at: TEST_TIME,
    position: 1,
    key,
    deliveries: 1,
    ...fields,
    payload,
  }
}
