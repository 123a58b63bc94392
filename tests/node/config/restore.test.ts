// The settings that choose a backup.

import { expect, test } from 'vitest'
import { readConfig } from '../../../node/config/config.ts'

function restoreIn(env: Readonly<Record<string, string>>) {
  const node = { NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:9001', RESTORE_FROM: '/backup' }
  return readConfig({ ...node, ...env }, () => ({ text: '', mode: 0 })).config.restore
}

test('a backup is chosen by position or by name, and erasures hold unless one says otherwise', () => {
  const name = 'state-2-5-1-0123abcd'

  expect(restoreIn({ RESTORE_TO: '0' })).toMatchObject({ to: 0, forgotten: false, shard: null })
  expect(restoreIn({ RESTORE_TO: name, RESTORE_FORGOTTEN: 'on', SHARD: '1/2' })).toMatchObject({
    ...{ to: name, forgotten: true },
    shard: { number: 1, of: 2 },
  })
})

test('a wrong choice is refused with the way to a right one', () => {
  expect(() => restoreIn({ RESTORE_TO: 'yesterday' })).toThrow('--list')
  expect(() => restoreIn({ RESTORE_FORGOTTEN: 'on' })).toThrow('needs RESTORE_TO')
  expect(() => restoreIn({ RESCUE_FROM: '/backup' })).toThrow('needs RESCUE=on')
})
