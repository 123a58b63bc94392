// What Hono gives to each handler and middleware of this node.

import { setImmediate } from 'node:timers/promises'
import type { HttpBindings } from '@hono/node-server'
import type { Context } from 'hono'
import type { AddressedOp } from '../../machine/records/contract.ts'
import type { Caller, Need } from '../access/caller.ts'
import type { Node, OnGone } from '../api.ts'

/** Ops that change nothing. They stand before those of a request, and refuse it if it may not take effect. */
export type Guard = readonly AddressedOp[]

export interface Env {
  readonly Bindings: HttpBindings
  readonly Variables: {
    readonly node: Node
    readonly caller: Caller
    readonly need: Need
    readonly guard: Guard
    /** The error that the answer describes. */
    readonly problem: { readonly error: unknown } | undefined
  }
}

export async function isGone({ env: { incoming, outgoing } }: Context<Env>): Promise<boolean> {
  // A node that was frozen has not yet read the FIN behind the request. The loop polls between these two.
  await setImmediate()
  await setImmediate()
  // The socket ends before the response closes, and also for a pipelined request.
  return outgoing.closed || incoming.socket.readable === false
}

export function onGone({ env: { outgoing } }: Context<Env>): OnGone {
  // One listener on the response for all of them: Node.js warns from eleven on.
  const listeners: (() => void)[] = []
  const closed = (): void => {
    if (!outgoing.writableFinished) for (const listener of listeners.splice(0)) listener()
  }
  return (listener) => {
    listeners.push(listener)
    if (outgoing.closed) closed()
    else if (listeners.length === 1) outgoing.once('close', closed)
  }
}
