// Loaded into each process of a soak. It gives n1 the bug that the query of its URL names, or all nodes, the client or the shipper.

import { openSync } from 'node:fs'
import { Server } from 'node:https'
import { isMainThread } from 'node:worker_threads'

const PLANTS = {
  leak() {
    const kept = []
    setInterval(() => kept.push(Buffer.alloc(3e6, 1), openSync('/'), openSync('/')), 100).unref()
  },
  /** It acknowledges logs without storing them. */
  loss: () => respondTo('/v1/logs'),
  erasure: () => respondTo('/events/soak.secrets/'),
  scrape: () => respondTo('/metrics/search', 'sekali_search_events 0'),
  /** It has the events of the others, but other locks. */
  digest() {
    const { stringify } = JSON
    JSON.stringify = (value, ...rest) =>
      stringify(value?.state_digest ? { ...value, state_digest: '0'.repeat(32) } : value, ...rest)
  },
}

function respondTo(path, body = '{}') {
  const { emit } = Server.prototype
  Server.prototype.emit = function (name, ...rest) {
    const [request, response] = rest
    if (name !== 'request' || !request.url.startsWith(path)) return emit.call(this, name, ...rest)
    request.resume().once('end', () => response.end(body))
    return true
  }
}

const { NODE_ID } = process.env
const PLANTED = new URL(import.meta.url).search.slice(1)
if (isMainThread && NODE_ID === 'n1') PLANTS[PLANTED]?.()
// One wrong clock would change nothing.
if (PLANTED === 'schedule' && NODE_ID !== undefined) {
  const { now } = Date
  Date.now = () => now() + 2_000
}
// The client asks for a longer delay than its caller gave. Slow clocks would be found by a scrape first.
if (PLANTED === 'delay' && NODE_ID === undefined) {
  const { stringify } = JSON
  JSON.stringify = (value, ...rest) =>
    stringify(value?.delay_sec ? { ...value, delay_sec: value.delay_sec + 7 } : value, ...rest)
}
// The rule does not wait for any group.
if (PLANTED === 'rule' && NODE_ID === undefined) {
  const { stringify } = JSON
  JSON.stringify = (value, ...rest) =>
    stringify(
      value?.rules
        ? { rules: value.rules.map((rule) => ({ ...rule, also_unfinished: true })) }
        : value,
      ...rest,
    )
}
if (PLANTED === 'ship' && process.argv[1]?.endsWith('ship.ts')) process.argv.push('--rate', '0.01')
