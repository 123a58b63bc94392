// Counts log records and requests, and warns of those that are lost: an exporter drops its batch after
// a 4xx, and never sends a record again after a 200.
//
// Refusals include a wrong path, method or host name, and gRPC. Records that are lost in a 200 or 204 count as
// `rejected` or `conflict`.

import type { ErrorCode } from '../../../client/contract/api/error-codes.ts'
import type { Node } from '../../front/api.ts'
import type { Ingested } from '../../front/ingest/ingest.ts'
import { by, counter, type Metrics } from '../../front/metrics/family.ts'
import type { Refused } from '../../front/metrics/request-meter.ts'
import { CONFLICT } from '../../machine/formats/results.ts'
import { showInput } from '../../util/show-input.ts'
import type { Rejected } from './read-logs.ts'

/** They start at 0, because Prometheus does not see the first sample of a series as an increase. */
const REASONS: readonly ErrorCode[] = [
  ...(['malformed_request', 'malformed_body', 'malformed_json', 'bad_parameter'] as const),
  ...(['unauthenticated', 'forbidden', 'foreign_origin', 'wrong_host', 'other_shard'] as const),
  ...(['not_found', 'method_not_allowed', 'request_timeout', 'unsupported_media_type'] as const),
  ...(['body_too_large', 'batch_too_large', 'headers_too_large'] as const),
]

export class Tally {
  readonly #log: Node['log']
  /** Of the requests that got a 200. */
  readonly #records = { accepted: 0, duplicate: 0, conflict: 0, rejected: 0 }
  readonly #refusals = new Map(REASONS.map((reason) => [reason, 0]))
  #slowBodies = 0

  constructor({ log, requests }: Pick<Node, 'log' | 'requests'>) {
    this.#log = log
    requests.onRefused((refused) => this.#refused(refused))
  }

  acknowledged(batches: readonly Ingested[], { count, reason }: Rejected): void {
    for (const { firstConflict, outcome } of batches) {
      const conflicts = firstConflict ? outcome.flags.filter((flag) => flag === CONFLICT).length : 0
      this.#records.accepted += outcome.accepted
      this.#records.duplicate += outcome.count - outcome.accepted - conflicts
      this.#records.conflict += conflicts
      if (firstConflict === undefined) continue
      const { topic, event_id } = firstConflict
      const facts = { records: conflicts, topic, event_id }
      this.#log.warn('log records were dropped, because others have their id', facts)
    }
    this.#records.rejected += count
    if (count > 0) this.#log.warn('log records were rejected', { records: count, detail: reason })
  }

  #refused(refused: Refused): void {
    const { method, path, status, code, error } = refused
    // Its sender retries, but on a slow link each try ends alike.
    const isSlow = status >= 500 && code === 'request_timeout'
    if ((status >= 500 && !isSlow) || !isForLogs(refused)) return
    if (isSlow) this.#slowBodies += 1
    else this.#refusals.set(code, (this.#refusals.get(code) ?? 0) + 1)
    const facts = {
      method: showInput(method),
      path: showInput(path),
      detail: (error as Error).message,
    }
    this.#log.warn(`a request with logs was refused as ${code}`, facts)
  }

  metrics(): Metrics {
    return {
      sekali_logs_records_total: counter(
        'Records that this node acknowledged, in any protocol for logs. Rejected ones were too large or deep, and conflicts had the uid of another record: both are lost.',
        () => by('outcome', Object.entries(this.#records), (entry) => entry),
      ),
      sekali_logs_slow_bodies_total: counter(
        'Requests with logs whose body stalled, arrived too slowly, or was given up by its sender.',
        () => this.#slowBodies,
      ),
      sekali_logs_refusals_total: counter(
        'Requests with logs that this node refused for good. Their exporters drop them.',
        () => by('reason', this.#refusals, (entry) => entry),
      ),
    }
  }
}

function isForLogs({ method, path, headers }: Refused): boolean {
  // An exporter that defaults to gRPC opens HTTP/2 with this method.
  if (method === 'PRI') return true
  if (/\/(?:v1\/logs|v1\/lines|(?:v1|prom)\/push)\/?$/i.test(path))
    return !path.startsWith('/events/')
  // An exporter whose URL has no path, or that of another route.
  const isExporter = /[/-]protobuf|otlp|opentelemetry|fluent-bit|vector\//i.test(
    `${headers['content-type']} ${headers['user-agent']}`,
  )
  return method === 'POST' && isExporter && !/\/v1\/(?:traces|metrics)$/.test(path)
}
