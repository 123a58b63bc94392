// What another part of the node tells its peers with each report, as JSON.

export interface Annex {
  own(): unknown
  /** `message` is undefined if the peer runs a release without this annex. */
  heard(peer: string, message: unknown): void
}
