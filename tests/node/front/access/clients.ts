// A node that checks rights, and requests in the name of one of its clients.

import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { hashToken } from '../../../../node/front/access/access.ts'
import type { Reply, TestNode } from '../../harness.ts'

export type Call = (route: string, body?: object, type?: string) => Promise<Reply>

/** Each name is its client's token. A route is written as `POST /forget`. */
export function admit<Name extends string>(
  node: TestNode,
  rights: Record<Name, object>,
): Record<Name, Call> {
  const names = Object.keys(rights) as Name[]
  const clients = names.map((name) => ({
    ...{ name, tokens: [{ sha256: hashToken(name) }] },
    ...rights[name],
  }))
  node.api.access.replace(readClients(JSON.stringify({ clients })))
  const callOf =
    (name: Name): Call =>
    (route, body, type = 'application/json') => {
      const [method = '', path = ''] = route.split(' ')
      const headers = { authorization: `Bearer ${name}`, 'content-type': type }
      return node.request(path, { method, headers, body: body ? JSON.stringify(body) : null })
    }
  return Object.fromEntries(names.map((name) => [name, callOf(name)])) as Record<Name, Call>
}
