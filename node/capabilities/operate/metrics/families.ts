// The metrics about this node: its role in the cluster, its disk and its process. Names that do not
// begin with `sekali_` are common names, which every Prometheus dashboard knows.

import { readFileSync } from 'node:fs'
import { ROLES, standingSchema, UNREADY_REASONS } from '../../../../client/contract/api/state.ts'
import type { TransportNoteType } from '../../../../raft/transport/notes.ts'
import type { Node } from '../../../front/api.ts'
import { by, counter, gauge, histogram, type Metrics } from '../../../front/metrics/family.ts'

const NO_LINK_EVENTS_YET: Readonly<Record<TransportNoteType, 0>> = {
  linkUp: 0,
  linkDown: 0,
  dialFailed: 0,
  refused: 0,
  refusedByPeer: 0,
  badFrame: 0,
  strayConnection: 0,
  dropped: 0,
  listenerError: 0,
}

export function metricsOfNode(node: Node): Metrics {
  const { backend, meters, instruments, view, wallMs } = node
  const others = () => backend.members().filter(({ self }) => !self)
  const followers = () => (backend.standing().role === 'leader' ? others() : [])
  const delaySeconds = (which: 'p50' | 'p99' | 'max') => () =>
    instruments.eventLoopDelayMs()[which] / 1_000
  const startedSeconds = wallMs() / 1_000 - process.uptime()
  return {
    sekali_unready: gauge('1 for each reason why this node should get no requests.', () => {
      const reasons = backend.unready()
      return by('reason', UNREADY_REASONS, (reason) => [reason, reasons.includes(reason)])
    }),
    sekali_raft_role: gauge('1 for the role that this node has now.', () =>
      by('role', ROLES, (role) => [role, role === backend.standing().role]),
    ),
    sekali_raft_standing: gauge(
      '1 for the standing of this node. A suspect does not vote and does not count towards a majority.',
      () =>
        by('standing', standingSchema.options, (standing) => [
          standing,
          standing === backend.process().standing,
        ]),
    ),
    sekali_raft_leader_known: gauge(
      'Whether this node knows a leader.',
      () => backend.standing().leader !== null,
    ),
    sekali_raft_term: gauge('Current term.', () => backend.standing().term),
    sekali_raft_first_index: gauge(
      'First log entry that this node still holds.',
      () => backend.process().firstIndex,
    ),
    sekali_raft_last_index: gauge(
      'Last log entry that this node holds.',
      () => backend.process().lastIndex,
    ),
    sekali_raft_commit_index: gauge(
      'Last log entry that this node knows to be committed.',
      () => backend.standing().commitIndex,
    ),
    sekali_raft_applied_index: gauge(
      'Last log entry that this node has applied.',
      () => backend.standing().appliedIndex,
    ),
    sekali_raft_prevotes_started_total: counter(
      'Times this node asked whether it could win an election.',
      () => meters.preVotes,
    ),
    sekali_raft_elections_started_total: counter(
      'Times this node stood for election in a new term.',
      () => meters.elections,
    ),
    sekali_raft_elections_won_total: counter(
      'Times this node became leader.',
      () => meters.electionsWon,
    ),
    sekali_raft_leader_changes_total: counter(
      'New leaders that this node has seen, the first one included.',
      () => meters.leaderChanges,
    ),
    sekali_raft_peer_lag_entries: gauge(
      'How many committed entries a peer may still lack on its disk. Only the leader shows this.',
      () => by('peer', followers(), ({ node_id, lag }) => [node_id, lag]),
    ),
    sekali_raft_peer_match_index: gauge(
      'The last entry that a peer certainly has on its disk. Only the leader shows this.',
      () => by('peer', followers(), ({ node_id, match_index }) => [node_id, match_index]),
    ),
    sekali_raft_peer_counts: gauge(
      'Whether a peer votes and counts towards a majority, as this node knows it.',
      () => by('peer', others(), ({ node_id, counts }) => [node_id, counts]),
    ),
    sekali_peer_digest_differs: gauge(
      '1 if a peer stores other events than this node: their digests differ at the same index.',
      () =>
        by('peer', view.overview().nodes, ({ node_id, digest_check: check }) => [
          node_id,
          check && check.verdict === 'differs',
        ]),
    ),
    sekali_peer_link_events_total: counter(
      'What happened on the links to peers: links up and down, refusals, dropped messages.',
      () =>
        by(
          'event',
          Object.entries({ ...NO_LINK_EVENTS_YET, ...instruments.peerNotes() }),
          (entry) => entry,
        ),
    ),
    sekali_log_append_duration_seconds: histogram(
      'Writing to the log on disk until it is durable.',
      () => meters.appendSeconds,
    ),
    sekali_log_fsync_duration_seconds: histogram(
      'Time of one synced write to a file of the log, or to the next file, which is prepared early.',
      () => meters.syncSeconds,
    ),
    sekali_log_append_entries: histogram(
      'Entries made durable by one write.',
      () => meters.entriesPerAppend,
    ),
    sekali_log_appended_bytes_total: counter(
      'Bytes of entries written to the log.',
      () => meters.appendedBytes,
    ),
    sekali_log_bytes: gauge(
      'Size of the log on disk, with the file that is prepared.',
      async () => (await instruments.diskUsage()).logBytes,
    ),
    sekali_log_fsync_enabled: gauge(
      '0 with FSYNC=off: a power cut can then lose acknowledged events.',
      () => backend.process().fsync,
    ),
    sekali_store_apply_duration_seconds: histogram(
      'Time to apply and store one group of committed entries.',
      () => meters.applySeconds,
    ),
    sekali_store_entry_events: histogram(
      'Events in one applied entry.',
      () => meters.eventsPerEntry,
    ),
    sekali_store_checkpoint_duration_seconds: histogram(
      'Time to make the store durable. Then older parts of the log can be deleted.',
      () => meters.checkpointSeconds,
    ),
    sekali_store_bytes: gauge(
      'Size of the store on disk.',
      async () => (await instruments.diskUsage()).storeBytes,
    ),
    sekali_snapshots_offered_total: counter(
      'Snapshots that this node offered to followers.',
      () => meters.snapshotsOffered,
    ),
    sekali_snapshots_installed_total: counter(
      'Snapshots from other nodes that this node now uses.',
      () => meters.snapshotsInstalled,
    ),
    sekali_snapshot_sent_bytes_total: counter(
      'Bytes of snapshots that were read for followers.',
      () => meters.snapshotBytesSent,
    ),
    sekali_snapshot_received_bytes_total: counter(
      'Bytes of snapshots that were stored here.',
      () => meters.snapshotBytesReceived,
    ),
    sekali_info: gauge('Always 1. The labels describe this node.', () => [
      { labels: { version: instruments.version, node_id: backend.standing().nodeId }, value: 1 },
    ]),
    ...metricsOfSettingsFiles(node),
    sekali_store_checked_timestamp_seconds: gauge(
      'When the node last finished reading its whole store without finding damage, in seconds since 1970. Absent before.',
      () => {
        const { lastEndMs } = instruments.scrub()
        return lastEndMs === null ? [] : lastEndMs / 1_000
      },
    ),
    ...backgroundMetrics(instruments),
    sekali_clock_offset_seconds: gauge(
      "This node's time of day minus the median of all nodes.",
      () => backend.process().clockOffsetMs / 1_000,
    ),
    sekali_store_damage_total: counter(
      'Times this node found damage in its store, and built it again.',
      () => meters.damageFound,
    ),
    ...certificateMetrics(instruments),
    sekali_event_loop_delay_p50_seconds: gauge(
      'How late timers were in the last minute (median).',
      delaySeconds('p50'),
    ),
    sekali_event_loop_delay_p99_seconds: gauge(
      'How late timers were in the last minute (99 % were faster than this).',
      delaySeconds('p99'),
    ),
    sekali_event_loop_delay_max_seconds: gauge(
      'How late timers were in the last minute (the latest one).',
      delaySeconds('max'),
    ),
    sekali_disk_free_bytes: gauge(
      'Free space in the file system of the data directory.',
      async () => (await instruments.diskUsage()).freeBytes,
    ),
    sekali_disk_size_bytes: gauge(
      'Size of the file system of the data directory.',
      async () => (await instruments.diskUsage()).sizeBytes,
    ),
    sekali_disk_reserve_bytes: gauge(
      'With less free space than this, the disk is low.',
      () => instruments.diskReserveBytes,
    ),
    sekali_disk_low: gauge(
      '1: the disk has too little room, so this node gets no new events.',
      () => backend.process().diskLow,
    ),
    ...processMetrics(startedSeconds),
  }
}

