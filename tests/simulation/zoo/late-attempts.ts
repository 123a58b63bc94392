// Zoo: attempts that arrive after their client has given them up.

import type { Edit, Plant } from './plant.ts'

const NO_FENCE: Edit = {
  file: 'node/machine/records/sessions.ts',
  find: "if (type === 'check' || epoch === this.epochOf(id)) return null",
  put: 'return null',
}

const NO_MEMORY: Edit = {
  file: 'node/capabilities/cache/cache-machine.ts',
  find: 'this.#replaced.add(key, value.attempt, value.version)',
  put: '',
}

const ofCache = (bug: string, edit: Edit): Plant => ({ bug, ...edit, scenario: 'late-attempts' })
const ofWork = (bug: string, edit: Edit): Plant => ({ bug, ...edit, scenario: 'late-workers' })

export const LATE_ATTEMPTS: readonly Plant[] = [
  ofCache('no session fences an abandoned attempt', NO_FENCE),
  ofCache('a repeated attempt brings back a value that was replaced', NO_MEMORY),
  { ...ofCache('a late attempt brings an old cached value back', NO_FENCE), also: NO_MEMORY },
  ofCache('a client keeps its epoch when it abandons an attempt', {
    file: 'client/sdk/call/session.ts',
    find: 'this.#epoch += 1',
    put: '',
  }),
  ofWork('a late attempt takes a lock', {
    file: 'node/capabilities/locks/lock-service.ts',
    find: "type: 'acquire', request }, guard)",
    put: "type: 'acquire', request })",
  }),
  ofWork('a late attempt removes a group that was set up again', {
    file: 'node/capabilities/queue/local/queue-service.ts',
    find: "{ type: 'remove', group: number }, guard)",
    put: "{ type: 'remove', group: number })",
  }),
  ofWork('a late attempt waits for messages, and gets them', {
    file: 'node/capabilities/queue/local/waiting-workers.ts',
    find: '[...worker.guard, ...ops]',
    put: 'ops',
  }),
]
