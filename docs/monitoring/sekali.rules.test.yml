# Makes every alert of sekali.rules.yml fire, and stay silent where it must:
#
#   promtool test rules sekali.rules.test.yml
#
# tests/interop/monitoring/alerts checks that each fires once in a long incident, and then ends.
# A series is told by its first values, 15 seconds apart: `0x4` is five times 0, `0+3x4` is 0 3 6 9 12.

rule_files: [sekali.rules.yml]
evaluation_interval: 15s

tests:
  # SekaliNoLeader: nobody who is up has known one for 15 seconds
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_leader_known{job="sekali", instance="n1"}', values: '1 1 0 0 0 0 0 1' }
      - { series: 'sekali_raft_leader_known{job="sekali", instance="n2"}', values: '1 1 0 0 0 0 0 1' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNoLeader", alertstate="firing"}
        eval_time: 30s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNoLeader", alertstate="firing"}
        eval_time: 45s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNoLeader", alertstate="firing", job="sekali", severity="critical"}', value: 1 }

  # SekaliNoLeader: an election, and one node that is cut off, are none
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_leader_known{job="sekali", instance="n1"}', values: '1 0 0 0 0 0' }
      - { series: 'sekali_raft_leader_known{job="sekali", instance="n2"}', values: '1 0 1 1 1 1' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNoLeader", alertstate="firing"}
        eval_time: 15s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNoLeader", alertstate="firing"}
        eval_time: 75s
        exp_samples: []

  # SekaliAllNodesDown: all three for 15 seconds; one that answers is enough
  - interval: 15s
    input_series:
      - { series: 'up{job="sekali", instance="n1"}', values: '1 0 0 0 0 0 0' }
      - { series: 'up{job="sekali", instance="n2"}', values: '1 0 0 0 0 0 0' }
      - { series: 'up{job="sekali", instance="n3"}', values: '1 1 1 0 0 0 1' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliAllNodesDown", alertstate="firing"}
        eval_time: 30s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliAllNodesDown", alertstate="firing"}
        eval_time: 45s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliAllNodesDown", alertstate="firing"}
        eval_time: 1m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliAllNodesDown", alertstate="firing", job="sekali", severity="critical"}', value: 1 }

  # SekaliAllNodesDown: the only node of one shard
  - interval: 15s
    input_series:
      - { series: 'up{job="sekali", instance="n1", shard="0"}', values: '1x4' }
      - { series: 'up{job="sekali", instance="n2", shard="1"}', values: '1 0 0 0 0' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliAllNodesDown", alertstate="firing"}
        eval_time: 30s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliAllNodesDown", alertstate="firing", job="sekali", severity="critical", shard="1"}', value: 1 }

  # SekaliNodesAbsent: no target for a minute; one that is down is not absent
  - interval: 15s
    input_series:
      - { series: 'up{job="sekali", instance="n1"}', values: '0x8 stale _x7 1' }
      - { series: 'up{job="other", instance="a"}', values: '1x20' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodesAbsent", alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodesAbsent", alertstate="firing"}
        eval_time: 3m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodesAbsent", alertstate="firing"}
        eval_time: 195s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodesAbsent", alertstate="firing", job="sekali", severity="critical"}', value: 1 }

  # SekaliNodesAbsent: a shard that has vanished; a node with a new address is none
  - interval: 15s
    input_series:
      - { series: 'up{job="sekali", instance="n1", shard="0"}', values: '1 1 stale' }
      - { series: 'up{job="sekali", instance="n4", shard="0"}', values: '_ _ 1x250' }
      - { series: 'up{job="sekali", instance="n2", shard="1"}', values: '1 1 stale' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodesAbsent", alertstate="firing"}
        eval_time: 75s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodesAbsent", alertstate="firing"}
        eval_time: 90s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodesAbsent", alertstate="firing", job="sekali", severity="critical", shard="1"}', value: 1 }
      - expr: ALERTS{alertname="SekaliNodesAbsent", alertstate="firing"}
        eval_time: 1h
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodesAbsent", alertstate="firing", job="sekali", severity="critical", shard="1"}', value: 1 }

  # SekaliNodeDown: for 30 seconds
  - interval: 15s
    input_series:
      - { series: 'up{job="sekali", instance="n1"}', values: '1x6' }
      - { series: 'up{job="sekali", instance="n2"}', values: '1 1 0 0 0 0 1' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodeDown", alertstate="firing"}
        eval_time: 45s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodeDown", alertstate="firing"}
        eval_time: 60s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodeDown", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }

  # SekaliNoVoterToSpare: one of three voters is away for five minutes, until a learner takes its place
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_role{job="sekali", instance="n1", role="leader"}', values: '1x30' }
      - { series: 'sekali_raft_voters{job="sekali", instance="n1"}', values: '3x30' }
      - { series: 'sekali_raft_may_fail{job="sekali", instance="n1"}', values: '1 0x24 1x4' }
      - { series: 'sekali_raft_role{job="sekali", instance="n2", role="leader"}', values: '0x30' }
      - { series: 'sekali_raft_voters{job="sekali", instance="n2"}', values: '3x30' }
      - { series: 'sekali_raft_may_fail{job="sekali", instance="n2"}', values: '1x30' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNoVoterToSpare", alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNoVoterToSpare", alertstate="firing"}
        eval_time: 315s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNoVoterToSpare", alertstate="firing", job="sekali", severity="warning"}', value: 1 }

  # SekaliNoVoterToSpare: not for a learner that is down, a follower that is cut off, or a single voter
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_role{job="sekali", instance="n1", role="leader"}', values: '1x30' }
      - { series: 'sekali_raft_voters{job="sekali", instance="n1"}', values: '3x30' }
      - { series: 'sekali_raft_may_fail{job="sekali", instance="n1"}', values: '1x30' }
      - { series: 'sekali_raft_role{job="sekali", instance="n2", role="leader"}', values: '0x30' }
      - { series: 'sekali_raft_voters{job="sekali", instance="n2"}', values: '3x30' }
      - { series: 'sekali_raft_may_fail{job="sekali", instance="n2"}', values: '0x30' }
      - { series: 'up{job="sekali", instance="n4"}', values: '0x30' }
      - { series: 'sekali_raft_role{job="sekali", instance="m1", role="leader", shard="1"}', values: '1x30' }
      - { series: 'sekali_raft_voters{job="sekali", instance="m1", shard="1"}', values: '1x30' }
      - { series: 'sekali_raft_may_fail{job="sekali", instance="m1", shard="1"}', values: '0x30' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNoVoterToSpare", alertstate="firing"}
        eval_time: 7m
        exp_samples: []

  # SekaliOneDiskAcknowledges: one voter has had a learner for 15 minutes; a single node is none
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_role{job="sekali", instance="n1", role="leader"}', values: '1x80' }
      - { series: 'sekali_raft_voters{job="sekali", instance="n1"}', values: '1x70 3x9' }
      - { series: 'sekali_members{job="sekali", instance="n1", membership="learner"}', values: '1x80' }
      - { series: 'sekali_raft_role{job="sekali", instance="m1", role="leader", shard="1"}', values: '1x80' }
      - { series: 'sekali_raft_voters{job="sekali", instance="m1", shard="1"}', values: '1x80' }
      - { series: 'sekali_members{job="sekali", instance="m1", membership="learner", shard="1"}', values: '0x80' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliOneDiskAcknowledges", alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliOneDiskAcknowledges", alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliOneDiskAcknowledges", alertstate="firing", job="sekali", severity="warning"}', value: 1 }

  # SekaliMembersUnsettled: a node waits for an hour; a short removal and a learner are none
  - interval: 15s
    input_series:
      - { series: 'sekali_members{job="sekali", instance="n1", membership="waiting"}', values: '1x250 0x9' }
      - { series: 'sekali_members{job="sekali", instance="n1", membership="leaving"}', values: '1x8 0x250' }
      - { series: 'sekali_members{job="sekali", instance="n1", membership="learner"}', values: '1x260' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliMembersUnsettled", alertstate="firing"}
        eval_time: 59m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliMembersUnsettled", alertstate="firing"}
        eval_time: 1h
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliMembersUnsettled", alertstate="firing", job="sekali", membership="waiting", severity="warning"}', value: 1 }

  # SekaliNodeMissing: a removed node is not missed, because the leader's series of it ends
  - interval: 15s
    input_series:
      - { series: 'up{job="sekali", instance="n1"}', values: '1x40' }
      - { series: 'up{job="sekali", instance="n2"}', values: '1x40' }
      - { series: 'up{job="sekali", instance="n3"}', values: '1 1 stale' }
      - { series: 'sekali_raft_peer_match_index{job="sekali", instance="n1", peer="n2"}', values: '7x40' }
      - { series: 'sekali_raft_peer_match_index{job="sekali", instance="n1", peer="n3"}', values: '7 7 stale' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodeMissing", alertstate="firing"}
        eval_time: 10m
        exp_samples: []

  # SekaliNodeMissing: one of three is no target for five minutes; one that is down is a target
  - interval: 15s
    input_series:
      - { series: 'up{job="sekali", instance="n1"}', values: '1x60' }
      - { series: 'up{job="sekali", instance="n2"}', values: '0x60' }
      - { series: 'up{job="sekali", instance="n3"}', values: '1x23 stale _x23 1x12' }
      - { series: 'sekali_raft_peer_match_index{job="sekali", instance="n1", peer="n2"}', values: '0x60' }
      - { series: 'sekali_raft_peer_match_index{job="sekali", instance="n1", peer="n3"}', values: '7x60' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodeMissing", alertstate="firing"}
        eval_time: 345s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodeMissing", alertstate="firing"}
        eval_time: 645s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodeMissing", alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodeMissing", alertstate="firing", job="sekali", severity="warning"}', value: 1 }

  # SekaliNodeRestarts: three starts in a quarter of an hour; two are an upgrade that was taken back
  - interval: 15s
    input_series:
      - { series: 'process_start_time_seconds{job="sekali", instance="n1"}', values: '100x8 200x8 300x8 400x100' }
      - { series: 'process_start_time_seconds{job="sekali", instance="n2"}', values: '100x8 200x8 300x108' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodeRestarts", alertstate="firing"}
        eval_time: 6m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodeRestarts", alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodeRestarts", alertstate="firing", instance="n1", job="sekali", severity="warning"}', value: 1 }
      - expr: ALERTS{alertname="SekaliNodeRestarts", alertstate="firing"}
        eval_time: 30m
        exp_samples: []

  # SekaliLeaderChanges: more than four in a quarter of an hour, as one node sees them
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_leader_changes_total{job="sekali", instance="n1"}', values: '1+0x10 2+0x10 3+0x10 4+0x10 5+0x10 6+0x10 7+0x100' }
      - { series: 'sekali_raft_leader_changes_total{job="sekali", instance="n2"}', values: '1x160' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliLeaderChanges", alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliLeaderChanges", alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliLeaderChanges", alertstate="firing", job="sekali", severity="warning"}', value: 1 }
      - expr: ALERTS{alertname="SekaliLeaderChanges", alertstate="firing"}
        eval_time: 40m
        exp_samples: []

  # SekaliNodeSuspect: for a minute
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_standing{job="sekali", instance="n1", standing="suspect"}', values: '0x20' }
      - { series: 'sekali_raft_standing{job="sekali", instance="n3", standing="suspect"}', values: '0 1x8 0' }
      - { series: 'sekali_raft_standing{job="sekali", instance="n1", standing="member"}', values: '1x20' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodeSuspect", alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodeSuspect", alertstate="firing"}
        eval_time: 75s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodeSuspect", alertstate="firing", instance="n3", job="sekali", severity="warning"}', value: 1 }

  # SekaliNodeNotReady: a store that has been filled for five minutes; without a leader is another alert
  - interval: 15s
    input_series:
      - { series: 'sekali_unready{job="sekali", instance="n1", reason="no_leader"}', values: '1x30' }
      - { series: 'sekali_unready{job="sekali", instance="n3", reason="rebuilding"}', values: '1x30' }
      - { series: 'sekali_unready{job="sekali", instance="n3", reason="behind"}', values: '0x30' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodeNotReady", alertstate="firing"}
        eval_time: 285s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodeNotReady", alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodeNotReady", alertstate="firing", instance="n3", job="sekali", reason="rebuilding", severity="warning"}', value: 1 }

  # SekaliVersionsDiffer: for an hour, not during an upgrade
  - interval: 15s
    input_series:
      - { series: 'sekali_info{job="sekali", instance="n1", version="1.0.0"}', values: '1x300' }
      - { series: 'sekali_info{job="sekali", instance="n2", version="1.1.0"}', values: '1x300' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliVersionsDiffer", alertstate="firing"}
        eval_time: 59m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliVersionsDiffer", alertstate="firing"}
        eval_time: 1h
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliVersionsDiffer", alertstate="firing", job="sekali", severity="warning"}', value: 1 }

  # SekaliVersionsDiffer: one version is one version
  - interval: 15s
    input_series:
      - { series: 'sekali_info{job="sekali", instance="n1", version="1.0.0", node_id="n1"}', values: '1x300' }
      - { series: 'sekali_info{job="sekali", instance="n2", version="1.0.0", node_id="n2"}', values: '1x300' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliVersionsDiffer", alertstate="firing"}
        eval_time: 1h
        exp_samples: []

  # SekaliDigestsDiffer: at once, whoever noticed
  - interval: 15s
    input_series:
      - { series: 'sekali_peer_digest_differs{job="sekali", instance="n1", peer="n2"}', values: '0 0 0' }
      - { series: 'sekali_peer_digest_differs{job="sekali", instance="n1", peer="n3"}', values: '0 1 1' }
      - { series: 'sekali_peer_digest_differs{job="sekali", instance="n2", peer="n3"}', values: '0 0 1' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliDigestsDiffer", alertstate="firing"}
        eval_time: 0s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliDigestsDiffer", alertstate="firing"}
        eval_time: 15s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliDigestsDiffer", alertstate="firing", job="sekali", peer="n3", severity="critical"}', value: 1 }

  # SekaliNodeLags: for two minutes, as the leader knows it; a new leader goes on with it
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_peer_lag_entries{job="sekali", instance="n1", peer="n2"}', values: '0x20' }
      - { series: 'sekali_raft_peer_lag_entries{job="sekali", instance="n1", peer="n3"}', values: '0 11000x4 stale' }
      - { series: 'sekali_raft_peer_lag_entries{job="sekali", instance="n2", peer="n3"}', values: '_x5 12000x10 9000x4' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliNodeLags", alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliNodeLags", alertstate="firing"}
        eval_time: 135s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliNodeLags", alertstate="firing", job="sekali", peer="n3", severity="warning"}', value: 1 }

  # SekaliApplyLags: for a minute
  - interval: 15s
    input_series:
      - { series: 'sekali_raft_commit_index{job="sekali", instance="n1"}', values: '0+2000x20' }
      - { series: 'sekali_raft_applied_index{job="sekali", instance="n1"}', values: '0+2000x20' }
      - { series: 'sekali_raft_commit_index{job="sekali", instance="n2"}', values: '0+2000x20' }
      - { series: 'sekali_raft_applied_index{job="sekali", instance="n2"}', values: '0+1500x20' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliApplyLags", alertstate="firing"}
        eval_time: 90s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliApplyLags", alertstate="firing"}
        eval_time: 105s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliApplyLags", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }

  # SekaliDiskSlow: one sync in a hundred takes longer than 0.1 s
  - interval: 15s
    input_series:
      - { series: 'sekali_log_fsync_duration_seconds_bucket{job="sekali", instance="n1", le="0.064"}', values: '0+100x60' }
      - { series: 'sekali_log_fsync_duration_seconds_bucket{job="sekali", instance="n1", le="0.128"}', values: '0+100x60' }
      - { series: 'sekali_log_fsync_duration_seconds_bucket{job="sekali", instance="n1", le="+Inf"}', values: '0+100x60' }
      - { series: 'sekali_log_fsync_duration_seconds_bucket{job="sekali", instance="n2", le="0.064"}', values: '0+50x60' }
      - { series: 'sekali_log_fsync_duration_seconds_bucket{job="sekali", instance="n2", le="0.128"}', values: '0+60x60' }
      - { series: 'sekali_log_fsync_duration_seconds_bucket{job="sekali", instance="n2", le="0.25"}', values: '0+100x60' }
      - { series: 'sekali_log_fsync_duration_seconds_bucket{job="sekali", instance="n2", le="+Inf"}', values: '0+100x60' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliDiskSlow", alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliDiskSlow", alertstate="firing"}
        eval_time: 150s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliDiskSlow", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }

  # SekaliEventLoopBlocked: again and again for two minutes; one long stop is shown for a minute only
  - interval: 15s
    input_series:
      - { series: 'sekali_event_loop_delay_max_seconds{job="sekali", instance="n1"}', values: '0.01 2x4 0.02x20' }
      - { series: 'sekali_event_loop_delay_max_seconds{job="sekali", instance="n2"}', values: '0.01 0.3x20' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliEventLoopBlocked", alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliEventLoopBlocked", alertstate="firing"}
        eval_time: 135s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliEventLoopBlocked", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }
      - expr: ALERTS{alertname="SekaliEventLoopBlocked", alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliEventLoopBlocked", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }

  # SekaliOverloaded: more than one 429 in ten seconds, for a minute
  - interval: 15s
    input_series:
      - { series: 'sekali_http_problems_total{job="sekali", instance="n1", code="overloaded"}', values: '0 1 1 1 1 1 1 1 1 1 1 1 1' }
      - { series: 'sekali_http_problems_total{job="sekali", instance="n2", code="overloaded"}', values: '0+30x8 240x20' }
      - { series: 'sekali_http_problems_total{job="sekali", instance="n3", code="no_leader"}', values: '0+30x20' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliOverloaded", alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliOverloaded", alertstate="firing"}
        eval_time: 90s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliOverloaded", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }

  # SekaliPublishesFail: for a minute, by code; refusing what is wrong is no failure
  - interval: 15s
    input_series:
      - { series: 'sekali_http_problems_total{job="sekali", instance="n1", code="outcome_unknown"}', values: '0+30x20' }
      - { series: 'sekali_http_problems_total{job="sekali", instance="n2", code="no_leader"}', values: '0 2x40' }
      - { series: 'sekali_http_problems_total{job="sekali", instance="n3", code="invalid_event"}', values: '0+30x20' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliPublishesFail", alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliPublishesFail", alertstate="firing"}
        eval_time: 90s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliPublishesFail", alertstate="firing", code="outcome_unknown", instance="n1", job="sekali", severity="critical"}', value: 1 }
      - expr: ALERTS{alertname="SekaliPublishesFail", alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliPublishesFail", alertstate="firing", code="outcome_unknown", instance="n1", job="sekali", severity="critical"}', value: 1 }

  # SekaliInternalErrors: a single one, for a quarter of an hour
  - interval: 15s
    input_series:
      - { series: 'sekali_http_problems_total{job="sekali", instance="n1", code="internal"}', values: '0 0 0 1x100' }
      - { series: 'sekali_http_problems_total{job="sekali", instance="n2", code="internal"}', values: '0x100' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliInternalErrors", alertstate="firing"}
        eval_time: 30s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliInternalErrors", alertstate="firing"}
        eval_time: 1m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliInternalErrors", alertstate="firing", code="internal", instance="n1", job="sekali", severity="warning"}', value: 1 }

  # SekaliClientsRefused: more than one in ten seconds, over all nodes, for five minutes
  - interval: 15s
    input_series:
      - { series: 'sekali_http_problems_total{job="sekali", instance="n1", code="forbidden"}', values: '0+1x60' }
      - { series: 'sekali_http_problems_total{job="sekali", instance="n2", code="forbidden"}', values: '0+1x60' }
      - { series: 'sekali_http_problems_total{job="sekali", instance="n1", code="unauthenticated"}', values: '0+1x60' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliClientsRefused", alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliClientsRefused", alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliClientsRefused", alertstate="firing", code="forbidden", job="sekali", severity="warning"}', value: 1 }

  # SekaliHookRefusals: a single one, for 15 minutes; also a conflict and an unknown name; not what was stored
  - interval: 15s
    input_series:
      - { series: 'sekali_hook_deliveries_total{job="sekali", instance="n1", hook="code", outcome="too_large"}', values: '0 0 0 0 1x80' }
      - { series: 'sekali_hook_deliveries_total{job="sekali", instance="n1", hook="code", outcome="accepted"}', values: '0+1x84' }
      - { series: 'sekali_hook_deliveries_total{job="sekali", instance="n1", hook="code", outcome="conflict"}', values: '0 0 0 0 1x80' }
      - { series: 'sekali_hook_deliveries_total{job="sekali", instance="n1", outcome="unknown_hook"}', values: '0 0 0 0 1x80' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliHookRefusals", alertstate="firing"}
        eval_time: 45s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliHookRefusals", alertstate="firing"}
        eval_time: 1m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliHookRefusals", alertstate="firing", hook="code", job="sekali", outcome="too_large", severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="SekaliHookRefusals", alertstate="firing", hook="code", job="sekali", outcome="conflict", severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="SekaliHookRefusals", alertstate="firing", job="sekali", outcome="unknown_hook", severity="warning"}', value: 1 }

  # SekaliLogsDropped: a single request or record, for 15 minutes; not what was stored
  - interval: 15s
    input_series:
      - { series: 'sekali_logs_refusals_total{job="sekali", instance="n1", reason="batch_too_large"}', values: '0 0 0 0 1x80' }
      - { series: 'sekali_logs_refusals_total{job="sekali", instance="n1", reason="forbidden"}', values: '0x84' }
      - { series: 'sekali_logs_records_total{job="sekali", instance="n1", outcome="rejected"}', values: '0 0 0 0 1x80' }
      - { series: 'sekali_logs_records_total{job="sekali", instance="n1", outcome="conflict"}', values: '0 0 0 0 1x80' }
      - { series: 'sekali_logs_records_total{job="sekali", instance="n1", outcome="duplicate"}', values: '0+1x84' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliLogsDropped", alertstate="firing"}
        eval_time: 45s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliLogsDropped", alertstate="firing"}
        eval_time: 1m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliLogsDropped", alertstate="firing", job="sekali", reason="batch_too_large", severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="SekaliLogsDropped", alertstate="firing", job="sekali", outcome="rejected", severity="warning"}', value: 1 }
          - { labels: 'ALERTS{alertname="SekaliLogsDropped", alertstate="firing", job="sekali", outcome="conflict", severity="warning"}', value: 1 }

  # SekaliLogsTooSlow: tries that fail again and again, at any node; not a single one
  - interval: 15s
    input_series:
      - { series: 'sekali_logs_slow_bodies_total{job="sekali", instance="n1"}', values: '0x3 1x7 2x80' }
      - { series: 'sekali_logs_slow_bodies_total{job="sekali", instance="n2"}', values: '0x11 1x80' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliLogsTooSlow", alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliLogsTooSlow", alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliLogsTooSlow", alertstate="firing", job="sekali", severity="warning"}', value: 1 }

  # SekaliCertificateEnds: less than 7 days are left (the time of these tests begins at 0)
  - interval: 15s
    input_series:
      - { series: 'sekali_certificate_expiry_timestamp_seconds{job="sekali", instance="n1"}', values: '604830x40' }
      - { series: 'sekali_certificate_expiry_timestamp_seconds{job="sekali", instance="n2"}', values: '704800x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliCertificateEnds", alertstate="firing"}
        eval_time: 30s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliCertificateEnds", alertstate="firing"}
        eval_time: 45s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliCertificateEnds", alertstate="firing", instance="n1", job="sekali", severity="warning"}', value: 1 }

  # SekaliClientCaEnds: less than 30 days are left (the time of these tests begins at 0)
  - interval: 15s
    input_series:
      - { series: 'sekali_client_ca_expiry_timestamp_seconds{job="sekali", instance="n1"}', values: '2592030x40' }
      - { series: 'sekali_client_ca_expiry_timestamp_seconds{job="sekali", instance="n2"}', values: '2692000x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliClientCaEnds", alertstate="firing"}
        eval_time: 30s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliClientCaEnds", alertstate="firing"}
        eval_time: 45s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliClientCaEnds", alertstate="firing", instance="n1", job="sekali", severity="warning"}', value: 1 }

  # SekaliSettingsFileFaulty: for a minute
  - interval: 15s
    input_series:
      - { series: 'sekali_settings_file_current{job="sekali", instance="n1", variable="CLIENTS_FILE"}', values: '1 0x40' }
      - { series: 'sekali_settings_file_current{job="sekali", instance="n2", variable="CLIENTS_FILE"}', values: '1 0 0 1x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliSettingsFileFaulty", alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliSettingsFileFaulty", alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliSettingsFileFaulty", alertstate="firing", instance="n1", job="sekali", severity="warning", variable="CLIENTS_FILE"}', value: 1 }

  # SekaliSettingsFileDiffers: for five minutes, which is longer than a rollout
  - interval: 15s
    input_series:
      - { series: 'sekali_settings_file_differs{job="sekali", instance="n1", variable="HOOKS_FILE"}', values: '0 1x40' }
      - { series: 'sekali_settings_file_differs{job="sekali", instance="n2", variable="CLIENTS_FILE"}', values: '0 1x12 0x30' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliSettingsFileDiffers", alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliSettingsFileDiffers", alertstate="firing"}
        eval_time: 7m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliSettingsFileDiffers", alertstate="firing", instance="n1", job="sekali", severity="warning", variable="HOOKS_FILE"}', value: 1 }

  # SekaliDiskNearlyFull: less than a tenth is left, for five minutes
  - interval: 15s
    input_series:
      - { series: 'sekali_disk_free_bytes{job="sekali", instance="n1"}', values: '100x40' }
      - { series: 'sekali_disk_size_bytes{job="sekali", instance="n1"}', values: '1000x40' }
      - { series: 'sekali_disk_free_bytes{job="sekali", instance="n2"}', values: '100 99x40' }
      - { series: 'sekali_disk_size_bytes{job="sekali", instance="n2"}', values: '1000x41' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliDiskNearlyFull", alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliDiskNearlyFull", alertstate="firing"}
        eval_time: 315s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliDiskNearlyFull", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }

  # SekaliDiskLow: for a minute
  - interval: 15s
    input_series:
      - { series: 'sekali_disk_low{job="sekali", instance="n1"}', values: '0x40' }
      - { series: 'sekali_disk_low{job="sekali", instance="n2"}', values: '0 1x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliDiskLow", alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliDiskLow", alertstate="firing"}
        eval_time: 75s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliDiskLow", alertstate="firing", instance="n2", job="sekali", severity="critical"}', value: 1 }

  # SekaliBackgroundOverdue: for five minutes
  - interval: 1m
    input_series:
      - { series: 'sekali_background_overdue{job="sekali", instance="n1", task="purge"}', values: '0x20' }
      - { series: 'sekali_background_overdue{job="sekali", instance="n1", task="scrub"}', values: '0 1x20' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliBackgroundOverdue", alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliBackgroundOverdue", alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliBackgroundOverdue", alertstate="firing", instance="n1", job="sekali", severity="warning", task="scrub"}', value: 1 }

  # SekaliBackgroundFails: not for a single error
  - interval: 1m
    input_series:
      - { series: 'sekali_background_errors_total{job="sekali", instance="n1", task="purge"}', values: '0+6x20' }
      - { series: 'sekali_background_errors_total{job="sekali", instance="n2", task="purge"}', values: '0 0 1x20' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliBackgroundFails", alertstate="firing"}
        eval_time: 0m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliBackgroundFails", alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliBackgroundFails", alertstate="firing", instance="n1", job="sekali", severity="warning", task="purge"}', value: 1 }

  # SekaliClocksDiffer: for ten minutes
  - interval: 1m
    input_series:
      - { series: 'sekali_retention_vote_alone{job="sekali", instance="n1"}', values: '0x40' }
      - { series: 'sekali_retention_vote_alone{job="sekali", instance="n2"}', values: '0 1x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliClocksDiffer", alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliClocksDiffer", alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliClocksDiffer", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }

  # SekaliClocksDiffer
  - interval: 1m
    input_series:
      - { series: 'sekali_clock_offset_seconds{job="sekali", instance="n1"}', values: '-1 -60x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliClocksDiffer", alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliClocksDiffer", alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliClocksDiffer", alertstate="firing", instance="n1", job="sekali", severity="warning"}', value: 1 }

  # SekaliRulesPaused
  - interval: 1m
    input_series:
      - { series: 'sekali_retention_rules_paused{job="sekali", instance="n1"}', values: '0 2x90' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliRulesPaused", alertstate="firing"}
        eval_time: 60m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliRulesPaused", alertstate="firing"}
        eval_time: 61m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliRulesPaused", alertstate="firing", job="sekali", severity="warning"}', value: 1 }

  # SekaliRuleWaits
  - interval: 1m
    input_series:
      - { series: 'sekali_retention_rules_waiting{job="sekali", instance="n1", rule="**", topic="mails", group="default"}', values: '_ 1x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliRuleWaits", alertstate="firing"}
        eval_time: 15m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliRuleWaits", alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliRuleWaits", alertstate="firing", job="sekali", rule="**", topic="mails", group="default", severity="warning"}', value: 1 }

  # SekaliRulesNearlyFull
  - interval: 1m
    input_series:
      - { series: 'sekali_retention_fill_ratio{job="sekali", instance="n1"}', values: '0.9 0.95x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliRulesNearlyFull", alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliRulesNearlyFull", alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliRulesNearlyFull", alertstate="firing", job="sekali", severity="warning"}', value: 1 }

  # SekaliMessagesDead: for a minute
  - interval: 15s
    input_series:
      - { series: 'sekali_queue_group_messages{job="sekali", instance="n1", topic="jobs", group="default", state="dead"}', values: '0 2x40' }
      - { series: 'sekali_queue_group_messages{job="sekali", instance="n1", topic="jobs", group="default", state="held"}', values: '5x41' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliMessagesDead", alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliMessagesDead", alertstate="firing"}
        eval_time: 75s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliMessagesDead", alertstate="firing", group="default", job="sekali", severity="warning", topic="jobs"}', value: 1 }

  # SekaliMessagesForgotten: for 15 minutes after the count has risen
  - interval: 1m
    input_series:
      - { series: 'sekali_queue_group_forgotten_total{job="sekali", instance="n1", topic="jobs", group="default"}', values: '4x5 6x30' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliMessagesForgotten", alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliMessagesForgotten", alertstate="firing"}
        eval_time: 7m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliMessagesForgotten", alertstate="firing", group="default", job="sekali", severity="warning", topic="jobs"}', value: 1 }

  # SekaliMessagesWait: longer than five minutes, for a minute
  - interval: 15s
    input_series:
      - { series: 'sekali_queue_group_oldest_waiting_seconds{job="sekali", instance="n1", topic="jobs", group="default"}', values: '300 301x40' }
      - { series: 'sekali_queue_group_oldest_waiting_seconds{job="sekali", instance="n1", topic="jobs", group="paused"}', values: '300 301x40' }
      - { series: 'sekali_queue_group_paused{job="sekali", instance="n1", topic="jobs", group="paused"}', values: '1x41' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliMessagesWait", alertstate="firing"}
        eval_time: 1m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliMessagesWait", alertstate="firing"}
        eval_time: 75s
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliMessagesWait", alertstate="firing", group="default", job="sekali", severity="warning", topic="jobs"}', value: 1 }

  # SekaliMessagesStuck: longer than an hour, for five minutes
  - interval: 1m
    input_series:
      - { series: 'sekali_queue_group_oldest_unfinished_seconds{job="sekali", instance="n1", topic="jobs", group="default"}', values: '0+60x70' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliMessagesStuck", alertstate="firing"}
        eval_time: 65m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliMessagesStuck", alertstate="firing"}
        eval_time: 66m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliMessagesStuck", alertstate="firing", group="default", job="sekali", severity="warning", topic="jobs"}', value: 1 }

  # SekaliBackupOld: three hours after the backup at 60m, although its node has restarted at 70m
  - interval: 1m
    input_series:
      - { series: 'sekali_backup_saved_timestamp_seconds{job="sekali", instance="n1"}', values: '0x59 3600x9 0x180' }
      - { series: 'sekali_backup_saved_timestamp_seconds{job="sekali", instance="n2"}', values: '0x250' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliBackupOld", alertstate="firing"}
        eval_time: 239m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliBackupOld", alertstate="firing"}
        eval_time: 241m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliBackupOld", alertstate="firing", job="sekali", severity="warning"}', value: 1 }

  # SekaliBackupOld: a cluster that begins at 150m and never has a backup; that of another shard does not count
  - interval: 1m
    input_series:
      - { series: 'sekali_backup_saved_timestamp_seconds{job="sekali", instance="n1", shard="0"}', values: '_x150 0x70' }
      - { series: 'sekali_backup_saved_timestamp_seconds{job="sekali", instance="n2", shard="1"}', values: '0+60x220' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliBackupOld", alertstate="firing"}
        eval_time: 209m
        exp_samples: []
      - expr: ALERTS{alertname="SekaliBackupOld", alertstate="firing"}
        eval_time: 210m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliBackupOld", alertstate="firing", job="sekali", severity="warning", shard="0"}', value: 1 }

  # SekaliFsyncOff: for five minutes
  - interval: 15s
    input_series:
      - { series: 'sekali_log_fsync_enabled{job="sekali", instance="n1"}', values: '1x40' }
      - { series: 'sekali_log_fsync_enabled{job="sekali", instance="n2"}', values: '0x40' }
    promql_expr_test:
      - expr: ALERTS{alertname="SekaliFsyncOff", alertstate="firing"}
        eval_time: 285s
        exp_samples: []
      - expr: ALERTS{alertname="SekaliFsyncOff", alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - { labels: 'ALERTS{alertname="SekaliFsyncOff", alertstate="firing", instance="n2", job="sekali", severity="warning"}', value: 1 }
