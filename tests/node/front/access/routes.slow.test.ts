// Every route × every right, by real requests: which clients a route answers, and whether it looks at the
// topics that a request names. A route of a new room is held to the same, without a line here.

import { describe, expect, test } from 'vitest'
import {
  PATTERN_RIGHTS,
  ROLES,
  readClients,
} from '../../../../client/contract/files/clients-file.ts'
import { hashToken } from '../../../../node/front/access/access.ts'
import type { TestNode } from '../../harness.ts'
import { CASES, nodeWithExamples, OPERATIONS, send } from '../http/openapi/world.ts'

const ROUTES = Object.keys(OPERATIONS)
/** The role `forget` is the right of that name for all topics. */
const OTHER_ROLES = ROLES.filter((role) => role !== 'forget')
const RIGHTS = [...PATTERN_RIGHTS, ...OTHER_ROLES]

/** Clients are named after what they may do. */
const STRANGER = 'stranger'
const ELSEWHERE = 'elsewhere'
const everywhere = (patterns: readonly string[]) =>
  Object.fromEntries(PATTERN_RIGHTS.map((right) => [right, [...patterns]]))
const tokens = (name: string) => [{ sha256: hashToken(name) }]

const CLIENTS = [
  ...PATTERN_RIGHTS.map((right) => ({ name: right, [right]: ['**'], sources: ['**'] })),
  ...OTHER_ROLES.map((role) => ({ name: role, may: [role] })),
  { name: STRANGER },
  { name: ELSEWHERE, ...everywhere(['elsewhere.**']), sources: ['/elsewhere'], may: OTHER_ROLES },
].map((client) => ({ ...client, tokens: tokens(client.name) }))

async function restrictedNode(): Promise<TestNode> {
  const node = await nodeWithExamples()
  node.api.access.replace(readClients(JSON.stringify({ clients: CLIENTS })))
  return node
}

/** Their examples name nothing that a right could be missing for: a token that nobody holds is of no resource. */
const NAMES_NOTHING: readonly string[] = [
  'POST /locks/renew',
  'POST /queue/legacy_results',
  'POST /purge',
  'POST /queue/extend',
]

/** Any one of these is enough. */
const TAKES_EITHER = {
  'GET /queue/groups': ['read', 'work', 'observe'],
  'GET /queue/messages': ['read', 'work'],
  'GET /queue/reasons': ['work'],
  'GET /queue/sources': ['read', 'work'],
  'GET /queue/stats': ['read', 'work', 'observe'],
}

/** The status for a client, by name; null: without a token. */
async function statusFor(node: TestNode, route: string, client: string | null): Promise<number> {
  const shown = CASES.find((one) => one.route === route && one.document === 'openapi')!
  const reply = await send(
    node,
    shown,
    client === null ? {} : { authorization: `Bearer ${client}` },
  )
  return reply.status
}

const isRefused = (status: number) => status === 401 || status === 403

describe('every route × every right', () => {
  test.each(ROUTES)('%s', async (route) => {
    const { needs } = OPERATIONS[route]!
    const node = await restrictedNode()

    const answered: string[] = []
    for (const right of RIGHTS) {
      if (!isRefused(await statusFor(node, route, right))) answered.push(right)
    }
    const stranger = await statusFor(node, route, STRANGER)
    const nobody = await statusFor(node, route, null)

    if (route in TAKES_EITHER) {
      expect([answered, stranger]).toEqual([TAKES_EITHER[route], 403])
    } else if (needs === 'nothing' || needs === 'token') {
      expect(answered).toEqual(RIGHTS)
      expect(isRefused(stranger)).toBe(false)
    } else {
      expect(answered).toEqual([needs])
      expect(stranger).toBe(403)
    }
    if (needs === 'nothing') expect(isRefused(nobody)).toBe(false)
    else expect(nobody).toBe(401)
  })

  test('the right `backup` opens no route that changes anything', async () => {
    const node = await restrictedNode()
    const changing = ROUTES.filter(
      (route) => !route.startsWith('GET ') && OPERATIONS[route]!.needs !== 'nothing',
    )

    const answered: string[] = []
    for (const route of changing) {
      if (!isRefused(await statusFor(node, route, 'backup'))) answered.push(route)
    }

    expect(changing).toContain('POST /publish')
    expect(answered).toEqual([])
  })

  test.each(
    ROUTES.filter((route) =>
      PATTERN_RIGHTS.some((right) => right === OPERATIONS[route]!.needs),
    ).filter((route) => !NAMES_NOTHING.includes(route)),
  )('%s looks at what the request names', async (route) => {
    const node = await restrictedNode()

    expect(await statusFor(node, route, ELSEWHERE)).toBe(403)
  })
})
