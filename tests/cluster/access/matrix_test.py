"""Tries every RPC and every operation with each kind of bad caller. The lists of RPCs and operations are read from
the sources, so a new one fails here until it has a row. copies_test.py has the table of copies."""

import base64
import dataclasses
import glob
import hmac
import json
import re
import subprocess
import urllib.parse
from typing import Any

from secured import ACCOUNT, BIN, KEY_BYTES, ROOT, Keys, SecuredTest, allow, deny, policy, protoc, table_arn, trust

OK, PERMISSION_DENIED, UNAUTHENTICATED = 0, 7, 16
SESSION, RELAY, RELAYED = (f"cache.v1.Cache/{name}" for name in ("Session", "Relay", "RelayedSession"))
KEY = {"id": {"S": "a"}}
TABLE = {"TableName": "pets"}
OPEN = "open { takes_revocations: true }"
BUCKET = 'bucket: "toys"'
BUCKET_KEY = f'{BUCKET} key: "a"'
LOCK = 'lock { name: "a" table: "kennels" }'
SELECT = {"Statement": "SELECT * FROM pets WHERE id = 'a'"}

# A client's request for each RPC, as its type and text. None: no client may call the RPC.
RPCS: dict[str, tuple[str, str] | None] = {
    "coordinator.v1.Cluster/Watch": ("coordinator.v1.WatchRequest", ""),
    "coordinator.v1.Cluster/CreateTable": ("coordinator.v1.CreateTableRequest", 'name: "other"'),
    "coordinator.v1.Cluster/DescribeTable": ("coordinator.v1.TableRequest", 'name: "pets"'),
    "coordinator.v1.Cluster/DeleteTable": ("coordinator.v1.TableRequest", 'name: "pets"'),
    "coordinator.v1.Cluster/UpdateTable": ("coordinator.v1.UpdateTableRequest", 'name: "pets"'),
    "coordinator.v1.Cluster/ListStreams": ("coordinator.v1.ListStreamsRequest", ""),
    "coordinator.v1.Cluster/ListTables": ("coordinator.v1.ListTablesRequest", ""),
    "coordinator.v1.Cluster/DrainNode": ("coordinator.v1.NodeRequest", "node: 1"),
    "coordinator.v1.Cluster/UndrainNode": ("coordinator.v1.NodeRequest", "node: 1"),
    "coordinator.v1.Cluster/RemoveNode": ("coordinator.v1.NodeRequest", "node: 1"),
    "coordinator.v1.Cluster/MovePartition": ("coordinator.v1.MovePartitionRequest", "partition: 1"),
    "coordinator.v1.Cluster/TransferPartition": ("coordinator.v1.TransferRequest", "partition: 1"),
    "coordinator.v1.Cluster/DiscardStream": ("coordinator.v1.DiscardStreamRequest", "stream: 999999"),
    "coordinator.v1.Cluster/SplitPartition": ("coordinator.v1.SplitPartitionRequest", "partition: 999"),
    "coordinator.v1.Cluster/Status": ("coordinator.v1.StatusRequest", ""),
    "coordinator.v1.Cluster/RaiseClusterVersion": ("coordinator.v1.RaiseVersionRequest", ""),
    "coordinator.v1.Cluster/SetReplicas": ("coordinator.v1.SetReplicasRequest", "replicas: 7"),
    "coordinator.v1.Cluster/AddCoordinator": ("coordinator.v1.CoordinatorRequest", 'address: "none"'),
    "coordinator.v1.Cluster/RemoveCoordinator": ("coordinator.v1.CoordinatorRequest", "id: 9"),
    "coordinator.v1.Cluster/ConfirmMove": ("coordinator.v1.ConfirmMoveRequest", ""),
    "coordinator.v1.Cluster/Recover": ("coordinator.v1.RecoverRequest", ""),
    **{
        f"coordinator.v1.Cluster/{name}": ("coordinator.v1.BackupRequest", 'table: "pets" target_table: "other"')
        for name in (
            "CreateBackup",
            "DescribeBackup",
            "ListBackups",
            "DeleteBackup",
            "VerifyBackup",
            "RestoreTable",
            "DescribeRestore",
            "StartTransfer",
            "DescribeTransfer",
            "ListTransfers",
            "UpdateContinuousBackups",
            "DescribeContinuousBackups",
            "ListJobs",
            "DescribeJob",
            "CancelJob",
            "BackUpCluster",
            "RestoreCluster",
            "RestoreRedisDatabase",
            "ScheduleBackups",
            "AcceptBackupLocation",
            "ReadItemHistory",
            "BeginSnapshot",
            "ReadSnapshot",
            "EndSnapshot",
        )
    },
    # An empty message is a valid request of any type.
    **{
        f"coordinator.v1.Triggers/{name}": ("coordinator.v1.StatusRequest", "")
        for name in ("CreateTrigger", "ListTriggers", "GetTrigger", "UpdateTrigger", "PauseTrigger", "ResumeTrigger",
                     "ReplayTrigger", "DeleteTrigger")
    },
    **{
        f"coordinator.v1.Regions/{name}": ("coordinator.v1.StatusRequest", "")
        for name in ("AddRegion", "RemoveRegion", "ListRegions", "AddReplica", "RemoveReplica", "HashReplica",
                     "DescribeReplica", "InviteReplica", "ExchangeReports", "WriteReplica")
    },
    "coordinator.v1.Diagnosis/Inspect": ("coordinator.v1.StatusRequest", ""),
    "node.v1.Inspector/Describe": None,
    "node.v1.Merge/ReadCopy": None,
    "node.v1.StreamWatch/AwaitRecords": None,
    "coordinator.v1.Workers/Assign": None,
    "coordinator.v1.Membership/Register": None,
    "coordinator.v1.Membership/RelayRegister": None,
    "coordinator.v1.Membership/RelayAttend": None,
    "coordinator.v1.Detours/Exchange": None,
    "node.v1.Contact/Check": None,
    "node.v1.Identity/Describe": None,
    "coordinator.v1.Membership/Attend": None,
    "coordinator.v1.Formation/Hello": None,
    "coordinator.v1.Formation/Rejoin": None,
    "access.v1.Access/Ticket": ("access.v1.TicketRequest", ""),
    "access.v1.Access/Call": ("access.v1.CallRequest", 'action: "ListUsers"'),
    "access.v1.Access/Audit": ("audit.v1.SearchRequest", ""),
    "access.v1.Access/Watch": None,
    "access.v1.Access/Forward": None,
    "audit.v1.Trail/Search": None,
    "audit.v1.Relay/Store": None,
    "coordinator.v1.Gateways/Report": None,
    "coordinator.v1.Gateways/List": None,
    "coordinator.v1.Gateways/ReportTraffic": None,
    "coordinator.v1.Gateways/GetTraffic": None,
    "coordinator.v1.NodeCaches/Describe": ("coordinator.v1.StatusRequest", ""),
    "coordinator.v1.CacheClients/ListCacheClients": ("coordinator.v1.StatusRequest", ""),
    "coordinator.v1.CacheClients/BlockCacheClient": ("coordinator.v1.StatusRequest", ""),
    "cache.v1.Holders/Update": None,
    "cache.v1.Cache/Status": ("cache.v1.StatusRequest", ""),
    **{
        method: ("cache.v1.ToNode", f"{OPEN} fills {{ request {{ table_id: 1 get {{ key: {KEY_BYTES} }} }} }}")
        for method in (SESSION, RELAY)
    },
    RELAYED: None,
    "data.v1.Data/Execute": ("data.v1.Request", f'table_name: "pets" get {{ key: {KEY_BYTES} }}'),
    "data.v1.Data/Exchange": ("data.v1.RequestFrame", f'requests {{ table_name: "pets" get {{ key: {KEY_BYTES} }} }}'),
    **{
        f"kv.v1.KeyValue/{name}": (f"kv.v1.{name}Request", text)
        for name, text in {
            **dict.fromkeys(("Get", "Put", "Delete", "Increment", "Touch", "Watch"), BUCKET_KEY),
            **dict.fromkeys(("List", "Page", "DeletePrefix", "WatchPrefix", "Changes"), f'{BUCKET} prefix: "a"'),
            **dict.fromkeys(("Commit", "BatchWrite"), f'{BUCKET} writes {{ key: "a" }}'),
            **dict.fromkeys(("Lock", "WatchLock"), LOCK),
            **dict.fromkeys(("Renew", "Unlock"), f"holding {{ {LOCK} holder: 1 }}"),
            "OpenBucket": 'bucket: "absent"',  # the cluster map shows those that exist
            "BatchGet": f'{BUCKET} keys: "a"',
            "Update": f'{BUCKET_KEY} value: "v"',
            "Keep": f"{BUCKET_KEY} owner: 1",
        }.items()
    },
    **dict.fromkeys(("kv.v1.KeyValue/Calls", "kv.v1.KeyValue/Exchange"),
                    ("kv.v1.CallsRequest", r'calls { method: "Get" request: "\n\x04toys\x12\x01a" }')),
}
NEEDS_NO_PERMISSION = {"coordinator.v1.Cluster/Watch", "access.v1.Access/Ticket"}
FOR_NODES = {
    "coordinator.v1.Cluster/Watch",
    "coordinator.v1.Membership/Register",
    "coordinator.v1.Membership/Attend",
    "coordinator.v1.Membership/RelayRegister",
    "coordinator.v1.Membership/RelayAttend",
    "coordinator.v1.Formation/Hello",
    "coordinator.v1.Gateways/ReportTraffic",
    "access.v1.Access/Watch",
}
# These answer a refusal in a message.
ANSWERS = {
    "access.v1.Access/Call": "access.v1.CallResponse",
    SESSION: "cache.v1.ToClient",
    RELAY: "cache.v1.ToClient",
    "data.v1.Data/Execute": "data.v1.Response",
    "data.v1.Data/Exchange": "data.v1.ResponseFrame",
    "kv.v1.KeyValue/Calls": "kv.v1.CallsResponse",
    "kv.v1.KeyValue/Exchange": "kv.v1.CallsResponse",
}

