# Prometheus alerting rules. They expect a job named `dnd` that scrapes /metrics on every node,
# using a token with the `read` role:
#
#     rule_files: [alerts.yaml]
#     scrape_configs:
#       - job_name: dnd
#         scheme: https
#         tls_config: { ca_file: ca.pem }
#         authorization: { credentials_file: dnd_token }
#         static_configs: [{ targets: ["10.0.0.7:6000", "10.0.0.8:6000", "10.0.0.9:6000"] }]
#
# For nodes without TLS, omit `scheme` and `tls_config`. The token, which can read every key, then
# crosses the network in clear text.
#
# Every node serves the runbook. In each `runbook_url`, replace http://dnd:6080 with a URL at which
# your browser can reach the web port of a node, preferably through a load balancer.

groups:
  - name: dnd
    rules:
      - alert: DndNodeDead
        # Uses the surviving nodes' membership view, which also covers nodes no longer scraped.
        expr: max(dnd_members{job="dnd", state="dead"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} dnd node(s) declared dead"
          description: >-
            Run `dnd members` to identify the nodes, and restart them. Otherwise the cluster
            re-replicates their partitions after `--replace-after`, if that is safe.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndnodedead

      - alert: DndKeyMismatch
        expr: max(dnd_members{job="dnd", state="key mismatch"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "dnd nodes differ in their cluster key or encryption setting"
          description: "Run `dnd status` to identify the nodes, and give them the cluster's key file."
          runbook_url: http://dnd:6080/docs/monitoring.md#dndkeymismatch

      - alert: DndNodeNotScraped
        expr: up{job="dnd"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          description: "The node is down or unreachable, or it rejects the scrape token."
          runbook_url: http://dnd:6080/docs/monitoring.md#dndnodenotscraped

      - alert: DndNotReady
        # A join may take hours. A task has a remaining time only while it advances.
        expr: |
          dnd_ready{job="dnd"} == 0
            unless ignoring (kind) dnd_task_remaining_seconds{job="dnd", kind=~"copy|bootstrap"}
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: >-
            Run `dnd status` against the node for the cause, such as a full disk or a slow
            bootstrap.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndnotready

      - alert: DndRebalanceStalled
        expr: dnd_transfer_stalled{job="dnd"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Rebalancing has stalled on {{ $labels.instance }}"
          description: >-
            Run `dnd status` to see what blocks the transfers, and `dnd doctor` to check that all
            peers are reachable.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndrebalancestalled

      - alert: DndRequestsFail
        # Each API has its own ratio, so that a busy one cannot hide the failures of another.
        expr: |
          rate(dnd_client_operation_failures_total{job="dnd"}[5m])
            / rate(dnd_client_operations_total{job="dnd"}[5m]) > 0.01
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.api }} operations on {{ $labels.instance }} are failing"
          description: "More than 1% of operations fail through no mistake of the client. Check the node's log for the cause."
          runbook_url: http://dnd:6080/docs/monitoring.md#dndrequestsfail

      - alert: DndPartitionsUnavailable
        expr: max(dnd_partitions_unavailable{job="dnd"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} dnd partition(s) cannot be read"
          description: >-
            At least one node can reach no in-sync replica of these partitions. Restart the nodes
            that are down, or repair the network.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndpartitionsunavailable

      - alert: DndPartitionsUnderReplicated
        # The delay leaves time for automatic re-replication, which starts after 10 minutes.
        expr: max(dnd_partitions_under_replicated{job="dnd"}) > 0
        for: 30m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} dnd partition(s) are under-replicated"
          description: >-
            The cluster has not restored its replicas by itself. Run `dnd status` to see what blocks
            it.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndpartitionsunderreplicated

      - alert: DndNoFailureTolerance
        # A standalone node is excluded. The delay leaves time for a restart or a re-replication.
        expr: |
          min(dnd_failure_tolerance{job="dnd"}
            and on (instance) sum by (instance) (dnd_members{job="dnd"}) > 1) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The dnd cluster cannot lose another member"
          description: >-
            One more failure or restart may make quorum requests fail. Run `dnd status`, then
            restart the members that are down, or add a node.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndnofailuretolerance

      - alert: DndSharedHost
        # The delay leaves time for the other nodes of a new group to join.
        expr: dnd_shared_host{job="dnd"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The machine of {{ $labels.instance }} has most replicas of some keys"
          description: >-
            If that machine fails, quorum requests for those keys fail. `dnd status` names the
            machine and its members. Move one of them, or correct their zones.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndsharedhost

      - alert: DndPeersUnreachable
        expr: dnd_peers_unreachable{job="dnd"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} peer(s)"
          description: >-
            The peers are alive according to gossip, but RPCs to them fail. Check their TCP port
            with `dnd doctor`.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndpeersunreachable

      - alert: DndDegradedRequests
        # There is no delay, because a single degraded write can override what a majority has done.
        expr: increase(dnd_degraded_requests_total{job="dnd"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has answered {{ $labels.operation }}s without a majority"
          description: >-
            Degraded reads may be stale, and degraded writes may override those of the majority. Run
            `dnd status` against the node to find the members that it cannot reach.
          runbook_url: http://dnd:6080/docs/monitoring.md#dnddegradedrequests

      - alert: DndQuorumFailures
        expr: sum by (operation) (rate(dnd_quorum_failures_total{job="dnd"}[2m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Quorum {{ $labels.operation }}s are failing"
          description: >-
            Too few replicas of some keys respond. Run `dnd status` to find the missing members.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndquorumfailures

      - alert: DndAntiEntropyStalled
        # The timestamp is 0 until the first session, so the delay also covers the startup.
        expr: time() - dnd_anti_entropy_last_success_timestamp_seconds{job="dnd"} > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Anti-entropy has stalled on {{ $labels.instance }}"
          description: >-
            No session has succeeded recently, so the node does not repair missed writes. Check its
            log for the cause.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndantientropystalled

      - alert: DndOverloaded
        expr: rate(dnd_backlog_seconds_total{job="dnd"}[2m]) > 0.5
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot keep up with its clients"
          description: >-
            Requests have been piling up for {{ $value | humanizePercentage }} of the time. Find
            their source with `dnd top`, and then send less, or add CPU or nodes.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndoverloaded

      - alert: DndSlowDisk
        expr: dnd_slow_disk{job="dnd"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is too slow"
          description: >-
            Most commits take over 500 ms, so this member cannot stand in for another. Stop no
            other member, and check the latency of the disk.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndslowdisk

      - alert: DndSlowCommits
        expr: |
          histogram_quantile(0.99,
            sum by (instance, le) (rate(dnd_store_commit_duration_seconds_bucket{job="dnd"}[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Commits are slow on {{ $labels.instance }}"
          description: >-
            The 99th percentile is {{ $value | humanizeDuration }}. Check the latency of the disk.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndslowcommits

      - alert: DndDiskSpaceLow
        # Less than 1 GiB is left, or the store has taken 80% of the space that it can use.
        expr: |
          dnd_store_disk_available_bytes{job="dnd"} < 2 ^ 30
            or dnd_store_disk_available_bytes{job="dnd"} < dnd_store_disk_used_bytes{job="dnd"} / 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left"
          description: >-
            A node with a full disk stops accepting values. Free some space, or add a disk or a
            node.
          runbook_url: http://dnd:6080/docs/monitoring.md#dnddiskspacelow

      - alert: DndTransactionStuck
        # A large or distant transaction may keep its locks for up to a minute.
        expr: dnd_transaction_oldest_lock_age_seconds{job="dnd"} > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot release a transaction's lock"
          description: >-
            Updates of that key wait or fail until the transaction's keys have a majority. Run
            `dnd status`, and restore the members that are down, cut off or full.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndtransactionstuck

      - alert: DndPurgeHorizonHeld
        # The second condition covers a horizon that is old although no node can name a holder.
        expr: |
          max by (member) (dnd_purge_horizon_held{job="dnd"}) == 1
            or on () min(dnd_purge_horizon_age_seconds{job="dnd"}) > 7 * 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.member "A member" }} keeps the cluster from purging tombstones'
          description: >-
            If it is down, restart it, or run `dnd forget {{ or $labels.member "NAME" }}` if it is
            lost for good. Otherwise, `dnd status` shows the cause.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndpurgehorizonheld

      - alert: DndDataLoss
        expr: dnd_data_loss{job="dnd"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports partitions that lost every in-sync replica"
          description: >-
            Keys may be missing or outdated. Check them, or import a backup.
          runbook_url: http://dnd:6080/docs/monitoring.md#dnddataloss

      - alert: DndDataCorruption
        # Damage found at startup is counted before the first scrape, so it may show no increase.
        expr: |
          increase(dnd_store_corruptions_total{job="dnd"}[1h]) > 0
            or (dnd_store_corruptions_total{job="dnd"} > 0
              and time() - process_start_time_seconds{job="dnd"} < 3600)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found corrupted data"
          description: >-
            The node restores the data from other replicas, but its disk may be failing.
          runbook_url: http://dnd:6080/docs/monitoring.md#dnddatacorruption

      - alert: DndClockSkew
        expr: dnd_clock_skew_seconds{job="dnd"} > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from that of a peer"
          description: >-
            The skew is {{ $value | humanizeDuration }}. Run `dnd members` to find the wrong clock,
            and synchronize it with NTP.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndclockskew

      - alert: DndBackgroundTaskFailing
        # The delay is longer than the range, so that a single failure does not fire the alert.
        expr: increase(dnd_background_failures_total{job="dnd"}[10m]) > 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "The task {{ $labels.task }} keeps failing on {{ $labels.instance }}"
          description: >-
            The node's log has a warning with the cause.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndbackgroundtaskfailing

      - alert: DndCertificateExpiring
        expr: dnd_tls_certificate_expiry_timestamp_seconds{job="dnd"} - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within 14 days, or has expired"
          description: >-
            Renew the certificate, and send SIGHUP to the node. `dnd status` shows the expiry time.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndcertificateexpiring

      - alert: DndReloadFailed
        expr: dnd_last_reload_failed{job="dnd"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} could not reload its keys, tokens or certificates"
          description: >-
            The node still uses the previous contents of a file, and would not start with the
            current ones. Its log names the file.
          runbook_url: http://dnd:6080/docs/monitoring.md#dndreloadfailed
