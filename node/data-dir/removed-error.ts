// Ends a node that its cluster has removed, so that it never serves its stale data.

export class RemovedError extends Error {
  override readonly name = 'RemovedError'

  /** `doubtedPeer`: it has said so, but may belong to another cluster. */
  constructor(dataDir: string, doubtedPeer?: string) {
    const unless = `, unless ${doubtedPeer} is left from a cluster that was replaced: then stop ${doubtedPeer}, and start this node again`
    super(
      `the node of ${dataDir} was removed from its cluster${doubtedPeer === undefined ? '' : unless}. To add this machine again, give it an empty DATA_DIR and a new NODE_ID`,
    )
  }
}