function processMetrics(startedSeconds: number): Metrics {
  return {
    process_cpu_seconds_total: counter('CPU time that this process has used.', () => {
      const { user, system } = process.cpuUsage()
      return (user + system) / 1e6
    }),
    process_resident_memory_bytes: gauge('Memory of this process that is in RAM.', () =>
      process.memoryUsage.rss(),
    ),
    process_resident_memory_anon_bytes: gauge(
      'Memory in RAM without the mapped files of the store, which the system can take back. Outside Linux, it includes them.',
      anonymousBytes,
    ),
    process_start_time_seconds: gauge(
      'When this process was started, in seconds since 1970.',
      () => startedSeconds,
    ),
    nodejs_heap_size_total_bytes: gauge(
      "Size of V8's heap.",
      () => process.memoryUsage().heapTotal,
    ),
    nodejs_heap_size_used_bytes: gauge(
      "Part of V8's heap that is in use.",
      () => process.memoryUsage().heapUsed,
    ),
    nodejs_heap_used_bytes: gauge(
      'The same as nodejs_heap_size_used_bytes, which more dashboards know.',
      () => process.memoryUsage().heapUsed,
    ),
    nodejs_external_memory_bytes: gauge(
      'Memory of buffers and other objects outside the heap.',
      () => process.memoryUsage().external,
    ),
  }
}

