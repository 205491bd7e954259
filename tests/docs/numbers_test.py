"""Checks that the limits and bounds which the manual states are those of the code.

Each claim is a phrase of a page, in which {} stands for a number with its unit, and the constant behind each number.
"""

import ast
import operator
import re
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]
# Times are in seconds. As in DynamoDB, KB and MB are powers of two.
UNITS = {"KiB": 2**10, "KB": 2**10, "MiB": 2**20, "MB": 2**20, "GiB": 2**30, "million": 2**20, "%": 0.01,
         "ms": 0.001, "s": 1, "minutes": 60, "hours": 3600}
DURATIONS = {"nanoseconds": 1e-9, "milliseconds": 1e-3, "seconds": 1, "minutes": 60, "hours": 3600}
NUMBER = rf"(\d[\d,.]*\d|\d)(?: ?({'|'.join(UNITS)})(?!\w))?"

ADMISSION = "node/partition/state/admission.h"
CATALOG = "coordinator/metadata/table_catalog.h"
EXPRESSION = "lib/model/expression/expression.h"
METADATA = "coordinator/metadata/metadata.h"
RECEIPTS = "node/partition/state/receipts/call_receipts.h"
REQUEST = "client/routing/request_check.h"
ROUTER = "client/routing/router_options.h"
SCHEMA = "lib/model/table_schema.h"
SERVER = "client/serving/data_server.h"
SESSIONS = "node/partition/state/sessions.h"
TRANSACTION = "client/protocol/transactions.h"
WATCH = "client/key_value/watches/watched_reads.cc"
BUCKET_KEYS = ("client/key_value/bucket_items.cc kHashedKeyBytesMax",
               "client/key_value/bucket_items.cc kOrderedKeyBytesMax")

