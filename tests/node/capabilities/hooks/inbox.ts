// A node with some hooks, for tests without a socket.

import { createHmac } from 'node:crypto'
import { readHooks } from '../../../../client/contract/files/hooks-file.ts'
import { type NodeOptions, startNode } from '../../harness.ts'

export const SECRET = 'hidden'

export const mac = (text: string, secret = SECRET) =>
  createHmac('sha256', secret).update(text).digest('hex')

/** The first hook is called `a`, the second `b`. */
export const hooksOf = (...hooks: object[]) =>
  readHooks(
    JSON.stringify({
      hooks: hooks.map((hook, at) => ({
        name: 'ab'[at],
        kind: 'custom',
        secrets: [SECRET],
        ...hook,
      })),
    }),
  )

export async function inboxOf(hook: object, options: NodeOptions = {}) {
  const node = await startNode({ hooks: hooksOf(hook), ...options })
  return {
    node,
    time: String(Math.floor(node.clock.wallMs() / 1_000)),
    post: (body: string | Buffer, headers: Record<string, string> = {}, query = '') =>
      node.request(`/hooks/a${query}`, { method: 'POST', headers, body: body as string }),
    events: async () => (await node.request('/events')).body.events,
    /** The outcomes that occurred, as `OUTCOME COUNT`. */
    counted: async () => {
      const lines = /^sekali_hook_deliveries_total\{hook="a",outcome="(\w+)"\} ([1-9]\d*)$/gm
      const { text } = await node.request('/metrics')
      return [...text.matchAll(lines)].map((found) => found.slice(1).join(' '))
    },
  }
}
