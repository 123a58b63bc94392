// No command, setting or option of the client takes a remote place for a local path.

import { expect, test } from 'vitest'
import { looksRemote, mayBeRemote } from '../../../../client/contract/files/local-path.ts'
import { Sekali } from '../../../../client/sekali.ts'
import { parseCommand } from '../../../../cluster/commands/common/args.ts'
import { COMMANDS } from '../../../../cluster/commands.mjs'
import { readConfig } from '../../../../node/config/config.ts'
import { VARIABLES } from '../../../../node/config/variables.ts'

const REMOTE = 's3://bucket/a'

test.each([REMOTE, 'sftp://me:secret@nas:22/a', 'file:///a', 'nas:/a', 'me@nas:a', 'me@[::1]:/a'])(
  '%s looks remote, unless ./ stands before it',
  (path) => {
    expect([looksRemote(path), looksRemote(`./${path}`)]).toEqual([true, false])
  },
)

test.each(['backup', '-', '/mnt/s3://a', 'C:/a', 'C:\\a', '2026-01-01T10:00:00/a', 'db@10:00'])(
  '%s is local',
  (path) => {
    expect([looksRemote(path), mayBeRemote(path)]).toEqual([false, false])
  },
)

test('a name that can be either is only suspected', () => {
  expect([looksRemote('nas:a'), mayBeRemote('nas:a')]).toEqual([false, true])
})

test.each([
  'backup',
  'start --data',
  'publish --lines a --lines',
  'publish --ledger',
  'client --file',
  'chaos --report',
  'bench --data',
])('sekali %s refuses a URL with advice', (line) => {
  const [name, ...before] = line.split(' ')
  const parse = (path: string) => () => parseCommand(COMMANDS[name], [...before, path])

  expect(parse(REMOTE)).toThrow(/write \.\/ before .* rclone/)
  expect(parse(`./${REMOTE}`)).not.toThrow()
})

const PATH_SETTINGS = Object.keys(VARIABLES.shape).filter((name) => /_(DIR|FILE|FROM)$/.test(name))

test.each(PATH_SETTINGS)('%s refuses a URL', (name) => {
  const env = { NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:9001', [name]: REMOTE }

  expect(() => readConfig(env, () => ({ text: '', mode: 0 }))).toThrow(
    `${name}=${REMOTE}: must be a path on this machine`,
  )
})

test('the client refuses a URL as its outbox', () => {
  expect(() => new Sekali({ nodes: [], outbox: REMOTE })).toThrow('outbox must be a path on')
})
