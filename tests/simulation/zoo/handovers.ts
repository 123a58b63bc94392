// Zoo: the preferred leader of a shard.

import { node, type Plant } from './plant.ts'

const handover = (bug: string, find: string, put: string): Plant => ({
  ...node('group/preferred-leader.ts', bug, find, put),
  scenario: 'shard',
})

export const HANDOVERS: readonly Plant[] = [
  {
    ...handover(
      'a leader hands over to a node that lags',
      'last.index - match <= LAG_ENTRIES_MAX',
      'true',
    ),
    scenario: 'lagging-heir',
  },
  handover(
    'a leader hands over to a node that is stopping',
    'if (this.#options.isReady?.(peer) !== true) return false',
    '',
  ),
  handover(
    'two nodes hand over to each other for ever',
    'preferredOf(shard, staying())',
    'preferredOf(shard, staying().filter((id) => id !== nodeId))',
  ),
]
