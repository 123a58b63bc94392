// A world whose nodes also know locks.

import type { HttpAnswer, HttpRequest } from '../../../../client/sdk/platform/transport.ts'
import { A, B, json, World } from '../world.ts'

/** What nodes say of locks: the resource is free, and renewals succeed, unless a test says otherwise. */
export class LockWorld extends World {
  token = 0
  renews: (tokens: number[]) => HttpAnswer = (renewed) => json(200, { renewed, gone: [] })
  acquires = (body: { resource: string; client_id: string; ttl_ms: number }): HttpAnswer => {
    this.token += 1
    const { resource, client_id, ttl_ms } = body
    const mode = 'exclusive'
    const lock_table = { [resource]: { mode, holders: [client_id] } }
    const { token } = this
    const held = { resource, client_id, mode, token, ttl_ms, deadlocks: [], lock_table }
    return json(200, { status: 'ok', ...held })
  }

  constructor() {
    super()
    for (const url of [A, B]) this.script(url, (request) => this.answer(request))
  }

  answer(request: HttpRequest): HttpAnswer {
    const body = JSON.parse(request.body!)
    if (request.path === '/locks/acquire') return this.acquires(body)
    if (request.path === '/locks/renew') return this.renews(body.tokens)
    if (request.path === '/locks/release') {
      return json(200, { status: 'ok', released: true, lock_table: {} })
    }
    return this.store(request)
  }

  countOf(path: string): number {
    return this.asked.filter((one) => one.path === path).length
  }
}
