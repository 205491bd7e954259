"""Whatever copies data is authorized by what it reads and writes, through the DynamoDB API and through gRPC."""

import dataclasses
import itertools
import os
import re
from typing import Any

from secured import KEY_BYTES, Cluster, Keys, SecuredTest, Statement, allow, await_true, deny, policy, protoc, table_arn

from s3_server import BUCKET, S3, Fault, faulty_s3_server

PERMISSION_DENIED = 7
SOURCE, BACKUPS, TARGET = table_arn("secret"), table_arn("secret/backup/*"), table_arn("copy*")
OBJECTS = f"arn:aws:s3:::{BUCKET}"
ONE_KEY = {"ForAnyValue:StringEquals": {"dynamodb:LeadingKeys": "a"}}
NO_READING = [deny("*", SOURCE), deny("dynamodb:Scan", SOURCE), deny("dynamodb:GetItem", SOURCE, Condition=ONE_KEY)]
NO_WRITING = [deny("*", TARGET), deny("dynamodb:PutItem", TARGET)]
DEFINITION = {
    "BillingMode": "PAY_PER_REQUEST",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
}


@dataclasses.dataclass(frozen=True)
class Copy:
    operation: str
    parameters: dict[str, Any]
    method: str
    request: str


def backup() -> Copy:
    return Copy("CreateBackup", {"TableName": "secret", "BackupName": "more"}, "CreateBackup",
                'table: "secret" name: "more"')


def history() -> Copy:
    enabled = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    return Copy("UpdateContinuousBackups", {"TableName": "secret", **enabled}, "UpdateContinuousBackups",
                'table: "secret" enable: true')


def restore(arn: str, native_time: str = "") -> Copy:
    return Copy("RestoreTableFromBackup", {"BackupArn": arn, "TargetTableName": "copy"}, "RestoreTable",
                f'table: "secret" backup: "{arn.rsplit("/", 1)[1]}" target_table: "copy" {native_time}')


def restore_latest() -> Copy:
    parameters = {"SourceTableName": "secret", "TargetTableName": "copy", "UseLatestRestorableTime": True}
    return Copy("RestoreTableToPointInTime", parameters, "RestoreTable", 'table: "secret" target_table: "copy"')


def export(prefix: str) -> Copy:
    return Copy("ExportTableToPointInTime", {"TableArn": SOURCE, "S3Bucket": BUCKET, "S3Prefix": prefix},
                "StartTransfer", f'transfer {{ table {{ name: "secret" }} bucket: "{BUCKET}" prefix: "{prefix}" }}')


def import_from(prefix: str) -> Copy:
    parameters = {"S3BucketSource": {"S3Bucket": BUCKET, "S3KeyPrefix": prefix}, "InputFormat": "CSV",
                  "TableCreationParameters": {"TableName": "copy", **DEFINITION}}
    return Copy("ImportTable", parameters, "StartTransfer",
                f'transfer {{ imports: true table {{ name: "copy" }} bucket: "{BUCKET}" prefix: "{prefix}" }}')


