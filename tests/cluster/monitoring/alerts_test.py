"""Runs every alert through promtool: it stays quiet on healthy series, and fires on the series of its fault."""

import json
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import ROOT

RULES = Path(ROOT, "deploy/prometheus/alerts.yml")


def gauge(name, healthy=0, faulty=1):
    """Returns a series with one sample a minute: half an hour of health, and then half an hour of the fault."""
    prefix = "" if name.startswith("up{") else "ringleader_"
    return [{"series": prefix + name, "values": f"{healthy}+0x30 {faulty}+0x30"}]


def counter(name, healthy=0, faulty=600):
    return [{"series": f"ringleader_{name}", "values": f"0+{healthy}x30 {30 * healthy + faulty}+{faulty}x30"}]


def slow(name, labels=""):
    return [series for bound, faulty in (("0.01", 0), ("10", 600), ("+Inf", 600))
            for series in counter(f'{name}_duration_seconds_bucket{{{labels}le="{bound}"}}', 600, faulty)]


def errors(name, result):
    return counter(f'{name}{{result="ok"}}', 600) + counter(f'{name}{{result="{result}"}}', 1, 60)


FAULTS = {
    "PartitionWithoutQuorum": gauge("cluster_partitions_without_quorum"),
    "PartitionWithoutLeader": gauge("cluster_partitions_without_leader"),
    "PartitionUnderReplicated": gauge("cluster_partitions_under_replicated"),
    "PartitionDisputed": gauge("cluster_partitions_disputed"),
    "NoFailureTolerated": (gauge('cluster_failures_tolerated{role="node"}', 1, 0)
                           + gauge('cluster_voters{role="node"}', 3, 3)),
    "NodeBehind": gauge('cluster_node_replicas_behind{node="1"}'),
    "NodeDown": gauge('cluster_nodes{state="silent"}'),
    "NodeNotReady": gauge("node_ready", 0, 0) + gauge("node_draining", 1, 0),
    "CoordinatorQuorumLost": gauge("coordinator_leads", 1, 0),
    "CoordinatorDown": gauge('up{job="ringleader-coordinator"}', 1, 0),
    "LeaderNotScraped": gauge("coordinator_knows_leader", 0, 1),
    "TargetsMissing": gauge('cluster_nodes{state="up"}', 1, 2) + gauge('up{job="ringleader-node"}', 1, 1),
    "Alarm": gauge("cluster_alarms"),
    "ClockDrift": (gauge("cluster_clock_drift_ratio", 0.005, 0.02)
                   + gauge("cluster_clock_drift_allowed_ratio", 0.01, 0.01)),
    "DiskHalfFull": gauge("node_disk_full_ratio", 0.49, 0.51),
    "DiskNearlyFull": gauge("node_disk_free_bytes", 500, 300) + gauge("node_disk_free_min_bytes", 100, 100),
    "InodesNearlyExhausted": gauge("node_disk_free_inodes", 5000, 500) + gauge("node_disk_total_inodes", 10000, 10000),
    "DiskFull": gauge("log_out_of_space"),
    "DiskStalled": gauge("log_stalled_seconds", 0.1, 5),
    "LogSyncSlow": slow("log_sync"),
    "ReplicaDamaged": gauge("cluster_replicas_damaged"),
    "StorageErrors": gauge("storage_failures_total"),
    "LogDamaged": gauge("log_lost_history"),
    "WritesRefused": counter('admission_refused_total{reason="disk"}', 1),
    "TableThrottled": gauge('cluster_table_throttled_per_second{table="a"}', 0.5, 5),
    "LeadersUnstable": counter("raft_elections_started_total", 1, 10) + gauge("cluster_partitions", 8, 8),
    "ApplyBehind": gauge("raft_apply_lag_entries_max", 100, 200000),
    "ReceiptsEndEarly": counter("receipts_forgotten_total", 0, 100),
    "BackupFailed": gauge("backup_failures_total"),
    "Warning": gauge('warning_info{cause="a"}'),
    "ReplicationBehind": gauge("replication_lag_seconds", 1, 100),
    "BackupBehind": gauge("backup_lag_seconds", 60, 1000),
    "BackupsStopped": [{"series": "ringleader_backups_stopped", "values": "0+0x30 1+0x90"}],
    "NoGateway": gauge('cluster_gateways{state="ready"}', 2, 0),
    "GatewayDown": gauge('up{job="ringleader-gateway"}', 1, 0),
    "DataUnreachable": gauge("gateway_ready", 1, 0),
    "LinkBroken": gauge("cluster_nodes_unreachable"),
    "ServerSick": gauge('cluster_server_sick{server="node 1",symptom="slow_disk"}'),
    "DynamoDbErrors": errors("dynamodb_requests_total", "InternalServerError"),
    "RequestErrors": errors("requests_total", "unavailable"),
    "RedisErrors": counter("redis_commands_total", 600, 600) + counter("redis_unanswered_total", 1, 60),
    "DynamoDbSlow": slow("dynamodb_request", 'operation="PutItem",'),
    "RedisSlow": slow("redis_command"),
    "RequestsSlow": slow("request", 'operation="get",'),
    # Two equally busy tables take turns in the label.
    "Overloaded": [{"series": f'ringleader_overloaded{{table="{table}"}}', "values": "0+0x30" + turns * 16}
                   for table, turns in (("songs", " 1 stale"), ("albums", " stale 1"))],
    "WritesWaitForLeases": (counter('cache_write_stall_seconds_bucket{cause="holder",le="0.25"}', 600, 598)
                            + counter('cache_write_stall_seconds_bucket{cause="holder",le="+Inf"}', 600, 600)),
    "AuthenticationFailures": counter('access_decisions_total{result="unauthenticated"}', 1),
    "AccessDenials": counter('access_decisions_total{result="denied"}', 1),
    "RootUsed": counter("access_root_requests_total"),
    "MfaLockout": counter("access_mfa_lockouts_total"),
    "IamChanged": counter("access_changes_total"),
    "KeyFromNewNetwork": counter("access_new_networks_total"),
    "AccessRecordsStale": gauge("access_records_age_seconds", 5, 100),
    "AuditEventsLost": gauge("audit_writable", 1, 0),
    "CertificateExpires": gauge("certificate_expiry_timestamp_seconds", 90 * 86400, 20 * 86400),
    "MasterKeysFailing": gauge("master_keys_failing", 0, 1),
    "PlainConnections": counter("plain_connections_total"),
}


def case_of(name):
    firing = f'count(ALERTS{{alertstate="firing",alertname="Ringleader{name}"}})'
    alerts = 2 if name == "Overloaded" else 1
    late = "120m" if name == "BackupsStopped" else "60m"
    return {"name": name, "interval": "1m", "input_series": FAULTS[name], "promql_expr_test": [
        {"expr": firing, "eval_time": "30m", "exp_samples": []},
        {"expr": firing, "eval_time": late, "exp_samples": [{"labels": "{}", "value": alerts}]}]}


class AlertsTest(unittest.TestCase):
    def test_each_alert_fires_for_its_fault_only(self):
        self.assertCountEqual(FAULTS, re.findall(r"- alert: Ringleader(\w+)", RULES.read_text()))
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump({"rule_files": [str(RULES)], "tests": [case_of(name) for name in FAULTS]}, file)
            file.flush()
            result = subprocess.run(["promtool", "test", "rules", file.name], capture_output=True, text=True)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
