// Shows the observers what a node's state machine does, and damages the chunks that it reads.

import type { EntryResult } from '../../../node/machine/formats/results.ts'
import { type StateMachine, StoreBehindError } from '../../../raft/ports.ts'
import { broken } from '../checks/broken.ts'
import type { NodeSurroundings, SimNode } from './sim-node.ts'

export function probed(
  machine: StateMachine<EntryResult>,
  node: SimNode,
  around: NodeSurroundings,
  lacksStore: () => boolean,
): StateMachine<EntryResult> {
  const { world, observers } = around
  let hasBegun = false
  return new Proxy(machine, {
    get: (target, property) => {
      const value = Reflect.get(target, property, target)
      if (typeof value !== 'function') return value
      if (property === 'apply')
        return async (...[entries]: Parameters<typeof target.apply>) => {
          const outcomes = await target.apply(entries)
          observers.applied(node, entries, outcomes)
          return outcomes
        }
      if (property === 'redoFrom')
        return (...[checkpoint]: Parameters<typeof target.redoFrom>) =>
          target.redoFrom(checkpoint).catch((error) => {
            const mayLack = node.hasLost || around.damagedChunks > 0
            if (error instanceof StoreBehindError && !mayLack)
              broken('I16', `${node.id} has lost nothing, and yet ${error.message}`)
            throw error
          })
      if (property === 'restore')
        return async (...[checkpoint]: Parameters<typeof target.restore>) => {
          await target.restore(checkpoint)
          if (lacksStore()) observers.reached('a store is refilled by a peer')
          observers.restored(node, checkpoint.index)
        }
      if (property === 'readChunk')
        return async (...given: Parameters<typeof target.readChunk>) => {
          const chunk = await target.readChunk(...given)
          return world.streams.disk.chance(node.damagedChunks)
            ? { ...chunk, data: flipped(chunk.data, world.streams.disk.uint32()) }
            : chunk
        }
      if (property === 'beginInstall' || property === 'verifyInstall' || property === 'empty')
        return async (...given: unknown[]) => {
          const answer = await value.apply(target, given)
          if (property === 'beginInstall' && !hasBegun) {
            hasBegun = true
            if (answer > (node.running?.machine.stats().lastPosition ?? answer))
              observers.reached('a snapshot resumes after a restart')
          }
          if (answer === false) observers.reached('a snapshot does not verify')
          world.trace.note(node.id, `store: ${property}`, { answer: String(answer) })
          return answer
        }
      return value.bind(target)
    },
  })
}

function flipped(data: Uint8Array, at: number): Uint8Array {
  const copy = Uint8Array.from(data)
  if (copy.length > 0) copy[at % copy.length]! ^= 1 << (at % 8)
  return copy
}