# A constant is a file and a name. A third word is the value of its unit, if that is not a byte or a second.
CLAIMS: dict[str, list[tuple[str, ...]]] = {
    "limits.md": [
        ("Item size | {} ({} bytes", "lib/model/item.h kItemBytesMax", "lib/model/item.h kItemBytesMax"),
        ("index entries, as encoded | {}", "node/execution/evaluate.h kMutationBytesMax"),
        ("Nesting | {}", "lib/model/attribute_value.h kLevelsMax"),
        ("Number precision | {}", "lib/model/decimal.h kDigitsMax"),
        ("Partition key | {}", f"{SCHEMA} kPartitionKeyBytesMax"),
        ("Sort key | {}", f"{SCHEMA} kSortKeyBytesMax"),
        ("Expression | {} bytes, {}", f"{EXPRESSION} kExpressionBytesMax", f"{EXPRESSION} kOperatorsMax"),
        ("Operands of `IN` | {}", f"{EXPRESSION} kInOperandsMax"),
        ("Elements of a path | {}", "lib/model/attribute_value.h kLevelsMax"),
        ("Nested parentheses | {}", f"{EXPRESSION} kExpressionLevelsMax"),
        ("query or scan | {}", "node/execution/reads.h kPageBytesMax"),
        ("Transaction | {} items, {}", f"{TRANSACTION} actions_max", f"{TRANSACTION} item_bytes_max"),
        ("Retention of a stream | {}", "coordinator/metadata/table_streams.h kStreamRetentionMs 0.001"),
        ("Request of the library or gRPC | {}, or {}", f"{REQUEST} kRequestBytesMax",
         f"{REQUEST} kTransactionRequestBytesMax"),
        ("Timeout of a request | {}", f"{ROUTER} timeout_max"),
        ("Key of a bucket | {} bytes, or {}", *BUCKET_KEYS),
        ("Coordinators | {} voters | At most {}", f"{METADATA} kCoordinatorsMax", f"{METADATA} kMembersMax"),
        ("Partitions | {}", f"{METADATA} kPartitionsMax"),
        ("Replicas per partition | 1 to {}", f"{METADATA} kReplicasMax"),
        ("Tables | {}", f"{CATALOG} kTablesMax"),
        ("Indexes per table | {} local, {}", f"{SCHEMA} kLocalIndexesMax", f"{SCHEMA} kGlobalIndexesMax"),
        ("Vector indexes per table | {} | Up to {}", f"{SCHEMA} kVectorIndexesMax", f"{SCHEMA} kVectorDimensionsMax"),
        ("tags of one table | {}", "coordinator/metadata/table_definition.h kTableSettingsBytesMax"),
        ("tags of all tables | {}", f"{CATALOG} kCatalogBytesMax"),
        ("Nodes | {}", f"{METADATA} kNodesMax"),
        ("sessions per partition | {} in {}", f"{SESSIONS} sessions_max", f"{SESSIONS} kSessionLifetime"),
        ("Free disk space | {}", "node/process.h free_bytes_min"),
        ("Each lasts {}", f"{SESSIONS} kSessionLifetime"),
        ("so up to {} in one partition", "client/routing/write_sessions.h kLanes"),
        ("up to {} results or about {}", "node/storage/records.h kSessionResultsMax", f"{SESSIONS} result_bytes_max"),
        ("coordinator | {} or {}; {} or {} per server", f"{ROUTER} requests_max", f"{ROUTER} bytes_max",
         "client/routing/channel.h requests_max", "client/routing/channel.h bytes_max"),
        ("to a server | {} or {}; {}", f"{SERVER} stream_requests_max", f"{SERVER} stream_bytes_max",
         f"{SERVER} all_bytes_max"),
        ("One partition | {} or {}", f"{ADMISSION} partition_requests_max", f"{ADMISSION} partition_bytes_max"),
        ("One node | {} or {}", f"{ADMISSION} requests_max", f"{ADMISSION} bytes_max"),
        ("requests of up to {} are still", "node/partition/state/admitted_requests.cc kSmallRequestBytesMax"),
        ("leaves {} of responses", f"{SERVER} answers_bytes_max"),
        ("After {} later writes", "client/routing/write_sessions.h kOpenMax"),
        ("waits up to {} for an unresponsive node", f"{ROUTER} attempt_timeout"),
        ("after {} of silence", "replication/replica/snapshot_sender.h silence_max"),
    ],
    "buckets/values.md": [
        ("any bytes up to {}", "client/include/ringleader/bucket.h kValueBytesMax"),
        ("fails after {} runs", "client/key_value/bucket_updates.cc kUpdateAttemptsMax"),
    ],
    "buckets/prefixes.md": [
        ("its keys have at most {} bytes", BUCKET_KEYS[1]),
        ("It refuses more than {}", "client/key_value/bucket_prefixes.cc kEntriesBytesMax"),
        ("up to {} entries, and ends early after {}", "client/key_value/prefixes/prefix_pages.cc kPageEntriesMax",
         "client/key_value/prefixes/prefix_pages.cc kPageEntriesBytes"),
        ("deletes each {} keys", "client/key_value/bucket_items.h kTransactionKeysMax"),
    ],
    "cache.md": [
        ("for about {} and up to {} partitions", "tools/standalone/agent/bucket_reads.cc kAgentListBytesMax",
         "client/key_value/prefixes/prefix_reader.h kCachedPartsMax"),
        ("up to {} caching clients", "node/lease/cache_sessions.h sessions_max"),
    ],
    "buckets/transactions.md": [
        ("up to {} keys with up to {}", "client/key_value/bucket_items.h kTransactionKeysMax",
         f"{TRANSACTION} item_bytes_max"),
    ],
    "buckets/feeds.md": [
        ("A batch has up to {} changes", "client/key_value/feed/change_follower.cc kBatchChangesMax"),
    ],
    "buckets/watches.md": [
        ("beyond {} caching clients of one node", "node/lease/cache_sessions.h sessions_max"),
        ("Above {}, the poll", "client/key_value/watches/watched_reads.h kSmallResultBytesMax"),
        ("A watched prefix may have {}", "client/key_value/watches/watched_reads.h kWatchedBytesMax"),
        ("polls every {}", f"{WATCH} kUnleasedPauseMax"),
    ],
    "buckets/locks.md": [
        ("The term is {} unless an option", "client/include/ringleader/lock.h term 0.001"),
    ],
    "buckets/commands.md": [
        ("not used for {}", "tools/ctl/key_value/lock_table.cc unused_s"),
    ],
    "dynamodb.md": [
        ("holds its outcome, for {}", f"{RECEIPTS} lifetime"),
        ("keeps receipts in up to {}", f"{RECEIPTS} memory_bytes_max"),
        ("keeps up to {} of returned items", f"{RECEIPTS} item_bytes_max"),
    ],
    "guarantees.md": [
        ("its retries within {}", f"{RECEIPTS} lifetime"),
        ("every key is served within {}. Within {}", "tests/simulation/cluster/cluster_run.cc kServeWithin",
         "tests/simulation/cluster/cluster_run.cc kHealthyWithin"),
        ("any other such fault | {}", "tests/simulation/sick/sick_faults.h item_gap_max"),
        ("operations on items within {}", "tests/simulation/sick/sick_run.cc kSlownessEndsAfter"),
        ("`--clock-drift` ({})", "node/process.h clock_drift"),
        ("a request for more than {}", f"{SESSIONS} kSessionLifetime"),
    ],
    "operations/sizing.md": [
        ("up to {} reads in flight", "node/storage/reads/read_pool.h threads_max"),
    ],
    "../coordinator/scale.md": [
        ("{} partitions of {} hold", f"{METADATA} kPartitionsMax", "coordinator/placement/split_reasons.h bytes"),
    ],
}


