# Cases for `promtool test rules`, which metrics_test.py runs.
rule_files: [../../../deploy/prometheus/alerts.yml]

tests:
  - name: all gateways die
    interval: 1m
    input_series:
      - series: 'ringleader_cluster_gateways{state="ready"}'
        values: 2 2 0+0x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!~".*Coordinator.*"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RingleaderNoGateway"}', value: 1}

  - name: one node stays sick, and another recovers
    interval: 1m
    input_series:
      - series: 'ringleader_cluster_server_sick{server="node 2", symptom="large_packets"}'
        values: 1+0x20
      - series: 'ringleader_cluster_server_sick{server="node 3", symptom="slow_network"}'
        values: _x17 1 1 stale
    promql_expr_test:
      - expr: count by (server, symptom) (ALERTS{alertstate="firing", alertname="RingleaderServerSick"})
        eval_time: 20m
        exp_samples:
          - {labels: '{server="node 2", symptom="large_packets"}', value: 1}

  - name: a cluster without gateways whose clients make mistakes
    interval: 1m
    input_series:
      - series: 'ringleader_cluster_gateways{state="ready"}'
        values: 0+0x20
      - series: 'ringleader_dynamodb_requests_total{result="ok"}'
        values: 0+100x20
      - series: 'ringleader_dynamodb_requests_total{result="ValidationException"}'
        values: 0+50x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!~".*Coordinator.*"})
        eval_time: 20m
        exp_samples: []

  - name: requests fail and are slow
    interval: 1m
    input_series:
      - series: 'ringleader_dynamodb_requests_total{result="ok"}'
        values: 0+100x20
      - series: 'ringleader_dynamodb_requests_total{result="InternalServerError"}'
        values: 0+5x20
      - series: 'ringleader_dynamodb_request_duration_seconds_bucket{operation="PutItem", le="0.5"}'
        values: 0+90x20
      - series: 'ringleader_dynamodb_request_duration_seconds_bucket{operation="PutItem", le="1"}'
        values: 0+100x20
      - series: 'ringleader_dynamodb_request_duration_seconds_bucket{operation="PutItem", le="+Inf"}'
        values: 0+100x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!~".*Coordinator.*"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RingleaderDynamoDbErrors"}', value: 1}
          - {labels: '{alertname="RingleaderDynamoDbSlow"}', value: 1}

  - name: two nodes are dead, and only a follower among the coordinators is scraped
    interval: 1m
    input_series:
      - {series: ringleader_coordinator_leads, values: 0+0x10}
      - {series: ringleader_coordinator_knows_leader, values: 1+0x10}
      - {series: ringleader_coordinator_partitions_without_quorum, values: 8+0x10}
      - {series: 'ringleader_raft_replicas_without_leader{job="ringleader-node"}', values: 8+0x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="RingleaderLeaderNotScraped"}', value: 1}
          - {labels: '{alertname="RingleaderPartitionWithoutQuorum"}', value: 1}
          - {labels: '{alertname="RingleaderPartitionWithoutLeader"}', value: 1}

  - name: each dead node has one alert with its name, and a node that refuses writes is critical
    interval: 1m
    input_series:
      - {series: ringleader_coordinator_leads, values: 1+0x3}
      - {series: 'up{job="ringleader-node", server="node-1"}', values: 0+0x3}
      - {series: 'ringleader_cluster_node_info{node="1", name="node-1"}', values: 1+0x3}
      - {series: 'ringleader_cluster_node_info{node="2", name="node-0"}', values: 1+0x3}
      - {series: 'ringleader_cluster_node_alive{node="1"}', values: 0+0x3}
      - {series: 'ringleader_cluster_node_alive{node="2"}', values: 0+0x3}
      - {series: 'ringleader_cluster_nodes{state="silent"}', values: 2+0x3}
      - {series: 'ringleader_node_disk_free_bytes{server="node-2"}', values: 200+0x3}
      - {series: 'ringleader_node_disk_free_min_bytes{server="node-2"}', values: 256+0x3}
      - {series: 'ringleader_node_disk_fit{server="node-2"}', values: 0+0x3}
    promql_expr_test:
      - expr: count by (alertname, server, severity) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="RingleaderNodeDown", server="node-0", severity="warning"}', value: 1}
          - {labels: '{alertname="RingleaderNodeDown", server="node-1", severity="warning"}', value: 1}
          - {labels: '{alertname="RingleaderDiskFull", server="node-2", severity="critical"}', value: 1}

  - name: a lost host pages although the metadata leader changes, and one without redundancy never does
    interval: 1m
    input_series:
      - series: 'ringleader_cluster_failures_tolerated{role="coordinator", instance="db1"}'
        values: 1 1 0+0x8 stale
      - series: 'ringleader_cluster_voters{role="coordinator", instance="db1"}'
        values: 3+0x10 stale
      - series: 'ringleader_cluster_failures_tolerated{role="coordinator", instance="db2"}'
        values: _x12 0+0x20
      - series: 'ringleader_cluster_voters{role="coordinator", instance="db2"}'
        values: _x12 3+0x20
      - series: 'ringleader_cluster_failures_tolerated{role="node"}'
        values: 0+0x30
      - series: 'ringleader_cluster_voters{role="node"}'
        values: 1+0x30
    promql_expr_test:
      - expr: count by (role, severity) (ALERTS{alertstate="firing", alertname="RingleaderNoFailureTolerated"})
        eval_time: 20m
        exp_samples:
          - {labels: '{role="coordinator", severity="critical"}', value: 1}

  - name: a reboot does not page
    interval: 1m
    input_series:
      - series: 'ringleader_cluster_failures_tolerated{role="node"}'
        values: 1+0x5 0+0x9 1+0x30
      - series: 'ringleader_cluster_voters{role="node"}'
        values: 3+0x45
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertstate="firing", alertname="RingleaderNoFailureTolerated"}[1h])
        eval_time: 45m
        exp_samples: []

  - name: a schedule that fails at each attempt pages
    interval: 1m
    input_series:
      - series: ringleader_backups_stopped
        values: 0 1+0x28 0 1+0x28 0 1+0x28
    promql_expr_test:
      - expr: count by (severity) (ALERTS{alertstate="firing", alertname="RingleaderBackupsStopped"})
        eval_time: 70m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: point-in-time recovery that has stopped pages
    interval: 1m
    input_series:
      - series: ringleader_backup_lag_seconds
        values: 0+60x130
    promql_expr_test:
      - expr: count by (severity) (ALERTS{alertstate="firing", alertname="RingleaderBackupsStopped"})
        eval_time: 125m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: one disk has run out of inodes, and another has no limit
    interval: 1m
    input_series:
      - {series: 'ringleader_node_disk_free_inodes{instance="ext4"}', values: 2+0x10}
      - {series: 'ringleader_node_disk_free_min_inodes{instance="ext4"}', values: 64+0x10}
      - {series: 'ringleader_node_disk_total_inodes{instance="ext4"}', values: 65536+0x10}
      - {series: 'ringleader_node_disk_fit{instance="ext4"}', values: 0+0x10}
      - {series: 'ringleader_node_disk_free_inodes{instance="btrfs"}', values: 0+0x10}
      - {series: 'ringleader_node_disk_total_inodes{instance="btrfs"}', values: 0+0x10}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", instance!=""})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="RingleaderInodesNearlyExhausted", instance="ext4"}', value: 1}
          - {labels: '{alertname="RingleaderDiskFull", instance="ext4"}', value: 1}
