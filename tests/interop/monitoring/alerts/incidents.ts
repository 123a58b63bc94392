// For each shipped alert, the series that it reads, on a healthy day and in an incident.
//
// A series is a function of the minute and of whether the fault is present. Null: it is absent.

const gauge = (healthy, faulty) => (_, isFaulty) => (isFaulty ? faulty : healthy)
const constant = (value) => () => value
/** It also has the faulty value in one minute of the healthy day, as during a restart. */
const spiky = (healthy, faulty) => (minute, isFaulty) =>
  isFaulty || minute === 600 ? faulty : healthy
/** By its increase in a minute. */
const counter = (increase) => (minute, isFaulty, before) => before + increase(minute, isFaulty)
const failures = counter(gauge(0, 60))
const arrival = (logs) => (minute, isFaulty, before) =>
  logs(minute, isFaulty) ? 60 * minute : before
const expiry = (minute, isFaulty) => 60 * minute + (isFaulty ? 1 : 60) * 86_400
const problems = (code) => ({
  [`sekali_http_problems_total{code="${code}"}`]: counter((minute, isFaulty) =>
    isFaulty ? 60 : Number(minute % 90 === 0),
  ),
})
const LEADER = { 'sekali_raft_role{role="leader"}': constant(1) }
const ARRIVAL = 'sekali_search_last_arrival_timestamp_seconds'

