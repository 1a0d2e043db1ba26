# Unit tests of the alerting rules: promtool test rules alerts_test.yaml
#
# Each series has one sample per minute. `1x45` repeats the value 1, and `0+5x45` counts up by 5.

rule_files: [alerts.yaml]

tests:
  - name: A healthy node that has had brief failures
    interval: 1m
    input_series:
      - series: up{job="dnd", instance="a"}
        values: 1x45
      - series: dnd_purge_horizon_age_seconds{job="dnd", instance="a"}
        values: 7200+60x45
      - series: dnd_ready{job="dnd", instance="a"}
        values: 1x45
      - series: dnd_partitions_unavailable{job="dnd", instance="a"}
        values: 0x45
      - series: dnd_partitions_under_replicated{job="dnd", instance="a"}
        values: 0x30 600x14
      - series: dnd_members{job="dnd", instance="a", state="alive"}
        values: 3x45
      - series: dnd_failure_tolerance{job="dnd", instance="a"}
        values: 1x35 0x9
      - series: dnd_peers_unreachable{job="dnd", instance="a"}
        values: 0x43 1 1
      - series: dnd_quorum_failures_total{job="dnd", instance="a", operation="write"}
        values: 0x42 9 9 9
      - series: dnd_client_operations_total{job="dnd", instance="a", api="http"}
        values: 0+1000x45
      - series: dnd_client_operation_failures_total{job="dnd", instance="a", api="http"}
        values: 0+5x45
      - series: dnd_background_failures_total{job="dnd", instance="a", task="scrub"}
        values: 0x36 1x8
      - series: dnd_anti_entropy_last_success_timestamp_seconds{job="dnd", instance="a"}
        values: 0+60x45
      - series: dnd_store_commit_duration_seconds_bucket{job="dnd", instance="a", le="0.5"}
        values: 0+100x45
      - series: dnd_store_commit_duration_seconds_bucket{job="dnd", instance="a", le="+Inf"}
        values: 0+100x45
      - series: dnd_store_disk_available_bytes{job="dnd", instance="a"}
        values: 2e9x45
      - series: dnd_store_disk_used_bytes{job="dnd", instance="a"}
        values: 1e9x45
      - series: dnd_store_corruptions_total{job="dnd", instance="a"}
        values: 0x45
      - series: dnd_clock_skew_seconds{job="dnd", instance="a"}
        values: 0.01x45
      - series: dnd_tls_certificate_expiry_timestamp_seconds{job="dnd", instance="a"}
        values: 1300000x45
      - series: dnd_last_reload_failed{job="dnd", instance="a"}
        values: 0x43 1 1
      - series: dnd_backlog_seconds_total{job="dnd", instance="a"}
        values: 0x42 30 30 30
      - series: dnd_transaction_oldest_lock_age_seconds{job="dnd", instance="a"}
        values: 0.02x43 1.5 62
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: []

  - name: Lost replicas
    interval: 1m
    input_series:
      - series: up{job="dnd", instance="a"}
        values: 0x45
      - series: dnd_members{job="dnd", instance="a", state="dead"}
        values: 3x45
      - series: dnd_partitions_unavailable{job="dnd", instance="a"}
        values: 100x45
      - series: dnd_partitions_under_replicated{job="dnd", instance="a"}
        values: 1024x45
      - series: dnd_quorum_failures_total{job="dnd", instance="a", operation="write"}
        values: 0+5x45
      - series: dnd_client_operations_total{job="dnd", instance="a", api="http"}
        values: 0+9000x45
      - series: dnd_client_operations_total{job="dnd", instance="a", api="redis"}
        values: 0+100x45
      - series: dnd_client_operation_failures_total{job="dnd", instance="a", api="redis"}
        values: 0+5x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndNodeNotScraped"}', value: 1 }
          - { labels: '{alertname="DndNodeDead"}', value: 1 }
          - { labels: '{alertname="DndPartitionsUnavailable"}', value: 1 }
          - { labels: '{alertname="DndPartitionsUnderReplicated"}', value: 1 }
          - { labels: '{alertname="DndQuorumFailures"}', value: 1 }
          - { labels: '{alertname="DndRequestsFail"}', value: 1 }

  - name: A node was cut off for a moment, and accepted one write
    interval: 1m
    input_series:
      - series: dnd_degraded_requests_total{job="dnd", instance="a", operation="write"}
        values: 0x4 1x25
      - series: dnd_degraded_requests_total{job="dnd", instance="a", operation="read"}
        values: 0x30
      - series: dnd_degraded_requests_total{job="dnd", instance="b", operation="write"}
        values: 7x30
    promql_expr_test:
      - expr: count by (alertname, instance, operation) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - labels: '{alertname="DndDegradedRequests", instance="a", operation="write"}'
            value: 1
      - expr: ALERTS
        eval_time: 20m
        exp_samples: []

  - name: A member is running with another key
    interval: 1m
    input_series:
      - series: dnd_members{job="dnd", instance="a", state="key mismatch"}
        values: 1x5
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="DndKeyMismatch"}', value: 1 }

  - name: One of three members is down, and is then forgotten
    interval: 1m
    input_series:
      - series: dnd_members{job="dnd", instance="a", state="alive"}
        values: 2x45
      - series: dnd_members{job="dnd", instance="a", state="dead"}
        values: 1x3 stale
      - series: dnd_failure_tolerance{job="dnd", instance="a"}
        values: 0x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndNoFailureTolerance"}', value: 1 }

  - name: A drain has moved a node to the machine of another
    interval: 1m
    input_series:
      - series: dnd_shared_host{job="dnd", instance="a"}
        values: 0x30 1x14
      - series: dnd_shared_host{job="dnd", instance="b"}
        values: 0x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndSharedHost"}', value: 1 }

  - name: A standalone node, scraped together with a healthy cluster
    interval: 1m
    input_series:
      - series: dnd_members{job="dnd", instance="standalone", state="alive"}
        values: 1x45
      - series: dnd_failure_tolerance{job="dnd", instance="standalone"}
        values: 0x45
      - series: dnd_members{job="dnd", instance="a", state="alive"}
        values: 3x45
      - series: dnd_failure_tolerance{job="dnd", instance="a"}
        values: 1x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: []

  - name: A new node whose copy takes long
    interval: 1m
    input_series:
      - series: dnd_ready{job="dnd", instance="a"}
        values: 0x45
      - series: dnd_task_remaining_seconds{job="dnd", instance="a", kind="copy"}
        values: 3600-60x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples: []

  - name: A new node whose TCP port is blocked during its bootstrap
    interval: 1m
    input_series:
      - series: dnd_ready{job="dnd", instance="a"}
        values: 0x45
      - series: dnd_peers_unreachable{job="dnd", instance="a"}
        values: 4x45
      - series: dnd_transfer_stalled{job="dnd", instance="a"}
        values: 1x45
      - series: dnd_anti_entropy_last_success_timestamp_seconds{job="dnd", instance="a"}
        values: 0x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndNotReady"}', value: 1 }
          - { labels: '{alertname="DndPeersUnreachable"}', value: 1 }
          - { labels: '{alertname="DndRebalanceStalled"}', value: 1 }
          - { labels: '{alertname="DndAntiEntropyStalled"}', value: 1 }

  - name: A failing disk
    interval: 1m
    input_series:
      - series: dnd_slow_disk{job="dnd", instance="a"}
        values: 0x39 1x5
      - series: dnd_store_commit_duration_seconds_bucket{job="dnd", instance="a", le="0.5"}
        values: 0+90x45
      - series: dnd_store_commit_duration_seconds_bucket{job="dnd", instance="a", le="2.5"}
        values: 0+100x45
      - series: dnd_store_commit_duration_seconds_bucket{job="dnd", instance="a", le="+Inf"}
        values: 0+100x45
      - series: dnd_store_corruptions_total{job="dnd", instance="a"}
        values: 0x20 1x24
      - series: dnd_backlog_seconds_total{job="dnd", instance="a"}
        values: 0+50x45
      - series: dnd_background_failures_total{job="dnd", instance="a", task="scrub"}
        values: 0+1x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndSlowDisk"}', value: 1 }
          - { labels: '{alertname="DndSlowCommits"}', value: 1 }
          - { labels: '{alertname="DndOverloaded"}', value: 1 }
          - { labels: '{alertname="DndDataCorruption"}', value: 1 }
          - { labels: '{alertname="DndBackgroundTaskFailing"}', value: 1 }

  - name: Damage that a node finds when it starts, so that its counter never rises
    interval: 1m
    input_series:
      - series: dnd_store_corruptions_total{job="dnd", instance="a"}
        values: 1x90
      - series: process_start_time_seconds{job="dnd", instance="a"}
        values: 0x90
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndDataCorruption"}', value: 1 }
      - expr: ALERTS
        eval_time: 90m
        exp_samples: []

  - name: Partitions that have lost every replica
    interval: 1m
    input_series:
      - series: dnd_data_loss{job="dnd", instance="a"}
        values: 1x5
      - series: dnd_data_loss{job="dnd", instance="b"}
        values: 0x5
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="DndDataLoss"}', value: 1 }

  - name: A disk that other files have filled
    interval: 1m
    input_series:
      - series: dnd_store_disk_available_bytes{job="dnd", instance="a"}
        values: 5e8x45
      - series: dnd_store_disk_used_bytes{job="dnd", instance="a"}
        values: 1e6x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndDiskSpaceLow"}', value: 1 }

  - name: A large disk that the store has nearly filled
    interval: 1m
    input_series:
      - series: dnd_store_disk_available_bytes{job="dnd", instance="a"}
        values: 1e10x45
      - series: dnd_store_disk_used_bytes{job="dnd", instance="a"}
        values: 9e10x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndDiskSpaceLow"}', value: 1 }

  - name: A certificate that expires in 13 days, and whose successor cannot be loaded
    interval: 1m
    input_series:
      - series: dnd_tls_certificate_expiry_timestamp_seconds{job="dnd", instance="a"}
        values: 1123200x45
      - series: dnd_last_reload_failed{job="dnd", instance="a"}
        values: 1x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndCertificateExpiring"}', value: 1 }
          - { labels: '{alertname="DndReloadFailed"}', value: 1 }

  - name: A purge horizon that db3 holds, and that stays old after db3 is forgotten
    interval: 1m
    input_series:
      - series: dnd_purge_horizon_held{job="dnd", instance="a", member="db3"}
        values: 1x20 stale
      - series: dnd_purge_horizon_held{job="dnd", instance="b", member="db3"}
        values: 1x20 stale
      - series: dnd_purge_horizon_age_seconds{job="dnd", instance="a"}
        values: 28800+60x45
    promql_expr_test:
      - expr: count by (alertname, member) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="DndPurgeHorizonHeld", member="db3"}', value: 1 }
      - expr: count by (alertname, member) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndPurgeHorizonHeld"}', value: 1 }

  - name: A transaction that keeps a lock until its majority returns
    interval: 1m
    input_series:
      - series: dnd_transaction_oldest_lock_age_seconds{job="dnd", instance="a"}
        values: 10+60x5 0x5
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="DndTransactionStuck"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: []

  - name: A wrong clock
    interval: 1m
    input_series:
      - series: dnd_clock_skew_seconds{job="dnd", instance="a"}
        values: 30x45
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="DndClockSkew"}', value: 1 }
