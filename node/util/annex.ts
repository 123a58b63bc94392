// What another part of the node tells its peers with each report, so at least once a second, as JSON.

export interface Annex {
  own(): unknown
  /** `message` is undefined if the peer runs a release without this annex. */
  heard(peer: string, message: unknown): void
}