export const INCIDENTS = {
  LogsManyErrors: {
    up: constant(1),
    'sekali_search_events{topic="logs.shop"}': (minute, isFaulty) =>
      (isFaulty ? 45 : 0) + ((7 * minute) % 40),
  },
  LogsServiceSilent: {
    up: constant(1),
    [`${ARRIVAL}{topic="logs.shop"}`]: arrival((_, isFaulty) => !isFaulty),
    [`${ARRIVAL}{topic="logs.init-container"}`]: arrival((minute) => minute < 2),
    [`${ARRIVAL}{topic="logs.finished-job"}`]: arrival((minute) => minute < 480),
    [`${ARRIVAL}{topic="logs.quiet-sidecar"}`]: arrival((minute) => minute % 13 === 0),
    [`${ARRIVAL}{topic="logs.office-hours"}`]: arrival((minute) => minute > 480 && minute < 1_200),
  },
  LogsTimesOff: {
    [`${ARRIVAL}{topic="logs.half-line"}`]: arrival((minute) => minute === 100),
    'sekali_search_last_delay_seconds{topic="logs.half-line"}': constant(301),
    [`${ARRIVAL}{topic="logs.shop"}`]: arrival(() => true),
    'sekali_search_last_delay_seconds{topic="logs.shop"}': (minute, isFaulty) =>
      spiky(2, -25_200)(minute, isFaulty && minute % 2 === 0),
  },
  LogsNoNodeResponds: { up: spiky(1, 0) },
  SekaliNoLeader: { sekali_raft_leader_known: spiky(1, 0) },
  SekaliAllNodesDown: { up: gauge(1, 0), 'up{node="2"}': spiky(1, 0) },
  SekaliNodesAbsent: { up: spiky(1, null) },
  SekaliNodeDown: { up: spiky(1, 0) },
  SekaliNoVoterToSpare: {
    ...LEADER,
    sekali_raft_voters: constant(3),
    sekali_raft_may_fail: spiky(1, 0),
  },
  SekaliOneDiskAcknowledges: {
    ...LEADER,
    sekali_raft_voters: constant(1),
    'sekali_members{membership="learner"}': spiky(0, 1),
  },
  SekaliMembersUnsettled: { 'sekali_members{membership="waiting"}': spiky(0, 1) },
  SekaliNodeMissing: {
    up: constant(1),
    'up{node="2"}': spiky(1, null),
    'sekali_raft_peer_match_index{peer="n2"}': constant(7),
  },
  SekaliNodeRestarts: { process_start_time_seconds: counter(spiky(0, 60)) },
  SekaliLeaderChanges: { sekali_raft_leader_changes_total: counter(spiky(0, 1)) },
  SekaliNodeSuspect: { 'sekali_raft_standing{standing="suspect"}': spiky(0, 1) },
  SekaliNodeNotReady: { 'sekali_unready{reason="behind"}': spiky(0, 1) },
  SekaliBackgroundOverdue: { sekali_background_overdue: spiky(0, 1) },
  SekaliBackgroundFails: { sekali_background_errors_total: counter(spiky(0, 1)) },
  SekaliVersionsDiffer: {
    'sekali_info{version="1"}': constant(1),
    'sekali_info{version="2"}': spiky(null, 1),
  },
  SekaliDigestsDiffer: { sekali_peer_digest_differs: gauge(0, 1) },
  SekaliNodeLags: { sekali_raft_peer_lag_entries: spiky(30, 20_000) },
  SekaliApplyLags: {
    sekali_raft_commit_index: constant(9_000),
    sekali_raft_applied_index: spiky(8_990, 1),
  },
  SekaliDiskSlow: {
    'sekali_log_fsync_duration_seconds_bucket{le="0.01"}': counter(gauge(999, 100)),
    'sekali_log_fsync_duration_seconds_bucket{le="1"}': counter(constant(1_000)),
    'sekali_log_fsync_duration_seconds_bucket{le="+Inf"}': counter(constant(1_000)),
  },
  SekaliEventLoopBlocked: { sekali_event_loop_delay_max_seconds: spiky(0.02, 1) },
  SekaliOverloaded: problems('overloaded'),
  SekaliPublishesFail: problems('no_leader'),
  SekaliInternalErrors: {
    ...problems('not_found'),
    'sekali_http_problems_total{code="internal"}': failures,
  },
  SekaliClientsRefused: problems('forbidden'),
  SekaliHookRefusals: {
    'sekali_hook_deliveries_total{outcome="duplicate"}': counter(constant(3)),
    'sekali_hook_deliveries_total{outcome="bad_signature"}': failures,
  },
  SekaliLogsDropped: {
    'sekali_logs_records_total{outcome="duplicate"}': counter(constant(500)),
    'sekali_logs_records_total{outcome="rejected"}': failures,
  },
  SekaliLogsTooSlow: { sekali_logs_slow_bodies_total: counter(spiky(0, 1)) },
  SekaliCertificateEnds: { sekali_certificate_expiry_timestamp_seconds: expiry },
  SekaliClientCaEnds: { sekali_client_ca_expiry_timestamp_seconds: expiry },
  SekaliSettingsFileFaulty: { sekali_settings_file_current: spiky(1, 0) },
  SekaliSettingsFileDiffers: { sekali_settings_file_differs: spiky(0, 1) },
  SekaliDiskNearlyFull: {
    sekali_disk_size_bytes: constant(100),
    sekali_disk_free_bytes: spiky(11, 9),
  },
  SekaliDiskLow: { sekali_disk_low: gauge(0, 1) },
  SekaliClocksDiffer: { sekali_clock_offset_seconds: spiky(0.2, -60) },
  SekaliBackupOld: {
    sekali_backup_saved_timestamp_seconds: arrival(
      (minute, isFaulty) => minute % 60 === 0 && !isFaulty,
    ),
  },
  SekaliRulesPaused: { sekali_retention_rules_paused: spiky(0, 2) },
  SekaliRuleWaits: { sekali_retention_rules_waiting: spiky(0, 1) },
  SekaliRulesNearlyFull: { sekali_retention_fill_ratio: spiky(0.5, 0.95) },
  SekaliMessagesDead: {
    'sekali_queue_group_messages{state="retrying"}': constant(4),
    'sekali_queue_group_messages{state="dead"}': gauge(0, 3),
  },
  SekaliMessagesForgotten: { sekali_queue_group_forgotten_total: failures },
  SekaliMessagesWait: { sekali_queue_group_oldest_waiting_seconds: spiky(20, 400) },
  SekaliMessagesStuck: { sekali_queue_group_oldest_unfinished_seconds: spiky(1_800, 4_000) },
  SekaliFsyncOff: { sekali_log_fsync_enabled: gauge(1, 0) },
}
