// The limits of a request, by name, with their default values. A node may be configured with other
// values; its error then names the limit and the value. The lengths of names are the same on every
// node.

/** In code points. A topic and an event_id have at least one; a source may be empty. */
export const NAME_CODE_POINTS_MAX = 255

export interface RequestLimits {
  /** The size of a request body after decompression. */
  readonly bodyBytesMax: number
  readonly batchEventsMax: number
  /** The size of one event as it was sent. */
  readonly eventBytesMax: number
  /** How deep objects and arrays may be nested. The event itself is the first level. */
  readonly jsonDepthMax: number
}

export const REQUEST_LIMITS: RequestLimits = {
  bodyBytesMax: 8 * 1024 * 1024,
  batchEventsMax: 10_000,
  // Any webhook of 5 MiB fits, also in base64.
  eventBytesMax: 7 * 1024 * 1024,
  jsonDepthMax: 64,
}

/** The most ids in one POST /seen. */
export const SEEN_IDS_MAX = 10_000

/** How many items a page of GET /events or GET /topics has. */
export const PAGE_LIMIT_DEFAULT = 100
export const PAGE_LIMIT_MAX = 1_000

/** How often a query may repeat `contains`, and `where`; and the length of each. The limits of `q` are in query.mjs. */
export const FILTERS_MAX = 16
export const FILTER_LENGTH_MAX = 1_024

export const HISTOGRAM_INTERVALS_MAX = 1_000

export { FIELDS_LISTED_MAX } from '../query/query.mjs'
/** How many values of each field GET /fields lists. */
export const FIELD_VALUES_DEFAULT = 10
export const FIELD_VALUES_MAX = 100

/** The longest time that GET /events?wait= waits for its first event. */
export const WAIT_MS_MAX = 30_000

/** If there is no event for this time, GET /subscribe sends a comment. */
export const STREAM_HEARTBEAT_MS = 2_000
