// An extension of the gossip (gossip.ts): what one part of a node tells its peers with each report, as JSON.

export interface Annex {
  /** `roomBytes`: what the report has left for it. A larger report would not be sent. */
  own(roomBytes: number): unknown
  /** True if the next report should not wait for its turn. */
  hasNews?(): boolean
  /** The same, if a client waits for it. It is asked at each tick. */
  isUrgent?(): boolean
  /** `message` is undefined if the peer runs a release without this annex. */
  heard(peer: string, message: unknown): void
}
