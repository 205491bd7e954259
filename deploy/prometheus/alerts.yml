# What an operator has to know of a Ringleader cluster. severity: critical = somebody is woken; warning = this working
# day. tests/cluster/monitoring/metrics_test.py checks that every series named here exists.
groups:
  - name: ringleader-cluster
    rules:
      - alert: RingleaderPartitionWithoutQuorum
        expr: max(ringleader_cluster_partitions_without_quorum) > 0 or max(ringleader_coordinator_partitions_without_quorum) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions can neither be read nor written"
          description: "Too many of the nodes that hold them are down. Restart those nodes with their data directories; `ringctl node list` names them. Do not remove them: their data is needed."
          runbook: docs/operations/alerts.md#ringleaderpartitionwithoutquorum

      - alert: RingleaderPartitionWithoutLeader
        # Without the metadata leader's metrics, the nodes' own view counts.
        expr: max(ringleader_cluster_partitions_without_leader) > 0 or (max(ringleader_raft_replicas_without_leader{job="ringleader-node"}) > 0 unless max(ringleader_cluster_partitions_without_leader))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have had no leader for a minute"
          description: "If they have no quorum, see RingleaderPartitionWithoutQuorum. Otherwise look for nodes whose disk stalls or that can't reach each other (`ringleader_transport_breaks_total`)."
          runbook: docs/operations/alerts.md#ringleaderpartitionwithoutleader

      - alert: RingleaderPartitionUnderReplicated
        expr: max(ringleader_cluster_partitions_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have had fewer replicas than wanted for 10 minutes"
          description: "Start the missing node, or remove it permanently with `ringctl node remove`, so that its replicas are recreated elsewhere. If moves are under way (`ringleader_cluster_moves_under_way`), wait for them; if there are too few nodes or zones, add one."
          runbook: docs/operations/alerts.md#ringleaderpartitionunderreplicated

      # The averages outlast an election. A cluster that was built without redundancy does not page.
      - alert: RingleaderNoFailureTolerated
        expr: avg_over_time((max by (role) (ringleader_cluster_failures_tolerated) == bool 0)[5m:30s]) > 0.5 and on (role) (max_over_time(ringleader_cluster_voters{role="node"}[5m]) > 2 or max_over_time(ringleader_cluster_voters{role="coordinator"}[5m]) > 1)
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has tolerated no further failure of a {{ $labels.role }} for 15 minutes"
          description: "The next failure stops it. `ringctl health` names the servers that are down or behind. Start or replace them, and stop no other."
          runbook: docs/operations/alerts.md#ringleadernofailuretolerated

      - alert: RingleaderNodeBehind
        expr: (max by (node) (ringleader_cluster_node_replicas_behind) > 0) * on (node) group_left (name) topk by (node) (1, ringleader_cluster_node_info) or on (node) max by (node) (ringleader_cluster_node_replicas_behind) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ or $labels.name (print \"node \" $labels.node) }} have been behind their leaders for 10 minutes"
          description: "Stop no other node. `ringctl status` shows the lag. If it does not shrink, check the node's disk and its links to the other nodes."
          runbook: docs/operations/alerts.md#ringleadernodebehind

      - alert: RingleaderNodeDown
        expr: up{job="ringleader-node"} == 0 or on (server) max by (server) (label_replace(ringleader_cluster_node_info and on (node) ringleader_cluster_node_alive == 0, "server", "$1", "name", "(.*)")) or on() max(ringleader_cluster_nodes{state="silent"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A node is down or does not report{{ with or $labels.server $labels.instance }}: {{ . }}{{ end }}"
          description: "Its partitions keep serving while a majority of their replicas is up. Look at the node's log and start it again; it catches up by itself. `ringctl node list` shows which one it is."
          runbook: docs/operations/alerts.md#ringleadernodedown

      - alert: RingleaderNodeNotReady
        expr: ringleader_node_ready == 0 and ringleader_node_draining == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} runs and is not ready"
          description: "Its page /readyz lists the reasons."
          runbook: docs/operations/alerts.md#ringleadernodenotready

      - alert: RingleaderCoordinatorQuorumLost
        expr: absent(ringleader_coordinator_leads == 1 or ringleader_coordinator_knows_leader == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No coordinator leads, or none can be scraped"
          description: "Data is served, but nodes that fail are not replaced and tables can't be made. Start the coordinators that are down; a majority of them has to run and to reach each other. /readyz of each reports its state."
          runbook: docs/operations/alerts.md#ringleadercoordinatorquorumlost

      - alert: RingleaderCoordinatorDown
        expr: up{job="ringleader-coordinator"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Coordinator {{ $labels.instance }} is down"
          description: "Start it again with its data directory. With an empty directory it joins again by itself, as long as a majority of the others runs."
          runbook: docs/operations/alerts.md#ringleadercoordinatordown

      - alert: RingleaderLeaderNotScraped
        expr: absent(ringleader_cluster_partitions) and on() max(ringleader_coordinator_knows_leader) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A coordinator leads, but Prometheus does not scrape it"
          description: "The alerts about replicas, backups and clocks cannot fire. Check the targets of Prometheus."
          runbook: docs/operations/alerts.md#ringleaderleadernotscraped

      - alert: RingleaderTargetsMissing
        expr: sum(max by (state) (ringleader_cluster_nodes{state=~"up|draining"})) - (count(up{job="ringleader-node"}) or vector(0)) > 0 or max(ringleader_cluster_coordinators_alive) - (count(up{job="ringleader-coordinator"}) or vector(0)) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} running servers are not among the targets of Prometheus"
          description: "Their own alerts cannot fire. Let Prometheus read the coordinators' page /targets."
          runbook: docs/operations/alerts.md#ringleadertargetsmissing

      - alert: RingleaderAlarm
        expr: max(ringleader_cluster_alarms) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has had {{ $value }} alarms for 15 minutes"
          description: "`ringctl health` lists them. Replicas that differ and have no majority are among them: nothing repairs those by itself."
          runbook: docs/operations/alerts.md#ringleaderalarm

  - name: ringleader-disk
    rules:
      - alert: RingleaderDiskHalfFull
        expr: max without (directory) (ringleader_node_disk_full_ratio) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A disk of node {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: "It is time to grow. Make the disk larger, or add a node: replicas move there."
          runbook: docs/operations/alerts.md#ringleaderdiskhalffull

      - alert: RingleaderDiskNearlyFull
        expr: ringleader_node_disk_free_bytes < 4 * ringleader_node_disk_free_min_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} has {{ $value | humanize1024 }}B of disk left"
          description: "It refuses writes when less than --free-min-bytes is left. Make the disk larger, or add a node: replicas move there."
          runbook: docs/operations/alerts.md#ringleaderdisknearlyfull

      - alert: RingleaderInodesNearlyExhausted
        expr: (ringleader_node_disk_free_inodes < 0.1 * ringleader_node_disk_total_inodes or ringleader_node_disk_free_inodes < 4 * ringleader_node_disk_free_min_inodes) and ringleader_node_disk_total_inodes > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanize }} free inodes left"
          description: "It refuses writes when they run out, although it has free space. `df -i` shows them. Delete small files of other programs, or enlarge the file system."
          runbook: docs/operations/alerts.md#ringleaderinodesnearlyexhausted

      - alert: RingleaderDiskFull
        expr: ringleader_log_out_of_space == 1 or ((ringleader_node_disk_free_bytes < ringleader_node_disk_free_min_bytes or ringleader_node_disk_free_inodes < ringleader_node_disk_free_min_inodes) and ringleader_node_disk_fit == 0)
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, so it refuses writes"
          description: "Nothing is lost, and writes wait or are refused. Free space or inodes on that disk; the process resumes automatically."
          runbook: docs/operations/alerts.md#ringleaderdiskfull

      - alert: RingleaderDiskStalled
        expr: ringleader_log_stalled_seconds > 2
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The log's disk of {{ $labels.instance }} has not answered for {{ $value | humanizeDuration }}"
          description: "Its leaderships move to other nodes. Look at the machine's disk (dmesg, the volume's state); if it stays so, stop the node."
          runbook: docs/operations/alerts.md#ringleaderdiskstalled

      - alert: RingleaderLogSyncSlow
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(ringleader_log_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred syncs of {{ $labels.instance }}'s log takes more than {{ $value | humanizeDuration }}"
          description: "Every write waits for a majority's syncs. Give the data directory a disk of its own, or a faster one; check whether other programs use it."
          runbook: docs/operations/alerts.md#ringleaderlogsyncslow

      - alert: RingleaderReplicaDamaged
        expr: ringleader_raft_replicas_damaged > 0 or ringleader_raft_replicas_rebuilding > 0 or ringleader_cluster_replicas_damaged > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas are damaged or being rebuilt, as {{ $labels.instance }} reports"
          description: "They are rebuilt from their peers automatically. If this recurs, the disk is failing: drain the node (`ringctl node drain`) and replace it. The node's log names files and reasons."
          runbook: docs/operations/alerts.md#ringleaderreplicadamaged

      - alert: RingleaderStorageErrors
        expr: increase(ringleader_storage_failures_total[1h]) > 0 or increase(ringleader_scrub_problems_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damage, or has failed to write"
          description: "The repair may be over already. The server's log names the file. If this repeats, replace the disk."
          runbook: docs/operations/alerts.md#ringleaderstorageerrors

      - alert: RingleaderPartitionDisputed
        expr: max(ringleader_cluster_partitions_disputed) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The replicas of {{ $value }} partitions differ or have forked"
          description: "The cluster cannot choose the correct replica. `ringctl health` names the partitions. Stop and empty no node."
          runbook: docs/operations/alerts.md#ringleaderpartitiondisputed

      - alert: RingleaderClockDrift
        expr: ringleader_cluster_clock_drift_ratio > (ringleader_cluster_clock_drift_allowed_ratio > 0)
        labels: {severity: critical}
        annotations:
          summary: "The clock rates of two servers differ by {{ $value | humanizePercentage }}"
          description: "Reads under leases may be stale. `ringctl health` names the servers. Check their clock sources."
          runbook: docs/operations/alerts.md#ringleaderclockdrift

      - alert: RingleaderLogDamaged
        expr: increase(ringleader_log_read_errors_total[15m]) > 0 or ringleader_log_recovered_entries{kind="corrupt"} > 0 or ringleader_log_lost_history > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found damage in its log"
          description: "It is repaired from the other replicas where they have the entries. A disk that does this once will do it again: drain the node and replace the disk."
          runbook: docs/operations/alerts.md#ringleaderlogdamaged

  - name: ringleader-load
    rules:
      - alert: RingleaderWritesRefused
        expr: sum by (instance, reason) (rate(ringleader_admission_refused_total[5m])) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanize }} requests a second ({{ $labels.reason }})"
          description: "For the reasons partition and node, clients send faster than the cluster can write: spread the keys or add nodes. For the reason disk, the log's disk stalls or has too little room."
          runbook: docs/operations/alerts.md#ringleaderwritesrefused

      - alert: RingleaderTableThrottled
        expr: max by (table) (ringleader_cluster_table_throttled_per_second) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Table {{ $labels.table }} has {{ $value | humanize }} requests a second refused"
          description: "Its nodes are overloaded, or it exceeds an enforced throughput limit. Add nodes, spread the keys, or raise the table's capacity."
          runbook: docs/operations/alerts.md#ringleadertablethrottled

      - alert: RingleaderLeadersUnstable
        expr: sum(increase(ringleader_raft_elections_started_total[10m])) > 5 * clamp_min(max(ringleader_cluster_partitions), 8)
        labels: {severity: warning}
        annotations:
          summary: "Leaders change all the time"
          description: "Nodes lose their connections or are starved of CPU: see `ringleader_transport_breaks_total`, the machines' load and the log's sync time."
          runbook: docs/operations/alerts.md#ringleaderleadersunstable

      - alert: RingleaderApplyBehind
        expr: ringleader_raft_apply_lag_entries_max > 100000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A partition on {{ $labels.instance }} is {{ $value }} entries behind"
          description: "Reads there wait. Its storage is slower than the log: see `ringleader_storage_write_stalls_total` and the disk's load."
          runbook: docs/operations/alerts.md#ringleaderapplybehind

      - alert: RingleaderReceiptsEndEarly
        expr: increase(ringleader_receipts_forgotten_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Receipts end early on {{ $labels.instance }}"
          description: "A late retry of a write can apply twice. Raise --memory of that node, or add nodes."
          runbook: docs/operations/alerts.md#ringleaderreceiptsendearly

      - alert: RingleaderBackupFailed
        expr: increase(ringleader_backup_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A backup, a restore, an import or an export has failed"
          description: "`ringctl job list` and the log of {{ $labels.instance }} show the cause."
          runbook: docs/operations/alerts.md#ringleaderbackupfailed

      - alert: RingleaderWarning
        expr: ringleader_warning_info > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "A backup, a job, a trigger or a clock needs attention"
          description: "{{ $labels.cause }}. `ringctl health` shows all warnings."
          runbook: docs/operations/alerts.md#ringleaderwarning

      - alert: RingleaderReplicationBehind
        expr: ringleader_replication_lag_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Table {{ $labels.table }} is {{ $value | humanizeDuration }} behind in {{ $labels.to }}"
          description: "The loss of {{ $labels.from }} would lose those writes. `ringctl replica list` shows the cause."
          runbook: docs/operations/alerts.md#ringleaderreplicationbehind

      - alert: RingleaderBackupBehind
        expr: ringleader_backup_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Point-in-time recovery is {{ $value | humanizeDuration }} behind"
          description: "Check that the backup location is reachable and has room. `ringctl backup list` shows the cause."
          runbook: docs/operations/alerts.md#ringleaderbackupbehind

      # A new attempt or a new metadata leader clears the gauges for a moment, which must not restart the hour.
      - alert: RingleaderBackupsStopped
        expr: avg_over_time((max(ringleader_backups_stopped) > bool 0)[10m:30s]) > 0.5 or max(max_over_time(ringleader_backup_lag_seconds[10m])) > 3600
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "Backups have not advanced for over an hour"
          description: "The loss of the cluster would lose everything since the last one. `ringctl job list` shows the cause. Check that the backup location is mounted and has room."
          runbook: docs/operations/alerts.md#ringleaderbackupsstopped

  - name: ringleader-clients
    rules:
      - alert: RingleaderNoGateway
        expr: max(ringleader_cluster_gateways{state="ready"}) == 0 and max(max_over_time(ringleader_cluster_gateways{state="ready"}[1d])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No gateway is ready, although some were in the last day"
          description: "Start the gateways, or send the clients to the coordinators. Silence this for a day if you removed them on purpose."
          runbook: docs/operations/alerts.md#ringleadernogateway

      - alert: RingleaderGatewayDown
        expr: up{job="ringleader-gateway"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The gateway {{ $labels.instance }} does not answer"
          description: "Restart it, and check that the load balancer has dropped it."
          runbook: docs/operations/alerts.md#ringleadergatewaydown

      - alert: RingleaderDataUnreachable
        expr: ringleader_gateway_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot serve data requests"
          description: "Its page /readyz/data gives the cause."
          runbook: docs/operations/alerts.md#ringleaderdataunreachable

      - alert: RingleaderLinkBroken
        expr: max(ringleader_cluster_nodes_unreachable) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} running nodes cannot be reached by their peers"
          description: "`ringctl health` names the links. Check the firewall, and stop no other node."
          runbook: docs/operations/alerts.md#ringleaderlinkbroken

      - alert: RingleaderServerSick
        expr: max by (server, symptom) (ringleader_cluster_server_sick) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.server }} has the symptom {{ $labels.symptom }}"
          description: "The cluster works around it. `ringctl doctor` names its bad links and the next step."
          runbook: docs/operations/alerts.md#ringleaderserversick

      - alert: RingleaderDynamoDbErrors
        expr: sum by (instance) (rate(ringleader_dynamodb_requests_total{result=~"InternalServerError|ServiceUnavailable.*"}[5m])) / sum by (instance) (rate(ringleader_dynamodb_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Over 1% of the DynamoDB requests at {{ $labels.instance }} fail on the server"
          description: "Run `ringctl doctor`. `ringctl slow` lists the requests that timed out."
          runbook: docs/operations/alerts.md#ringleaderdynamodberrors

      - alert: RingleaderRequestErrors
        expr: sum by (instance) (rate(ringleader_requests_total{result=~"unavailable|unknown_outcome|deadline|internal"}[5m])) / sum by (instance) (rate(ringleader_requests_total[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Over 1% of the gRPC requests at {{ $labels.instance }} fail on the server"
          description: "Run `ringctl doctor`. `ringctl slow` lists the requests that timed out."
          runbook: docs/operations/alerts.md#ringleaderrequesterrors

      - alert: RingleaderRedisErrors
        expr: (sum by (instance) (rate(ringleader_redis_unanswered_total[5m])) + sum by (instance) (rate(ringleader_redis_errors_total{error="TRYAGAIN"}[5m]) or 0 * ringleader_redis_unanswered_total)) > 0.01 * sum by (instance) (rate(ringleader_redis_commands_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Over 1% of the Redis commands at {{ $labels.instance }} fail on the server"
          description: "Run `ringctl doctor`. The log of that server names the cause of each closed connection."
          runbook: docs/operations/alerts.md#ringleaderrediserrors

      - alert: RingleaderDynamoDbSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(ringleader_dynamodb_request_duration_seconds_bucket{operation=~"(Get|Put|Update|Delete)Item|Query"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Over 1% of the DynamoDB item requests at {{ $labels.instance }} take more than 500 ms"
          description: "`ringctl slow` shows where the time goes, and `ringctl top` the busiest keys."
          runbook: docs/operations/alerts.md#ringleaderdynamodbslow

      - alert: RingleaderRedisSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(ringleader_redis_command_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Over 1% of the Redis commands at {{ $labels.instance }} take more than 500 ms"
          description: "`ringctl slow` shows where the time goes, and `ringctl top` the busiest keys."
          runbook: docs/operations/alerts.md#ringleaderredisslow

      - alert: RingleaderRequestsSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(ringleader_request_duration_seconds_bucket{operation=~"get|put|update|delete|query"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Over 1% of the gRPC item requests at {{ $labels.instance }} take more than 500 ms"
          description: "`ringctl slow` shows where the time goes, and `ringctl top` the busiest keys."
          runbook: docs/operations/alerts.md#ringleaderrequestsslow
      # A server names one table at a time, and equally busy ones take turns.
      - alert: RingleaderOverloaded
        expr: max_over_time(ringleader_overloaded[3m]) == 1 and ignoring (table) ringleader_overloaded == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The table {{ $labels.table }} causes an overload at {{ $labels.instance }}"
          description: "Its requests wait or are throttled. `ringctl top` shows its load and its busiest keys."
          runbook: docs/operations/alerts.md#ringleaderoverloaded
      # A healthy client releases an item within milliseconds. One that dies delays writes only once.
      - alert: RingleaderWritesWaitForLeases
        expr: rate(ringleader_cache_write_stall_seconds_bucket{cause="holder",le="+Inf"}[2m]) > ignoring (le) rate(ringleader_cache_write_stall_seconds_bucket{cause="holder",le="0.25"}[2m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes at {{ $labels.instance }} keep waiting over 250 ms for clients that cache"
          description: "`ringctl slow` names the client that holds the lease, and `ringctl cache` lists all."
          runbook: docs/operations/alerts.md#ringleaderwriteswaitforleases

  # Only a secured cluster has these series.
  - name: ringleader-security
    rules:
      - alert: RingleaderAuthenticationFailures
        expr: sum(increase(ringleader_access_decisions_total{result="unauthenticated"}[5m])) > 50
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} failed authentications in five minutes"
          description: "Someone is guessing keys, or an application uses a revoked one. `ringctl audit --errors --since 15m` shows the addresses."
          runbook: docs/operations/alerts.md#ringleaderauthenticationfailures

      - alert: RingleaderAccessDenials
        expr: sum(increase(ringleader_access_decisions_total{result="denied"}[5m])) > 50
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} denied requests in five minutes"
          description: "A policy is too narrow, or a key is being misused. `ringctl audit --errors --since 15m` shows the callers."
          runbook: docs/operations/alerts.md#ringleaderaccessdenials

      - alert: RingleaderRootUsed
        expr: sum(increase(ringleader_access_root_requests_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The root key was used"
          description: "Root bypasses all policies. Check `ringctl audit --user root`, and replace the key if the use was not planned."
          runbook: docs/operations/alerts.md#ringleaderrootused

      - alert: RingleaderMfaLockout
        expr: sum(increase(ringleader_access_mfa_lockouts_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "An MFA device was locked after five wrong codes"
          description: "Whoever sent the codes has the user's access key. Find it with `ringctl audit --errors`, and ask the user."
          runbook: docs/operations/alerts.md#ringleadermfalockout

      - alert: RingleaderIamChanged
        expr: sum(increase(ringleader_access_changes_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Identities or policies were changed"
          description: "Check with `ringctl audit --since 15m` that the change was planned."
          runbook: docs/operations/alerts.md#ringleaderiamchanged

      - alert: RingleaderKeyFromNewNetwork
        expr: sum(increase(ringleader_access_new_networks_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "An access key was used from a new network"
          description: "`ringctl audit --event KeyUsedFromNewNetwork` shows the key and the address. Deactivate the key if its owner did not move."
          runbook: docs/operations/alerts.md#ringleaderkeyfromnewnetwork

      - alert: RingleaderAccessRecordsStale
        expr: ringleader_access_records_age_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has had no confirmed access records for {{ $value | humanizeDuration }}"
          description: "Revocations do not reach it, and after --access-stale-max-s it serves only root. Restore its connection to a majority of the coordinators."
          runbook: docs/operations/alerts.md#ringleaderaccessrecordsstale

      - alert: RingleaderAuditEventsLost
        expr: increase(ringleader_audit_events_total{result="lost"}[15m]) > 0 or ringleader_audit_writable == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot record all audit events"
          description: "Check the disk of its --audit-dir, or record the data events of fewer tables."
          runbook: docs/operations/alerts.md#ringleaderauditeventslost

      - alert: RingleaderCertificateExpires
        expr: ringleader_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 30 days"
          description: "Renew it with `ringctl security renew`. The process rereads it without a restart."
          runbook: docs/operations/alerts.md#ringleadercertificateexpires

      - alert: RingleaderMasterKeysFailing
        expr: ringleader_master_keys_failing > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use its file of master keys"
          description: "It may not open its data after a restart. Its log has the cause. Restore the file before you stop it."
          runbook: docs/operations/alerts.md#ringleadermasterkeysfailing

      - alert: RingleaderPlainConnections
        expr: increase(ringleader_plain_connections_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} serves connections without TLS"
          description: "Their requests are neither authorized nor audited. Move the remaining clients, then restart with --tls require."
          runbook: docs/operations/alerts.md#ringleaderplainconnections
