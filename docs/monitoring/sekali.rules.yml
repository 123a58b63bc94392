# Alerts for a sekali cluster, for Prometheus 2.42 and later. The nodes must have the job name `sekali`, as in
# prometheus.yml. sekali.rules.test.yml tests each alert: promtool test rules sekali.rules.test.yml
#
# critical: nothing can be published, or two nodes store different events. warning: one more failure could cause this.
# Each alert ends ten minutes after its cause, so that a lull does not split an incident.

groups:
  - name: sekali-cluster
    rules:
      - alert: SekaliNoLeader
        expr: max by (job, shard) (sekali_raft_leader_known) == 0
        for: 15s
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: 'No node of {{ $labels.job }} knows a leader. Nothing can be published.'
          description: >-
            An election takes about a second. If it takes longer, no majority of the voters is connected.
          runbook: >-
            Start the nodes that are down (SekaliNodeDown). Most voters are enough. If all
            nodes are up, open /cluster on each of them to see which nodes it can reach, and check
            the network between the peer ports. Clients keep their events and retry. No stored event
            is lost.

      # A node that is down has no series but `up`, so the rules on its own metrics stay silent.
      - alert: SekaliAllNodesDown
        expr: max by (job, shard) (up{job="sekali"}) == 0
        for: 15s
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: >-
            No node of {{ $labels.job }}{{ with $labels.shard }}, shard {{ . }},{{ end }} answers.
          description: >-
            Nothing can be published or read, unless only Prometheus cannot reach the nodes.
          runbook: >-
            The page Targets of Prometheus shows the error of each node. If the nodes run, correct
            the network, the token or the certificate. Otherwise start them (SekaliNodeDown). No
            stored event is lost.

      # Service discovery drops a node that is gone, and its `up` with it. The second part finds a
      # shard that has vanished while others remain.
      - alert: SekaliNodesAbsent
        expr: >-
          absent(up{job="sekali"})
          or
          (group by (job, shard) (last_over_time(up{job="sekali", shard!=""}[1d]))
          unless group by (job, shard) (up{job="sekali"}))
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: >-
            Prometheus knows no node of {{ $labels.job }}{{ with $labels.shard }}, shard {{ . }}{{ end }}.
          description: 'The nodes are gone, or nobody watches them. No other alert can fire for them.'
          runbook: >-
            Check that the nodes exist, and that Prometheus finds them under the job name sekali. If
            you have removed a shard on purpose, silence this alert; it ends after a day.

      - alert: SekaliNodeDown
        expr: up{job="sekali"} == 0
        for: 30s
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} does not answer.'
          description: >-
            The cluster works while most of its voters are up. A learner is never needed for that.
          runbook: >-
            Look at the exit code and at the last line of the log. docs/operations/troubleshooting.md explains the
            exit codes. With an exit code from 2 to 8, you must correct something first. With 9, install
            the release that ran before. Otherwise start the node again. It copies what it missed.
            If you have removed the node from the cluster, remove it from the targets, too.

      # Only the leader hears every voter. A cluster with one voter never has one to spare.
      - alert: SekaliNoVoterToSpare
        expr: >-
          max by (job, shard) (sekali_raft_may_fail
          and sekali_raft_voters > 1
          and ignoring (role) sekali_raft_role{role="leader"} == 1) == 0
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'If one more voter of {{ $labels.job }} fails, nothing can be published.'
          description: 'The voters that the leader replicates to, and that keep up, are a bare majority.'
          runbook: >-
            `sekali members` shows which voters are not healthy, and why. Start those that are away.
            If a machine is lost, add a new node, and remove the lost one. Two voters need a third.

      - alert: SekaliOneDiskAcknowledges
        expr: >-
          max by (job, shard) (sekali_raft_voters == 1
          and ignoring (role) sekali_raft_role{role="leader"} == 1
          and ignoring (membership) sekali_members{membership="learner"} > 0)
        for: 15m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} has a learner, but acknowledges each event on one disk.'
          description: 'A learner is no part of the quorum, so it may lack the newest events.'
          runbook: >-
            Add a third node: when both learners have caught up, they become voters.
            `sekali members` shows a learner that is not healthy.

      - alert: SekaliMembersUnsettled
        expr: max by (job, shard, membership) (sekali_members{membership=~"waiting|leaving"}) > 0
        for: 1h
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A node of {{ $labels.job }} has been {{ $labels.membership }} for an hour.'
          description: 'waiting: it is connected, but stores nothing. leaving: it cannot be spared yet.'
          runbook: >-
            `sekali members` names the node. Add a waiting node, or stop it. A leaving node goes when
            its successor is promoted: repair that learner, add another, or remove it.

      # The leader has a series for each other member, whether Prometheus knows that member or not.
      - alert: SekaliNodeMissing
        expr: >-
          count by (job, shard) (up{job="sekali"})
          <= max by (job, shard) (count by (job, shard, instance) (sekali_raft_peer_match_index))
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Prometheus knows only {{ $value }} of the nodes of {{ $labels.job }}.'
          description: 'A member of the cluster is no target, so SekaliNodeDown cannot fire for it.'
          runbook: >-
            Compare /cluster with the page Targets of Prometheus. Start the missing node, or add it
            to the targets.

      - alert: SekaliNodeRestarts
        expr: changes(process_start_time_seconds{job="sekali"}[15m]) > 2
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} was started {{ $value }} times in 15 minutes.'
          description: 'The node stops by itself, and its supervisor starts it again.'
          runbook: >-
            Read the last lines of its log. If a signal ended the node, its disk probably reported
            an error. Exit code 70 is a bug: please report it. You can stop this node while you
            look if sekali_raft_may_fail is above 0.

      - alert: SekaliLeaderChanges
        expr: max by (job, shard) (increase(sekali_raft_leader_changes_total[15m])) > 4
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} had {{ $value | humanize }} new leaders in 15 minutes.'
          description: 'Each change delays publishing for a fraction of a second.'
          runbook: >-
            There are four common reasons: a slow disk (SekaliDiskSlow), too little CPU time
            (SekaliEventLoopBlocked), a node that crashes (SekaliNodeRestarts), or a bad network. If
            the network is slow and you cannot change it, increase ELECTION_TIMEOUT_MS on all nodes.

      - alert: SekaliNodeSuspect
        expr: max by (job, shard, instance) (sekali_raft_standing{standing="suspect"}) == 1
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} has lost data and may not vote.'
          description: >-
            The node copies the data from the others. It may vote again when a majority of the voters has
            agreed without it.
          runbook: >-
            Start the other voters if one of them is down. Until this node may vote again, it
            counts as a failed one. If nobody replaced or deleted the data folder,
            check the disk.

      - alert: SekaliNodeNotReady
        expr: max by (job, shard, instance, reason) (sekali_unready{reason=~"rebuilding|behind"}) == 1
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} is not ready: {{ $labels.reason }}.'
          description: 'The node copies data from others, or its disk cannot keep up with theirs.'
          runbook: >-
            Look at sekali_raft_applied_index and sekali_snapshot_received_bytes_total. If one of
            them grows, wait. If not, check the CPU and the disk of the node, and then its log.

      - alert: SekaliBackgroundOverdue
        expr: sekali_background_overdue == 1
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.task }} of node {{ $labels.instance }} is overdue.'
          description: 'A late scrub leaves damage unnoticed. A stalled purge or sweep leaves forgotten content on the disk.'
          runbook: >-
            Look at sekali_background_errors_total and at the log of the node. Without errors, the
            node is too busy for its scrub (raise SCRUB_DAYS), or its disk is too slow for the purge.

      - alert: SekaliBackgroundFails
        expr: increase(sekali_background_errors_total[5m]) > 2
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.task }} of node {{ $labels.instance }} fails again and again.'
          description: 'The node repeats the step, but gets no further.'
          runbook: >-
            The log of the node has the error, after "a background job has failed". If it does not
            name the disk, report it as a bug.

      - alert: SekaliVersionsDiffer
        expr: count by (job, shard) (count by (job, shard, version) (sekali_info)) > 1
        for: 1h
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The nodes of {{ $labels.job }} run {{ $value }} different versions.'
          description: 'This is normal during an upgrade, but not for an hour.'
          runbook: 'Finish the upgrade, or go back to the old version.'

  - name: sekali-replicas
    rules:
      - alert: SekaliDigestsDiffer
        expr: max by (job, shard, peer) (sekali_peer_digest_differs) == 1
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: >-
            Node {{ $labels.peer }} of {{ $labels.job }} stores other events than another node.
          description: >-
            Two nodes have different digests at the same log entry. This must never happen.
          runbook: >-
            The nodes check their stores, and the damaged one rebuilds itself. If the alert
            stays, run `npm run compare`. It shows which node has another digest than the others.
            Keep its data folder, which may have the last copy of acknowledged events, and follow
            "When the history has forked" in docs/operations/repair.md.

      - alert: SekaliNodeLags
        expr: max by (job, shard, peer) (sekali_raft_peer_lag_entries) > 10000
        for: 2m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.peer }} of {{ $labels.job }} is {{ $value | humanize }} entries behind.
          description: >-
            The node does not have the newest events yet. If it is a voter, publishes wait for it
            when another one fails.
          runbook: >-
            If the node is down, start it. If its lag becomes smaller, wait. If the lag grows, the
            disk (SekaliDiskSlow), the CPU or the network of the node is too slow for what is
            published.

      - alert: SekaliApplyLags
        expr: sekali_raft_commit_index - sekali_raft_applied_index > 1000
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.instance }} has {{ $value | humanize }} committed entries to apply.
          description: 'Readers of this node get old data, and publishes to this node wait.'
          runbook: >-
            After a start, this ends by itself. Otherwise look at the dashboard and compare how long
            the nodes need to apply entries. If this node needs longer, its disk is slow, or it has
            too little CPU time.

  - name: sekali-node
    rules:
      - alert: SekaliDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, shard, instance, le) (rate(sekali_log_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 2m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The disk of {{ $labels.instance }} needs {{ $value | humanizeDuration }} to flush a
            write.
          description: >-
            One write in a hundred takes this long, or longer. A leader that is much slower than the
            other nodes gives up its role.
          runbook: >-
            Find out which other programs write to this disk, for example with iotop. Give DATA_DIR
            a disk of its own. A good SSD needs less than 1 ms.

      - alert: SekaliEventLoopBlocked
        expr: sekali_event_loop_delay_max_seconds > 0.25
        for: 2m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.instance }} stood still for {{ $value | humanizeDuration }}, several
            times.
          description: 'If a leader stands still for 500 ms, the other nodes elect a new one.'
          runbook: >-
            Check whether the machine has enough CPU time and memory, and whether its host pauses
            it. Very large requests can also be the reason. Then lower BODY_BYTES_MAX and
            BATCH_EVENTS_MAX.

      - alert: SekaliOverloaded
        expr: sum by (job, shard, instance) (rate(sekali_http_problems_total{code="overloaded"}[2m])) > 0.1
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.instance }} refuses {{ $value | humanize }} publishes per second with
            429.
          description: >-
            More publishes wait than the node allows. The refused events are not stored, and clients
            retry.
          runbook: >-
            Put more events into each request, and send to all nodes. Check whether the disk or the
            CPU is the limit. You can allow more waiting publishes with PENDING_REQUESTS_MAX and
            PENDING_BYTES_MAX. They need more memory and wait longer.

      - alert: SekaliPublishesFail
        expr: >-
          sum by (job, shard, instance, code)
          (rate(sekali_http_problems_total{code=~"no_leader|outcome_unknown"}[5m])) > 0.1
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: >-
            Node {{ $labels.instance }} answers {{ $value | humanize }} requests per second with {{
            $labels.code }}.
          description: >-
            After no_leader, the event is not stored. After outcome_unknown, it may be stored.
          runbook: >-
            Clients can safely send the events again with the same ids. To find the reason, look at
            SekaliNoLeader, SekaliNodeLags and SekaliDiskSlow. Perhaps this node cannot reach the
            others.

      - alert: SekaliInternalErrors
        expr: increase(sekali_http_problems_total{code="internal"}[15m]) > 0
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            Node {{ $labels.instance }} could not answer {{ $value | humanize }} requests because of
            a bug.
          description: 'The program met a case that it does not handle.'
          runbook: 'Search the log of the node for the error, and please report it.'

      - alert: SekaliClientsRefused
        expr: sum by (job, shard, code) (rate(sekali_http_problems_total{code=~"unauthenticated|forbidden"}[5m])) > 0.1
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value | humanize }} requests a second are refused as {{ $labels.code }}.'
          description: 'unauthenticated: no valid token or client certificate. forbidden: the client lacks a right.'
          runbook: >-
            sekali_client_refusals_total names the client that lacks a right; give it the right in CLIENTS_FILE, or stop
            it. Without a valid token: a token has expired or was removed too early ("until" in CLIENTS_FILE), or somebody
            tries to get in. Nothing of a refused request was stored.

      # One refusal suffices, because GitHub does not retry. Unknown names are left out: scanners try them.
      - alert: SekaliHookRefusals
        expr: >-
          sum by (job, shard, hook, outcome)
          (increase(sekali_hook_deliveries_total{outcome!~"accepted|duplicate|handshake"}[15m])) > 0
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Deliveries to the hook {{ or $labels.hook "that is not known" }} had the outcome {{ $labels.outcome }}.'
          description: >-
            A refused delivery is lost unless its sender retries. GitHub never does, and can redeliver for three days.
            Shopify gives up after four hours, and may then delete the subscription. Svix gives up after about a day.
          runbook: >-
            The node's log has each cause. bad_signature: compare the secret in HOOKS_FILE on every node with that of
            the sender. stale: check the clocks. unknown_hook, failed: check the sender's URL, and HOOKS_FILE on every
            node. too_large: raise EVENT_BYTES_MAX. other_shard: point the sender at the right shard. unavailable: see
            the other alerts. Then have the sender redeliver, and check that Shopify still has the subscription.
            conflict: a body was dropped, because another one has its id; compare the logged event with what the sender
            shows. no_id: the delivery is stored under the hash of its body; check the kind of the hook, or its id_field.

      - alert: SekaliLogsDropped
        expr: >-
          sum by (job, shard, reason) (increase(sekali_logs_refusals_total[15m])) > 0
          or sum by (job, shard, outcome) (increase(sekali_logs_records_total{outcome=~"rejected|conflict"}[15m])) > 0
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Log records were dropped as {{ or $labels.reason $labels.outcome }}.'
          description: 'They are lost: an exporter does not send them again.'
          runbook: >-
            The node's log has each cause. body_too_large, batch_too_large: limit the exporter's batches in bytes, or
            raise LOGS_BODY_BYTES_MAX. rejected: raise EVENT_BYTES_MAX. conflict: make log.record.uid unique. wrong_host:
            add the name to ALLOWED_HOSTS. Otherwise, check the exporter's URL, token, protocol and compression.

      - alert: SekaliLogsTooSlow
        expr: sum by (job, shard) (increase(sekali_logs_slow_bodies_total[15m])) >= 3
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Requests with logs do not arrive in time.'
          description: 'Their sender retries, but on a slow link each try fails alike, until it drops the batch.'
          runbook: >-
            The node logs each as request_timeout. Have the sender compress, and send smaller batches and fewer at once.
            If the connection ended before the body did, raise the timeout of the sender or its proxy.

      - alert: SekaliCertificateEnds
        expr: sekali_certificate_expiry_timestamp_seconds - time() < 7 * 24 * 3600
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The certificate chain of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.'
          description: 'After that, clients refuse to talk to this node.'
          runbook: >-
            Run `sekali init DIR --renew`, or replace the files of TLS_CERT_FILE and TLS_KEY_FILE. The node reads them again by itself.
            If the node's own certificate lasts longer, a CA in TLS_CERT_FILE is the one that ends.

      - alert: SekaliClientCaEnds
        expr: sekali_client_ca_expiry_timestamp_seconds - time() < 30 * 24 * 3600
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A CA of the clients of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.'
          description: 'After that, the node refuses all client certificates of this CA.'
          runbook: Add its successor to TLS_CLIENT_CA_FILE, renew the certificates of the clients, and then remove the old CA.

      - alert: SekaliSettingsFileFaulty
        expr: sekali_settings_file_current == 0
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} cannot use the file that {{ $labels.variable }} names.'
          description: 'The settings from before stay in force. A restart would fail.'
          runbook: The node's log has a line for each fault. Correct the file; it is read again by itself.

      - alert: SekaliSettingsFileDiffers
        expr: sekali_settings_file_differs == 1
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.variable }} of {{ $labels.instance }} is not that of most voters.'
          description: 'A new token or hook may fail there, and the old secret of a hook may still work.'
          runbook: Copy the same file to all nodes. `sekali compare` shows when they agree.

      - alert: SekaliDiskNearlyFull
        expr: sekali_disk_free_bytes / sekali_disk_size_bytes < 0.1
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} left.'
          description: 'When too few nodes have room, the cluster refuses new events.'
          runbook: >-
            Set a rule that forgets old events (`sekali retention`), or give the nodes larger disks,
            one node after the other.

      - alert: SekaliDiskLow
        expr: sekali_disk_low == 1
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: 'The disk of {{ $labels.instance }} has too little room for new events.'
          description: >-
            The other nodes go on without this node. When a majority of the voters is in this state,
            all publishes are refused with 429 disk_full. Reading still works.
          runbook: >-
            Delete other files from the disk, or give the node a larger one. The node continues by
            itself when twice DISK_RESERVE_BYTES is free.

      - alert: SekaliClocksDiffer
        expr: sekali_retention_vote_alone == 1 or abs(sekali_clock_offset_seconds) > 30
        for: 10m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The clock of {{ $labels.instance }} or of the other nodes is wrong.'
          description: >-
            Its time of day differs from theirs. Events stay until more than half of the voters find
            them too old, so the disks may fill up.
          runbook: >-
            Compare the time of day on all machines, and let NTP set it. Nothing else is needed.

      # For hourly backups. A node forgets the time when it restarts, so the rule looks back.
      - alert: SekaliBackupOld
        expr: >-
          time() - max by (job, shard) (max_over_time(sekali_backup_saved_timestamp_seconds[2h]))
          > 2 * 3600
        for: 1h
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.job }}{{ with $labels.shard }}, shard {{ . }},{{ end }} has no backup from the last three hours.
          description: 'If all disks were lost now, so would be everything since the newest backup.'
          runbook: >-
            Run `sekali backup` by hand, and read its message. Then check the job that should run it
            every hour (docs/operations/backup.md).

      - alert: SekaliRulesPaused
        expr: max by (job, shard) (sekali_retention_rules_paused) > 0
        for: 1h
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} rules of retention are paused.'
          description: 'A restore with RESTORE_FORGOTTEN has paused them, so the disks may fill up.'
          runbook: >-
            `sekali retention` lists the rules. Remove a wrong one, and let each right one go on with
            `sekali retention TOPIC --resume --yes`.

      - alert: SekaliRuleWaits
        expr: max by (job, shard, rule, topic, group) (sekali_retention_rules_waiting) > 0
        for: 15m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The retention rule for {{ $labels.rule }} waits for the group {{ $labels.group }} of {{ $labels.topic }}.'
          description: 'The group has old jobs that are unfinished or dead, so its topics grow beyond the limits of the rule.'
          jobs: 'http://127.0.0.1:8001/jobs?topic={{ $labels.topic | urlquery }}&group={{ $labels.group | urlquery }}'
          runbook: >-
            `sekali retention` shows how much is kept for it. Start or resume its workers, or retry or
            discard its oldest jobs. If nobody needs the group, remove it with `sekali queue remove`.

      - alert: SekaliRulesNearlyFull
        expr: max by (job, shard) (sekali_retention_fill_ratio) > 0.9
        for: 10m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The room for rules of retention is nearly full.'
          description: 'When it is full, no new rule can be set.'
          runbook: >-
            Removed rules with exceptions or expired ids take the room:
            change a wider rule so that it forgets their events and ids, too.

      # In the links to the page of jobs, write the address at which people reach sekali.
      - alert: SekaliMessagesDead
        expr: max by (job, shard, topic, group) (sekali_queue_group_messages{state="dead"}) > 0
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value | humanize }} messages of the group {{ $labels.group }} of {{ $labels.topic }} are dead.'
          description: 'They failed too often. Nobody works on them any more.'
          jobs: 'http://127.0.0.1:8001/jobs?topic={{ $labels.topic | urlquery }}&group={{ $labels.group | urlquery }}&state=dead'
          runbook: >-
            The page /jobs and `sekali queue show` group them by their reasons. Correct the worker, and
            then retry them there.

      - alert: SekaliMessagesForgotten
        expr: max by (job, shard, topic, group) (increase(sekali_queue_group_forgotten_total[15m])) > 0
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Messages of the group {{ $labels.group }} of {{ $labels.topic }} were forgotten before they were done.'
          description: 'An erasure or a retention rule has removed their events. No worker will get them.'
          jobs: 'http://127.0.0.1:8001/jobs?topic={{ $labels.topic | urlquery }}&group={{ $labels.group | urlquery }}'
          runbook: >-
            If nobody has erased them, an age limit has taken dead letters, or a rule has
            --also-unfinished. See to the jobs sooner, or let the rule keep the events for longer.

      - alert: SekaliMessagesWait
        expr: >-
          max by (job, shard, topic, group) (sekali_queue_group_oldest_waiting_seconds) > 300
          unless max by (job, shard, topic, group) (sekali_queue_group_paused) == 1
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A message of the group {{ $labels.group }} of {{ $labels.topic }} has waited for {{ $value | humanizeDuration }}.'
          description: 'The group has no workers, too few, or a rate that is too low.'
          jobs: 'http://127.0.0.1:8001/jobs?topic={{ $labels.topic | urlquery }}&group={{ $labels.group | urlquery }}&state=waiting'
          runbook: >-
            Start more workers, or remove a group that nobody needs.

      - alert: SekaliMessagesStuck
        expr: max by (job, shard, topic, group) (sekali_queue_group_oldest_unfinished_seconds) > 3600
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A message of the group {{ $labels.group }} of {{ $labels.topic }} is still not done after {{ $value | humanizeDuration }}.'
          description: 'Its handler hangs or keeps failing, no worker takes it, or the group is still paused.'
          jobs: 'http://127.0.0.1:8001/jobs?topic={{ $labels.topic | urlquery }}&group={{ $labels.group | urlquery }}'
          runbook: >-
            Look at the held and retrying messages on the page /jobs. Give a handler that hangs a time
            limit. Raise this threshold for a group whose jobs may take longer.

      - alert: SekaliFsyncOff
        expr: sekali_log_fsync_enabled == 0
        for: 5m
        keep_firing_for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Node {{ $labels.instance }} runs with FSYNC=off.'
          description: 'A power failure can lose events.'
          runbook: >-
            Start the node again without FSYNC=off, unless you can afford to lose these events.