class CopiesTest(SecuredTest):
    on_demand: str
    continuous: str
    s3: S3
    users = itertools.count()

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        cls.s3 = cls.enterClassContext(faulty_s3_server())
        os.environ.update(AWS_ACCESS_KEY_ID="local", AWS_SECRET_ACCESS_KEY="local")
        cluster.commands["coordinator-0"] += ["--backup-location", f"{cluster.directory}/backups",
                                              "--s3-endpoint", cls.s3.url]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.create_table("secret", "id")
        cls.create_table("copy", "id")  # an allowed restore or import fails on it, after its authorization
        cls.dynamodb.update_continuous_backups(**history().parameters)
        cls.dynamodb.create_backup(TableName="secret", BackupName="first")

        def available() -> dict[str, str]:
            listed = cls.dynamodb.list_backups(BackupType="ALL")["BackupSummaries"]
            return {each["BackupType"]: each["BackupArn"] for each in listed if each["BackupStatus"] == "AVAILABLE"}

        await_true(120, lambda: len(available()) == 2, available)
        cls.on_demand, cls.continuous = available()["USER"], available()["SYSTEM"]

    def user(self, *statements: Statement) -> Keys:
        return self.create_user(f"user{next(self.users)}", *statements)

    def denials(self, keys: Keys, copy: Copy) -> tuple[bool, bool]:
        """Returns whether the DynamoDB API and gRPC deny the copy."""
        message = protoc("encode", "coordinator.v1.BackupRequest", copy.request.encode())
        method = f"coordinator.v1.Cluster/{copy.method}"
        return (self.call(keys, copy.operation, **copy.parameters)["outcome"] == "AccessDeniedException",
                self.grpc("coordinator", method, message, self.secret_metadata(keys))[0] == PERMISSION_DENIED)

    def test_a_deny_on_the_source_or_the_target_stops_each_copy(self) -> None:
        payroll = deny("s3:*", f"{OBJECTS}/payroll/*")
        rows = [
            (backup(), [deny("*", SOURCE), deny("*", SOURCE, Condition=ONE_KEY), deny("*", BACKUPS)]),
            (history(), [deny("*", SOURCE), deny("*", BACKUPS)]),
            (restore(self.on_demand), [*NO_READING, deny("*", BACKUPS), *NO_WRITING]),
            (restore(self.on_demand, "time_us: 1"), [deny("*", BACKUPS)]),
            (restore(self.continuous), [*NO_READING, deny("*", BACKUPS), deny("*:RestoreTableToPointInTime")]),
            (restore_latest(), [*NO_READING, *NO_WRITING]),
            (export("payroll"), [*NO_READING, payroll]),
            (export("/payroll/"), [payroll]),
            (import_from("payroll/"), [payroll, deny("s3:*", f"{OBJECTS}/*/one.csv"), *NO_WRITING]),
            (import_from(""), [payroll]),
        ]
        unrelated = [deny("*", table_arn("other*")), deny("*", "arn:aws:s3:::other/*")]
        allowed = self.user(allow("*"), *unrelated)
        for copy, statements in rows:
            with self.subTest(copy=copy):
                self.assertEqual(self.denials(allowed, copy), (False, False))
            for statement in statements:
                with self.subTest(copy=copy, statement=statement):
                    self.assertEqual(self.denials(self.user(allow("*"), statement), copy), (True, True))

    def test_a_restore_needs_allows_for_the_kind_of_its_backup_and_for_the_items_of_its_target(self) -> None:
        backups_only = self.user(allow("dynamodb:RestoreTableFromBackup"), allow("dynamodb:*", TARGET))
        self.assertEqual(self.denials(backups_only, restore(self.on_demand)), (False, False))
        self.assertEqual(self.denials(backups_only, restore(self.continuous)), (True, True))
        own_items = {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": ["a"]}}
        for statement in (allow("dynamodb:Restore*"), allow("*", Condition=own_items), allow("*", TARGET),
                          allow("*", table_arn("secret*"))):
            keys = self.user(statement)
            for copy in (restore(self.on_demand), restore_latest()):
                self.assertEqual(self.denials(keys, copy), (True, True), statement)

    def test_a_schedule_needs_the_right_to_delete_backups_and_its_retention_is_audited(self) -> None:
        self.create_table("ledger", "id")
        keys, times = self.user(allow("*"), deny("dynamodb:DeleteBackup")), ("--every", "1d", "--keep", "5s")
        for subject in ("ledger", "--all"):
            self.assertIn("DeleteBackup", self.ringctl(keys, "backup", "schedule", subject, *times).stderr)
        self.assertEqual(self.ringctl(self.user(allow("*")), "backup", "schedule", "ledger", *times).returncode, 0)
        self.assertEqual(self.audit("--event", "ScheduleBackups")[-1]["requestParameters"]["keepSeconds"], "5")

    def test_the_tags_of_a_table_deny_access_to_its_backups_but_never_allow_it(self) -> None:
        self.create_table("tagged", "id", Tags=[{"Key": "team", "Value": "pay"}])
        arn = self.dynamodb.create_backup(TableName="tagged", BackupName="kept")["BackupDetails"]["BackupArn"]
        tagged = {"StringEquals": {"aws:ResourceTag/team": "pay"}}
        for keys in (self.user(allow("*"), deny("*", Condition=tagged)), self.user(allow("*", Condition=tagged))):
            self.assertEqual(self.call(keys, "DeleteBackup", BackupArn=arn)["outcome"], "AccessDeniedException")
            self.assertIn("permission denied", self.ringctl(keys, "backup", "delete", arn).stderr)

    def test_one_right_suffices_to_back_up_the_cluster(self) -> None:
        created = self.ringctl(self.user(allow("ringleader:BackUpCluster")), "backup", "create", "--all")
        self.assertIn("available", created.stdout, created.stderr)

    def test_the_export_of_a_missing_table_says_so(self) -> None:
        answer = self.call(self.root, "ExportTableToPointInTime", TableArn=table_arn("missing"), S3Bucket=BUCKET)
        self.assertEqual(answer["outcome"], "TableNotFoundException")

    def test_a_prefix_of_a_bucket_suffices_and_is_audited(self) -> None:
        keys = self.user(allow(["dynamodb:*", "ringleader:ManageTransfers"]), allow("s3:*", f"{OBJECTS}/team/*"))
        for copy, is_denied in ((export("team"), False), (import_from("team/2024"), False), (export(""), True),
                                (import_from("team"), True), (export("teams"), True)):
            self.assertEqual(self.denials(keys, copy), (is_denied, is_denied), copy)
        events = self.audit("--user", keys.key_id, "--event", "ImportTable")
        self.assertEqual([event["requestParameters"]["s3KeyPrefix"] for event in events], ["team/2024"] * 2)

    def test_the_temporary_table_of_an_export_is_closed(self) -> None:
        keys = self.user(allow("*"), deny("*", SOURCE))
        self.dynamodb.put_item(TableName="secret", Item={"id": {"S": "a"}, "pay": {"S": "confidential"}})
        outage = Fault("PUT .*held/", count=10 ** 6, status=503, code="SlowDown")
        self.s3.faults.append(outage)
        self.addCleanup(self.s3.faults.clear)
        started = self.dynamodb.export_table_to_point_in_time(**export("held").parameters)
        table = "export-" + started["ExportDescription"]["ExportArn"].rsplit("/", 1)[1]
        await_true(120, lambda: outage.count < 10 ** 6, lambda: self.s3.requests)
        request = protoc("encode", "coordinator.v1.TableRequest", f'name: "{table}"'.encode())
        _, answer = self.grpc("coordinator", "coordinator.v1.Cluster/DescribeTable", request,
                              self.secret_metadata(keys))
        table_id = re.findall(r"\bid: (\d+)", protoc("decode", "coordinator.v1.TableResponse", answer).decode())[0]
        get = protoc("encode", "data.v1.Request", f"table_id: {table_id} get {{ key: {KEY_BYTES} }}".encode())

        def read(reader: Keys) -> str:
            _, response = self.grpc("node", "data.v1.Data/Execute", get, {"ringleader-ticket": self.ticket(reader)})
            return protoc("decode", "data.v1.Response", response).decode()

        await_true(60, lambda: "confidential" in read(self.root), lambda: read(self.root))
        await_true(60, lambda: "ERROR_UNAVAILABLE" not in read(keys), lambda: read(keys))
        self.assertIn("ERROR_PERMISSION_DENIED", read(keys))
        stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
        self.assertEqual(self.call(keys, "UpdateTable", TableName=table, StreamSpecification=stream)["outcome"],
                         "AccessDeniedException")

    def test_a_resource_policy_stops_copies_and_is_not_restored(self) -> None:
        keys = self.user(allow("*"))
        self.call(self.root, "PutResourcePolicy", ResourceArn=SOURCE, Policy=policy(deny("*", SOURCE, Principal="*")))
        self.addCleanup(self.call, self.root, "DeleteResourcePolicy", ResourceArn=SOURCE)
        for copy in (backup(), restore(self.on_demand), restore_latest(), export("team")):
            self.assertEqual(self.denials(keys, copy), (True, True), copy)
        arn = self.dynamodb.create_backup(TableName="secret", BackupName="guarded")["BackupDetails"]["BackupArn"]
        await_true(120, lambda: self.ringctl(self.root, "backup", "restore", arn, "restored").returncode == 0,
                   lambda: "the backup cannot be restored")
        found = self.call(self.root, "GetResourcePolicy", ResourceArn=table_arn("restored"))
        self.assertEqual(found["outcome"], "PolicyNotFoundException")
