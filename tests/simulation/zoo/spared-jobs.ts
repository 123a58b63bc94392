// Zoo: rules of retention that delete a job which a group has yet to run.

import { node, type Plant } from './plant.ts'

const spared = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'spared-jobs',
})

export const SPARED_JOBS: readonly Plant[] = [
  spared(
    'capabilities/retention/sparing.ts',
    'a rule trusts what the voter saw, and misses a replay or a redrive since',
    'Math.min(reachedTo, unfinished - 1)',
    'reachedTo',
  ),
  spared(
    'capabilities/retention/sparing.ts',
    'a size limit deletes dead letters',
    'Math.max(due.agedTo, aliveTo)',
    'Math.max(due.to, aliveTo)',
  ),
  spared(
    'capabilities/retention/sparing.ts',
    "the watermark of one group's topics passes the jobs of another group",
    'cutAt(without(pattern, left), cut)',
    'cutAt(without(pattern, pattern === rule.scope.pattern ? left : []), cut)',
  ),
  spared(
    'capabilities/retention/retention-machine.ts',
    'a rule does not wait for a group that is newer than the vote',
    'reached.get(consumer.number) ?? 0',
    'reached.get(consumer.number) ?? Infinity',
  ),
  spared(
    'capabilities/retention/reached.ts',
    'a rule takes a scheduled job below the frontier for done',
    'mayHaveScheduled ? 0 : frontiers.get(consumer)!',
    'frontiers.get(consumer)!',
  ),
  spared(
    'capabilities/retention/retention-machine.ts',
    'a replay succeeds although a rule has just deleted its job',
    'if (positions.length === 0) return null',
    'return null',
  ),
  spared(
    'machine/erasures/covering.ts',
    'a watermark goes although only a part of its topics has a higher one',
    'Math.min(to, ...filledTo)',
    'to',
  ),
]