function backgroundMetrics(instruments: Node['instruments']): Metrics {
  return {
    sekali_background_overdue: gauge(
      '1 if the scrubber has finished no round within SCRUB_DAYS, or another job has got no further for ten minutes, or falls behind the slowest publishers.',
      () => by('task', instruments.jobs, ({ name, isOverdue }) => [name, isOverdue]),
    ),
    sekali_background_backlog_events: gauge('Events that wait to be packed or purged.', () => {
      const counting = instruments.jobs.filter(({ backlog }) => backlog !== null)
      return by('task', counting, ({ name, backlog }) => [name, backlog!])
    }),
    sekali_publish_pressure_ratio: gauge(
      'How much this node slows batches down for the backlog of a voter, from 0 to 1.',
      () => instruments.pressure(),
    ),
    sekali_background_errors_total: counter('Failed steps of background work.', () =>
      by('task', instruments.jobs, ({ name, errors }) => [name, errors]),
    ),
  }
}

function certificateMetrics(instruments: Node['instruments']): Metrics {
  const seconds = (ms: number | null) => (ms === null ? [] : ms / 1_000)
  return {
    sekali_certificate_expiry_timestamp_seconds: gauge(
      'The earliest expiry in the chain of TLS_CERT_FILE, in seconds since 1970. Absent without a certificate.',
      () => seconds(instruments.certificateExpiryMs()),
    ),
    sekali_client_ca_expiry_timestamp_seconds: gauge(
      'The earliest expiry in TLS_CLIENT_CA_FILE, in seconds since 1970. Absent without that file.',
      () => seconds(instruments.clientCaExpiryMs()),
    ),
  }
}

function anonymousBytes(): number {
  try {
    return 1024 * Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))![1])
  } catch {
    return process.memoryUsage.rss()
  }
}

function metricsOfSettingsFiles({ instruments }: Node): Metrics {
  return {
    sekali_settings_file_current: gauge(
      '0 while a changed settings file has a fault, so that the old settings stay in force.',
      () => by('variable', instruments.settingsFileIsCurrent(), (entry) => entry),
    ),
    sekali_settings_file_differs: gauge(
      '1 while the clients or hooks of this node are not those of most connected voters.',
      () => by('variable', Object.entries(instruments.settingsFileDiffers()), (entry) => entry),
    ),
  }
}
