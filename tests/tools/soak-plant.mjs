// Loaded into each process of a soak. It gives n1 the bug that PLANTED names.

import { openSync } from 'node:fs'
import { Server } from 'node:https'
import { isMainThread } from 'node:worker_threads'

const PLANTS = {
  leak() {
    const kept = []
    setInterval(() => kept.push(Buffer.alloc(3e6, 1), openSync('/'), openSync('/')), 100).unref()
  },
  /** It acknowledges logs without storing them. */
  loss() {
    const { emit } = Server.prototype
    Server.prototype.emit = function (name, ...rest) {
      const [request, response] = rest
      if (name !== 'request' || !request.url.startsWith('/v1/logs'))
        return emit.call(this, name, ...rest)
      request.resume().once('end', () => response.end('{}'))
      return true
    }
  },
}

if (isMainThread && process.env.NODE_ID === 'n1') PLANTS[process.env.PLANTED]?.()