# The content of each operation of a native request. The table has id 1, and its stream id 2.
NATIVE_OPERATIONS = {
    "get": f"key: {KEY_BYTES}",
    "put": f"item: {KEY_BYTES}",
    "delete": f"key: {KEY_BYTES}",
    "update": f"key: {KEY_BYTES}",
    "query": "",
    "scan": "",
    "search": "",
    "check": f"key: {KEY_BYTES}",
    "read_changes": "table: 1 stream: 2 shard: 1",
    "transact_write": f'actions {{ table_name: "pets" put {{ item: {KEY_BYTES} }} }}',
    "transact_get": f'gets {{ table_name: "pets" get {{ key: {KEY_BYTES} }} }}',
    "deliver_index": "",
    "internal": "",
}

# The cluster has no backup location, so these fail after they are authorized.
BACKUP = {"BackupArn": table_arn("pets") + "/backup/01700000000000-0123abcd"}
BACKUP_OPERATIONS: dict[str, dict[str, Any]] = {
    "CreateBackup": {**TABLE, "BackupName": "first"},
    "DescribeBackup": BACKUP,
    "DeleteBackup": BACKUP,
    "ExportTableToPointInTime": {"TableArn": table_arn("pets"), "S3Bucket": "exports"},
    "DescribeExport": {"ExportArn": BACKUP["BackupArn"].replace("backup", "export")},
    "DescribeImport": {"ImportArn": BACKUP["BackupArn"].replace("backup", "import")},
    "ImportTable": {
        "S3BucketSource": {"S3Bucket": "exports"},
        "InputFormat": "CSV",
        "TableCreationParameters": {
            "TableName": "other",
            "BillingMode": "PAY_PER_REQUEST",
            "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        },
    },
    "RestoreTableFromBackup": {**BACKUP, "TargetTableName": "other"},
    "RestoreTableToPointInTime": {
        "SourceTableName": "pets",
        "TargetTableName": "other",
        "UseLatestRestorableTime": True,
    },
    "UpdateContinuousBackups": {**TABLE, "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}},
}

# STREAM, SHARD and ITERATOR stand for those of the table.
HTTP_OPERATIONS: dict[str, dict[str, Any]] = {
    "GetItem": {**TABLE, "Key": KEY},
    "PutItem": {**TABLE, "Item": KEY},
    "DeleteItem": {**TABLE, "Key": KEY},
    "UpdateItem": {**TABLE, "Key": KEY},
    "Scan": TABLE,
    "SearchVectors": {**TABLE, "IndexName": "absent", "SearchVector": [{"N": "1"}], "TopK": 1},
    "Query": {**TABLE, "KeyConditionExpression": "id = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}},
    "BatchGetItem": {"RequestItems": {"pets": {"Keys": [KEY]}}},
    "BatchWriteItem": {"RequestItems": {"pets": [{"PutRequest": {"Item": KEY}}]}},
    "TransactWriteItems": {"TransactItems": [{"Put": {**TABLE, "Item": KEY}}]},
    "TransactGetItems": {"TransactItems": [{"Get": {**TABLE, "Key": KEY}}]},
    "ExecuteStatement": SELECT,
    "BatchExecuteStatement": {"Statements": [SELECT]},
    "ExecuteTransaction": {"TransactStatements": [SELECT]},
    "ListStreams": {},
    "DescribeStream": {"StreamArn": "STREAM"},
    "GetRecords": {"ShardIterator": "ITERATOR"},
    "GetShardIterator": {"StreamArn": "STREAM", "ShardId": "SHARD", "ShardIteratorType": "TRIM_HORIZON"},
    "CreateTable": {
        "TableName": "other",
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    },
    "DescribeTable": TABLE,
    "DeleteTable": TABLE,
    "ListTables": {},
    "UpdateTable": {**TABLE, "DeletionProtectionEnabled": True},
    "UpdateTimeToLive": {**TABLE, "TimeToLiveSpecification": {"AttributeName": "until", "Enabled": True}},
    "DescribeTimeToLive": TABLE,
    "DescribeKinesisStreamingDestination": TABLE,
    **{f"{verb}KinesisStreamingDestination": {**TABLE, "StreamArn": f"arn:aws:kinesis:us-east-1:{ACCOUNT}:stream/s"}
       for verb in ("Enable", "Disable", "Update")},
    "ListGlobalTables": {},
    "DescribeContributorInsights": TABLE,
    "ListContributorInsights": {},
    "UpdateContributorInsights": {**TABLE, "ContributorInsightsAction": "DISABLE"},
    "DescribeContinuousBackups": TABLE,
    "DescribeLimits": {},
    "DescribeEndpoints": {},
    "TagResource": {"ResourceArn": table_arn("pets"), "Tags": [{"Key": "a", "Value": "b"}]},
    "UntagResource": {"ResourceArn": table_arn("pets"), "TagKeys": ["a"]},
    "ListTagsOfResource": {"ResourceArn": table_arn("pets")},
    "ListBackups": {},
    "ListExports": {},
    "ListImports": {},
    "PutResourcePolicy": {"ResourceArn": table_arn("pets"), "Policy": policy(deny("dynamodb:None", Principal="*"))},
    "GetResourcePolicy": {"ResourceArn": table_arn("pets")},
    "DeleteResourcePolicy": {"ResourceArn": table_arn("pets")},
    **BACKUP_OPERATIONS,
}
STREAM_OPERATIONS = {"ListStreams", "DescribeStream", "GetShardIterator", "GetRecords"}

# A value for each required parameter of the IAM and STS actions. Other names get the value 123456.
IAM_VALUES = {"RoleArn": f"arn:aws:iam::{ACCOUNT}:role/open", "Status": "Active", "PolicyDocument": policy(allow("*"))}
NEEDS_NO_POLICY = {"GetCallerIdentity", "GetSessionToken"}


def source(path: str) -> str:
    with open(f"{ROOT}/{path}", encoding="utf-8") as file:
        return file.read()


class MatrixTest(SecuredTest):
    callers: dict[str, Keys | None]
    tickets: dict[str, str]
    allowed: Keys

    def setUp(self) -> None:
        if hasattr(MatrixTest, "callers"):
            return
        self.create_table("pets", "id", StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        self.iam.create_role(RoleName="open", AssumeRolePolicyDocument=trust("*"))
        allowed = MatrixTest.allowed = self.create_user("allowed", allow("*"))
        for name, text in (("OpenBucket", f"{BUCKET} ordered: true history: true"), ("Lock", LOCK)):
            message = protoc("encode", f"kv.v1.{name}Request", text.encode())
            status, _ = self.grpc("coordinator", f"kv.v1.KeyValue/{name}", message, self.secret_metadata(allowed))
            self.assertEqual(status, OK)
        revoked = self.create_user("revoked", allow("*"))
        denied = self.create_user("denied", allow("*"), deny("*"))
        nobody = self.create_user("nobody")
        expired = subprocess.check_output(
            [f"{BIN}/access-client", "expired-token", f"{self.cluster.secrets}/coordinator", allowed.key_id], text=True
        ).split()
        MatrixTest.tickets = {
            "none": "",
            "wrong": self.ticket(allowed).rsplit(".", 1)[0] + "." + self.ticket(denied).rsplit(".", 1)[1],
            "expired": self.expired_ticket(allowed),
            "revoked": self.ticket(revoked),
            "denied": self.ticket(denied),
            "unlisted": self.ticket(nobody),
        }
        self.iam.update_access_key(UserName="revoked", AccessKeyId=revoked.key_id, Status="Inactive")
        self.await_node()
        MatrixTest.callers = {
            "none": None,
            "wrong": dataclasses.replace(allowed, secret=denied.secret),
            "expired": Keys(*expired),
            "revoked": revoked,
            "denied": denied,
            "unlisted": nobody,
        }

    def expired_ticket(self, keys: Keys) -> str:
        """Returns a correctly signed ticket of temporary credentials that have expired."""
        with open(f"{self.cluster.secrets}/coordinator/access.keys", encoding="ascii") as file:
            master = bytes.fromhex(file.read().split()[-1])
        key = hmac.digest(hmac.digest(b"", master, "sha256"), b"ringleader ticket\1", "sha256")
        body = f'identity {{ key_id: "{keys.key_id}" temporary_key_id: "ASIA" expires_s: 1 }} expires_s: 99999999999'
        signed = b"1.1." + base64.urlsafe_b64encode(protoc("encode", "access.v1.TicketBody", body.encode())).rstrip(
            b"="
        )
        return (signed + b"." + base64.urlsafe_b64encode(hmac.digest(key, signed, "sha256")).rstrip(b"=")).decode()

    def outcome(self, server: str, method: str, message: bytes, metadata: dict[str, str]) -> int:
        status, answer = self.grpc(server, method, message, metadata)
        if status != OK or method not in ANSWERS:
            return status
        text = protoc("decode", ANSWERS[method], answer).decode()
        if code := re.search(r"^  code: (\d+)$", text, re.MULTILINE):
            return int(code[1])
        if "ERROR_UNAUTHENTICATED" in text:
            return UNAUTHENTICATED
        return PERMISSION_DENIED if "ERROR_PERMISSION_DENIED" in text or '"AccessDenied"' in text else OK

    def check_refused(self, method: str, message: bytes) -> None:
        servers = {"data": ["coordinator", "node"], "cache": ["node"]}.get(method.split(".")[0], ["coordinator"])
        for server in ["coordinator"] if method == RELAY else servers:
            for name, keys in self.callers.items():
                is_known = name in ("denied", "unlisted")
                if is_known and method in NEEDS_NO_PERMISSION:
                    continue
                metadata = (
                    {"ringleader-ticket": self.tickets[name], "ringleader-node": "1"}
                    if server == "node" or method == RELAY
                    else self.secret_metadata(keys)
                    if keys
                    else {}
                )
                with self.subTest(method=method, server=server, caller=name, message=message):
                    self.assertEqual(
                        self.outcome(server, method, message, metadata),
                        PERMISSION_DENIED if is_known else UNAUTHENTICATED,
                    )

    def test_every_rpc_refuses_bad_callers(self) -> None:
        declared = set()
        for path in glob.glob("proto/ringleader/*/v1/*.proto", root_dir=ROOT):
            for service, body in re.findall(r"^service (\w+) \{(.*?)^\}", source(path), re.S | re.M):
                declared |= {f"{path.split('/')[2]}.v1.{service}/{name}" for name in re.findall(r"rpc (\w+)", body)}
        self.assertEqual(declared, set(RPCS))
        for method, row in RPCS.items():
            if row is not None:
                self.check_refused(method, protoc("encode", row[0], row[1].encode()))

    def test_cached_queries_refuse_bad_callers_and_a_relay_has_no_rights_of_its_own(self) -> None:
        fill = protoc("encode", "cache.v1.ToNode", f"{OPEN} fills {{ request {{ table_id: 1 query {{}} }} }}".encode())
        for method in (SESSION, RELAY):
            self.check_refused(method, fill)
        for role in ("coordinator", "gateway"):
            self.assertEqual(self.grpc("node", RELAYED, fill, {}, role)[0], UNAUTHENTICATED)
        invalid_argument, unavailable = 3, 14
        for node, status in ((self.cluster.node_addresses["node-0"], invalid_argument), ("99", unavailable)):
            self.assertEqual(self.grpc("coordinator", RELAY, fill, {"ringleader-node": node})[0], status)

    def test_a_certificate_of_the_wrong_role_is_refused_even_with_the_root_key(self) -> None:
        root = self.secret_metadata(self.root)
        for method, row in [*RPCS.items(), ("replication.v1.Lanes/Control", None)]:
            with self.subTest(method=method):
                if row is None:
                    self.assertEqual(
                        [self.grpc(server, method, b"", root)[0] for server in ("node", "coordinator")],
                        [PERMISSION_DENIED] * 2,
                    )
                if method not in FOR_NODES:
                    self.assertEqual(self.grpc("coordinator", method, b"", root, role="node")[0], PERMISSION_DENIED)

    def test_every_native_operation_refuses_bad_callers(self) -> None:
        operations = source("proto/ringleader/data/v1/data.proto").split("oneof operation {")[1].split("}")[0]
        self.assertEqual(set(re.findall(r"\w+ (\w+) = \d+;", operations)), set(NATIVE_OPERATIONS))
        root = {"ringleader-ticket": self.ticket(self.root)}
        allowed = {"ringleader-ticket": self.ticket(self.allowed)}
        for name, content in NATIVE_OPERATIONS.items():
            message = protoc("encode", "data.v1.Request", f'table_name: "pets" {name} {{ {content} }}'.encode())
            self.check_refused("data.v1.Data/Execute", message)
            is_internal = name in ("deliver_index", "internal")
            self.assertEqual(
                self.outcome("node", "data.v1.Data/Execute", message, root if is_internal else allowed),
                PERMISSION_DENIED if is_internal else OK,
                name,
            )

    def test_tickets_and_forwarding_marks_give_no_administration(self) -> None:
        status = "coordinator.v1.Cluster/Status"
        root = self.secret_metadata(self.root)
        self.assertEqual(self.grpc("coordinator", status, b"", root)[0], OK)
        self.assertEqual(
            self.grpc("coordinator", status, b"", {"ringleader-ticket": self.ticket(self.root)})[0], UNAUTHENTICATED
        )
        self.assertEqual(
            self.grpc("coordinator", status, b"", {**root, "ringleader-passed-on": "1"})[0], PERMISSION_DENIED
        )

    def test_every_dynamodb_operation_refuses_bad_callers(self) -> None:
        self.assertEqual(
            set(re.findall(r"(?m)^OPERATION\((\w+),", source("lib/dynamodb/request/operation_list.inc"))),
            set(HTTP_OPERATIONS),
        )
        streams = self.client("dynamodbstreams", self.root)
        stream = self.dynamodb.describe_table(**TABLE)["Table"]["LatestStreamArn"]
        shard = streams.describe_stream(StreamArn=stream)["StreamDescription"]["Shards"][0]["ShardId"]
        iterator = streams.get_shard_iterator(StreamArn=stream, ShardId=shard, ShardIteratorType="LATEST")[
            "ShardIterator"
        ]
        errors = {
            "none": "MissingAuthenticationToken",
            "wrong": "InvalidSignature",
            "expired": "ExpiredToken",
            "revoked": "UnrecognizedClient",
            "denied": "AccessDenied",
            "unlisted": "AccessDenied",
        }
        for operation, parameters in HTTP_OPERATIONS.items():
            body = (
                json.dumps(parameters).replace("STREAM", stream).replace("SHARD", shard).replace("ITERATOR", iterator)
            )
            target = f"DynamoDB{'Streams' if operation in STREAM_OPERATIONS else ''}_20120810.{operation}"
            headers = {"X-Amz-Target": target, "Content-Type": "application/x-amz-json-1.0"}
            for name, keys in self.callers.items():
                with self.subTest(operation=operation, caller=name):
                    self.assertIn(errors[name], self.post("dynamodb", headers, body, keys))
            if operation in BACKUP_OPERATIONS:
                self.assertIn("--backup-location", self.post("dynamodb", headers, body, self.allowed), operation)
            elif "Kinesis" in operation and "StreamArn" in parameters:
                # This cluster has no Kinesis endpoint. triggers_test.py has the calls that succeed.
                self.assertRegex(self.post("dynamodb", headers, body, self.allowed),
                                 "ValidationException|ResourceNotFoundException", operation)
            elif operation == "SearchVectors":  # tenants_test.py has the calls that succeed
                self.assertIn("specified index: absent", self.post("dynamodb", headers, body, self.allowed))
            elif operation not in ("DeleteTable", "CreateTable"):
                self.assertNotRegex(
                    self.post("dynamodb", headers, body, self.allowed), "__type|AccessDenied", operation
                )
        self.assertEqual(self.dynamodb.list_tables()["TableNames"], ["kennels", "pets", "toys"])

    def test_every_iam_action_refuses_bad_callers(self) -> None:
        rows = re.findall(
            r'\{"(iam|sts|ringleader):(\w+)",[^"}]*(?:"([^}]*)")?\}', source("lib/access/iam/actions.cc")
        )
        self.assertEqual(len(rows), len(re.findall(r'\{"\w+:\w+"', source("lib/access/iam/actions.cc"))))
        self.assertGreater(len(rows), 60)
        errors = {
            "none": "MissingAuthenticationToken",
            "wrong": "SignatureDoesNotMatch",
            "expired": "ExpiredToken",
            "revoked": "InvalidClientTokenId",
            "denied": "AccessDenied",
            "unlisted": "AccessDenied",
        }
        for service, action, names in rows:
            if action == "AssumeRoleWithWebIdentity":  # it has no signature; see web_identity_test.py
                continue
            required = [name.replace("[]", ".member.1") for name in names.replace('"', "").split() if name[-1] != "?"]
            parameters = {name: IAM_VALUES.get(name, "123456") for name in required}
            if parameters.pop("Tags.member.1", None):
                parameters |= {"Tags.member.1.Key": "a", "Tags.member.1.Value": "b"}
            body = urllib.parse.urlencode({"Action": action, **parameters})
            for name, keys in self.callers.items():
                is_allowed = (name == "unlisted" and service == "sts") or (
                    name == "denied" and action in NEEDS_NO_POLICY
                )
                answer = self.post(
                    "sts" if service == "sts" else "iam",
                    {"Content-Type": "application/x-www-form-urlencoded"},
                    body,
                    keys,
                )
                with self.subTest(action=action, caller=name):
                    self.assertIn(f"<{action}Result>" if is_allowed else f"<Code>{errors[name]}</Code>", answer)
