// CLIENTS_FILE: what is taken, and one line for each fault.

import { expect, test } from 'vitest'
import { ClientsFileError, readClients } from '../../../../client/contract/files/clients-file.ts'

const HASH = 'ab'.repeat(32)

const linesOf = (value: unknown): readonly string[] => {
  try {
    readClients(typeof value === 'string' ? value : JSON.stringify(value))
    return []
  } catch (error) {
    if (error instanceof ClientsFileError) return error.lines
    throw error
  }
}

test('what a client leaves out is a right that it does not have', () => {
  const [client] = readClients(JSON.stringify({ clients: [{ name: 'billing', read: ['a.*'] }] }))

  expect(client).toEqual({
    name: 'billing',
    tokens: [],
    publish: [],
    read: ['a.*'],
    work: [],
    lock: [],
    cache: [],
    forget: [],
    sources: [],
    may: [],
    limits: {},
  })
})

test.each([
  ['{"clients":', ['is not JSON: Unexpected end of JSON input']],
  [[], ['must be an object']],
  [{}, ['clients: must be a list']],
  [{ clients: [], client: [] }, ['client is not known here']],
  [{ clients: [{ name: 'a:b' }] }, [expect.stringMatching(/^clients\[0\]\.name: must be 1 to 64/)]],
  [
    { clients: [{ name: 'a', publish: ['x..y', '**.z'], read: 'x', publsh: [] }] },
    [
      'clients[0].publish[0]: has an empty level',
      'clients[0].publish[1]: has ** before its end',
      'clients[0].read: must be a list',
      'clients[0]: publsh is not known here',
    ],
  ],
  [
    { clients: [{ name: 'a', may: ['all'], limits: { streams: 0 }, sources: [''] }] },
    [
      'clients[0].sources[0]: must not be empty',
      'clients[0].may[0]: must be one of observe, backup, forget, operate',
      'clients[0].limits.streams: must be a whole number from 1 to 1000000',
    ],
  ],
  [
    {
      clients: [
        { name: 'a', tokens: [{ sha256: HASH }] },
        { name: 'a', tokens: [{ sha256: HASH }] },
      ],
    },
    [
      'clients[1].name: a stands there twice',
      'clients[1].tokens[0]: this token stands there twice',
    ],
  ],
])('%j', (value, lines) => {
  expect(linesOf(value)).toEqual(lines)
})

test('a file that a Windows program has saved is read, or the line says why not', () => {
  const text = '\ufeff{"clients":[]}\r\n'

  expect(linesOf(text)).toEqual([])
  expect(linesOf(Buffer.from(text, 'utf16le').toString())).toEqual([
    'is not UTF-8; save it as UTF-8',
  ])
})

test('the end of a token can be written as other programs write a date and time', () => {
  const tokens = [{ sha256: HASH, until: '2027-01-01 00:00:00+0000' }]
  const [client] = readClients(JSON.stringify({ clients: [{ name: 'a', tokens }] }))

  expect(client?.tokens[0]?.until).toBe('2027-01-01T00:00:00+00:00')
})

test('a token that stands where its hash belongs is not shown', () => {
  const secret = 'sekali_do-not-show'

  const lines = linesOf({ clients: [{ name: 'a', tokens: [{ sha256: secret, until: secret }] }] })

  expect(lines).toHaveLength(2)
  expect(lines.join()).not.toContain(secret)
})