def evaluate(node: ast.expr, path: str) -> float:
    if isinstance(node, ast.BinOp):
        apply = {ast.LShift: operator.lshift, ast.Mult: operator.mul}[type(node.op)]
        return float(apply(int(evaluate(node.left, path)), int(evaluate(node.right, path))))
    if isinstance(node, ast.Call):
        return DURATIONS[ast.unparse(node.func)] * evaluate(node.args[0], path)
    if isinstance(node, ast.Name):
        return constant(f"{path} {node.id}")
    return float(ast.literal_eval(node))


def constant(source: str) -> float:
    """Returns the value of the first definition of a constant or of a field's default."""
    path, name, *unit = source.split()
    found = re.search(rf"\w {name}(?: = ([^;]+)|{{([^;]+)}});", (ROOT / path).read_text(encoding="utf-8"))
    assert found, f"{path} does not define {name}"
    expression = re.sub(r"std::chrono::|\w+_t{|[}']", "", found[1] or found[2])
    return evaluate(ast.parse(expression, mode="eval").body, path) * float(unit[0] if unit else 1)


def stated(page: str, phrase: str) -> list[float]:
    """Returns the numbers of a phrase, wherever the page wraps its lines. A link counts as its text."""
    text = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", " ".join((ROOT / "docs" / page).read_text(encoding="utf-8").split()))
    found = re.search(NUMBER.join(map(re.escape, phrase.split("{}"))), text)
    assert found, f"docs/{page} no longer has the phrase '{phrase}'. Update its claim in this test"
    parts = found.groups()
    return [float(digits.replace(",", "")) * UNITS.get(unit, 1) for digits, unit in zip(parts[::2], parts[1::2])]


class NumbersTest(unittest.TestCase):
    def test_each_number_is_the_constant_of_the_code(self) -> None:
        for page, claims in CLAIMS.items():
            for phrase, *sources in claims:
                with self.subTest(page=page, phrase=phrase):
                    for number, source in zip(stated(page, phrase), sources, strict=True):
                        self.assertAlmostEqual(number, constant(source), msg=source)
