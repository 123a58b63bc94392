// Connects locks to the node: their routes, their metrics and the data that all nodes share. A
// client can lock any name, such as `invoices/2026-12`.

import type { Caller } from '../../front/access/caller.ts'
import type { Capability } from '../../front/http/capability.ts'
import { counter, gauge, histogram } from '../../front/metrics/family.ts'
import type { AddressedOp } from '../../machine/records/contract.ts'
import type { Replicated } from '../../machine/records/replicated-records.ts'
import { LockMachine } from './lock-machine.ts'
import { LOCKS, LockService } from './lock-service.ts'
import type { LockOp } from './ops.ts'
import { locksRoutes } from './routes.ts'

/**
 * Returns an operation that checks a lock. Put it in front of the other operations of a request. If
 * the lock has ended, the request then changes nothing.
 */
export function mustHold(token: number | undefined, caller: Caller): AddressedOp[] {
  if (token === undefined) return []
  caller.needRoute('lock')
  const op: LockOp = { type: 'mustHold', token }
  return [[LOCKS, op]]
}

const BYTES_MAX = 16 * 1024 * 1024

export const locks: Capability & Replicated = {
  replicated: { create: (records) => new LockMachine(records), bytesMax: BYTES_MAX },
  tags: { locks: 'One client at a time, or several readers.' },
  open(node) {
    const service = new LockService(node)
    const { lines } = service.machine
    return {
      routes: locksRoutes(node, service),
      metrics: {
        sekali_locks_held: gauge(
          'Locks that clients hold, each reader counted. Replicated: equal on all nodes.',
          () => lines.held,
        ),
        sekali_locks_waiting: gauge(
          'Clients that wait for a lock. Replicated.',
          () => lines.waiting,
        ),
        sekali_lock_wait_seconds: histogram(
          'Time from a request at this node until it got its lock.',
          () => service.waits,
        ),
        sekali_lock_deadlocks_total: counter(
          'Requests at this node that were refused because of a deadlock.',
          () => service.deadlocks,
        ),
        sekali_lock_leases_ended_total: counter(
          'Locks that ended because nobody renewed them, counted since this node started.',
          () => service.machine.leasesEnded,
        ),
      },
    }
  },
}
