"""Protects the job runner: jobs resume, are canceled, run on a schedule, and cover a whole cluster."""

import json
import shutil
import tempfile
import unittest

import boto3
import redis
from backup_cluster import BackupCluster
from cluster import free_port
from endpoint import await_true, definitions, index, key_schema, strings
from s3_server import BUCKET, Fault, faulty_s3_server

READ_PETS = {"Effect": "Allow", "Action": "dynamodb:GetItem", "Resource": "arn:aws:dynamodb:*:*:table/pets"}


def with_gateways(cluster):
    """Returns a function that makes boto3 clients, and the Redis port."""
    port, redis_port = free_port(), free_port()
    cluster.commands["coordinator-0"] += ["--dynamodb-listen", f"127.0.0.1:{port}",
                                          "--redis-listen", f"127.0.0.1:{redis_port}"]

    def client(service, keys=None):
        if not cluster.secure:
            return boto3.client(service, endpoint_url=f"http://127.0.0.1:{port}")
        key_id, secret = keys or cluster.root_keys()
        return boto3.client(service, endpoint_url=f"https://127.0.0.1:{port}", aws_access_key_id=key_id,
                            aws_secret_access_key=secret, verify=f"{cluster.secrets}/client/ca.pem")

    return client, redis_port


class ParallelScanTest(unittest.TestCase):
    def test_a_backup_in_segments_is_exact_across_a_split_and_a_restart(self) -> None:
        s3, numbers = self.enterContext(faulty_s3_server()), list(range(1200))
        cluster = self.enterContext(BackupCluster(f"s3://{BUCKET}/b", "--s3-endpoint", s3.url, nodes=3, partitions=4))
        cluster.ringctl("table", "create", "orders", "--key", "id")
        lines = (json.dumps({"id": f"order-{number}", "text": "x" * 10_000}) for number in numbers)
        cluster.ringctl("--timeout-ms", "60000", "import", "orders", "-", stdin="\n".join(lines), seconds=300)
        outage = Fault("PUT .*items-000001", count=10 ** 6, status=403, code="AccessDenied")
        s3.faults.append(outage)
        cluster.ringctl("backup", "create", "orders", "--no-wait")
        await_true(180, lambda: "AccessDenied" in cluster.job("backup")["error"], lambda: cluster.job("backup"))
        cluster.put_orders(*range(2000, 2005))
        cluster.ringctl("partition", "split", "2")
        cluster.kill("coordinator-0")
        outage.count = 0
        cluster.start("coordinator-0")
        await_true(180, lambda: "available" in cluster.ringctl("backup", "list", check=False).stdout, cluster.warnings)
        cluster.ringctl("backup", "restore", cluster.json("backup", "list")[0]["arn"], "copy")
        self.assertEqual(cluster.orders("copy"), numbers)


class ResumeTest(unittest.TestCase):
    def setUp(self):
        self.s3 = self.enterContext(faulty_s3_server())
        self.cluster = BackupCluster(f"s3://{BUCKET}/b", "--s3-endpoint", self.s3.url, coordinators=3)
        self.client, _ = with_gateways(self.cluster)
        self.enterContext(self.cluster)

    def await_job(self, kind, condition):
        def holds():
            listed = self.cluster.ringctl("--output", "json", "job", "list", check=False)
            return listed.returncode == 0 and condition([job for job in json.loads(listed.stdout)
                                                         if job["kind"] == kind][-1])

        await_true(180, holds, lambda: self.cluster.ringctl("job", "list").stdout)

    def test_a_restore_outlasts_an_outage_and_resumes_under_a_new_leader(self):
        cluster = self.cluster
        cluster.record_orders(0)
        for number in (1, 2, 3):
            cluster.put_orders(number)
            cluster.ringctl("backup", "continuous", "orders")  # each pass writes one file
        # The third file is refused until the test has seen the error, so the leader dies in the middle.
        outage = Fault("GET .*changes-000002", count=10 ** 6, status=403, code="AccessDenied")
        self.s3.faults.append(outage)
        cluster.ringctl("backup", "restore", "orders", "copy", "--time", "latest", "--no-wait")
        self.await_job("restore", lambda job: "AccessDenied" in job["alarm"])
        self.assertEqual(cluster.job("restore")["progress"], "50%")
        cluster.kill(cluster.metadata_leader())
        self.await_job("restore", lambda job: job["state"] == "running" and job["progress"] == "50%")
        # The verifier reads the files too, so only a missing file shows that the restore does not.
        self.s3.faults.append(Fault("GET .*items-000000", count=10 ** 6, status=403, code="AccessDenied"))
        outage.count = 0
        self.await_job("restore", lambda job: job["state"] == "succeeded")
        self.assertEqual(cluster.orders("copy"), [0, 1, 2, 3])

    def test_a_restore_that_reads_several_files_at_once_resumes_without_a_gap(self) -> None:
        cluster, numbers = self.cluster, list(range(14_000))
        cluster.ringctl("table", "create", "orders", "--key", "shop", "--sort", "id")
        # Half of the items share a partition key, and so a write session.
        lines = (json.dumps({"shop": str(max(number, 7000)), "id": f"order-{number}", "text": "x" * 1000})
                 for number in numbers)
        cluster.ringctl("--timeout-ms", "60000", "import", "orders", "-", stdin="\n".join(lines), seconds=300)
        arn = cluster.json("backup", "create", "orders")[0]["arn"]
        outage = Fault("GET .*items-000002", count=10 ** 6, status=403, code="AccessDenied")
        self.s3.faults.append(outage)
        cluster.ringctl("backup", "restore", arn, "copy", "--no-wait")
        self.await_job("restore", lambda job: "AccessDenied" in job["error"] and job["progress"] == "50%")
        cluster.kill(cluster.metadata_leader())
        outage.count = 0
        self.await_job("restore", lambda job: job["state"] == "succeeded")
        self.assertEqual(cluster.orders("copy"), numbers)

    def test_an_import_waits_for_its_bucket_and_can_be_canceled(self):
        for number in (1, 2):
            self.s3.objects[f"in/{number}.json"] = json.dumps({"Item": strings(id=f"order-{number}")}).encode()
        outage = Fault("GET .*in/2.json", count=10 ** 6, status=503, code="SlowDown")
        self.s3.faults.append(outage)
        db = self.client("dynamodb")
        arns = [db.import_table(
            S3BucketSource={"S3Bucket": BUCKET, "S3KeyPrefix": "in/"}, InputFormat="DYNAMODB_JSON",
            TableCreationParameters={"TableName": name, "KeySchema": key_schema("id"), "BillingMode": "PAY_PER_REQUEST",
                                     "AttributeDefinitions": definitions("id")})["ImportTableDescription"]["ImportArn"]
                for name in ("kept", "canceled")]
        self.await_job("import", lambda job: "SlowDown" in job["error"])
        self.cluster.ringctl("job", "cancel", arns[1].rsplit("/", 1)[1])
        self.await_job("import", lambda job: job["state"] == "canceled")
        outage.count = 0

        def status(arn):
            return db.describe_import(ImportArn=arn)["ImportTableDescription"]

        await_true(180, lambda: status(arns[0])["ImportStatus"] == "COMPLETED", lambda: status(arns[0]))
        self.assertEqual((status(arns[0])["ImportedItemCount"], self.cluster.orders("kept")), (2, [1, 2]))
        self.assertEqual(status(arns[1])["ImportStatus"], "FAILED")
        await_true(60, lambda: db.list_tables()["TableNames"] == ["kept"], db.list_tables)


class WholeClusterTest(unittest.TestCase):
    def setUp(self):
        self.location = self.enterContext(tempfile.TemporaryDirectory())

    def test_a_schedule_takes_backups_and_deletes_the_old_ones(self):
        with BackupCluster(self.location) as cluster:
            cluster.ringctl("table", "create", "orders", "--key", "id")
            cluster.put_orders(1)
            (schedule,) = cluster.json("backup", "schedule", "orders", "--every", "4s", "--keep", "1s")
            await_true(60, lambda: len(cluster.json("backup", "list")) > 1, lambda: "too few backups")
            cluster.ringctl("job", "cancel", schedule["job"])
            await_true(60, lambda: cluster.job("backup")["state"] == "succeeded", lambda: cluster.job("backup"))
            newest = cluster.json("backup", "list")[-1]
            await_true(300, lambda: cluster.json("backup", "list") == [newest], lambda: "none expires", every=2)
            cluster.ringctl("backup", "restore", newest["arn"], "copy")
            self.assertEqual(cluster.orders("copy"), [1])

    def test_a_cluster_backup_that_lacks_a_table_says_so_in_any_cluster(self):
        with BackupCluster(self.location) as cluster:
            cluster.ringctl("table", "create", "orders", "--key", "id")
            whole = cluster.json("backup", "create", "--all")[0]["arn"]
            (member,) = cluster.json("backup", "list", "orders")
        shutil.rmtree(f"{self.location}/{member['arn'].rsplit('/', 1)[1]}")
        with BackupCluster(self.location) as cluster:
            (listed,) = cluster.json("backup", "list")
            self.assertEqual(listed["state"], "failed")
            self.assertIn("table orders", listed["problem"])
            self.assertIn("table orders", cluster.ringctl("backup", "restore", "--all", whole, check=False).stderr)

    def fill(self, cluster, client, store):
        db, iam = client("dynamodb"), client("iam")
        db.create_table(TableName="pets", KeySchema=key_schema("id"), AttributeDefinitions=definitions("id", "kind"),
                        BillingMode="PAY_PER_REQUEST", GlobalSecondaryIndexes=[index("by-kind", "kind")],
                        StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
                        Tags=[{"Key": "team", "Value": "vets"}])
        db.get_waiter("table_exists").wait(TableName="pets", WaiterConfig={"Delay": 1})
        db.update_time_to_live(TableName="pets", TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"})
        db.put_item(TableName="pets", Item=strings(id="rex", kind="dog"))
        cluster.record_orders(1, 2)
        store.set("visits", 7, ex=3600)
        iam.create_user(UserName="ada")
        iam.put_user_policy(UserName="ada", PolicyName="read",
                            PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [READ_PETS]}))
        key = iam.create_access_key(UserName="ada")["AccessKey"]
        return key["AccessKeyId"], key["SecretAccessKey"]

    def secured(self, secrets=None):
        cluster = BackupCluster(self.location, secure=True)
        if secrets:
            shutil.copytree(secrets, cluster.secrets, dirs_exist_ok=True)
        client, port = with_gateways(cluster)
        store = redis.Redis(port=port, ssl=True, ssl_ca_certs=f"{cluster.secrets}/client/ca.pem",
                            username=cluster.root_keys()[0], password=cluster.root_keys()[1])
        return cluster, client, store

    def test_one_command_restores_tables_settings_redis_and_users(self):
        secrets = f"{self.enterContext(tempfile.TemporaryDirectory())}/secrets"
        cluster, client, store = self.secured()
        with cluster:
            ada = self.fill(cluster, client, store)
            arn = cluster.json("backup", "create", "--all")[0]["arn"]
            cluster.put_orders(3)
            client("iam").put_user_policy(UserName="ada", PolicyName="tidy", PolicyDocument=json.dumps(
                {"Version": "2012-10-17", "Statement": [{**READ_PETS, "Action": "dynamodb:*Backup", "Resource": "*"}]}))
            as_ada = {"AWS_ACCESS_KEY_ID": ada[0], "AWS_SECRET_ACCESS_KEY": ada[1]}
            await_true(60, lambda: cluster.ringctl("backup", "describe", arn, check=False,
                                                   environment=as_ada).returncode == 0, lambda: "no access")
            self.assertIn("ringleader:BackUpCluster",
                          cluster.ringctl("backup", "delete", arn, check=False, environment=as_ada).stderr)
            with self.assertRaisesRegex(Exception, "AccessDenied.*ringleader:BackUpCluster"):
                client("dynamodb", ada).delete_backup(BackupArn=arn)
            cluster.ringctl("backup", "verify", arn)
            self.assertNotIn("redis", cluster.ringctl("backup", "list").stdout)
            self.assertIn("empty cluster", cluster.ringctl("backup", "restore", "--all", arn, check=False).stderr)
            shutil.copytree(cluster.secrets, secrets)
        cluster, client, store = self.secured(secrets)
        with cluster:
            cluster.ringctl("backup", "restore", "--all", arn)
            db = client("dynamodb")
            pets = db.describe_table(TableName="pets")["Table"]
            self.assertEqual((cluster.orders("orders"), store.get("visits")), ([1, 2], b"7"))
            self.assertGreater(store.ttl("visits"), 0)
            self.assertEqual(db.scan(TableName="pets", IndexName="by-kind")["Items"], [strings(id="rex", kind="dog")])
            self.assertEqual(pets["StreamSpecification"]["StreamViewType"], "KEYS_ONLY")
            self.assertEqual(db.list_tags_of_resource(ResourceArn=pets["TableArn"])["Tags"][0]["Value"], "vets")
            expiry = db.describe_time_to_live(TableName="pets")["TimeToLiveDescription"]
            self.assertEqual(expiry["AttributeName"], "ends")
            self.assertIn("Item", client("dynamodb", ada).get_item(TableName="pets", Key=strings(id="rex")))
            cluster.put_orders(4)
            self.assertEqual(cluster.restored("recorded-again"), [1, 2, 4])
        with BackupCluster(self.location, "--backup-keys", f"{secrets}/master.keys", secure=True) as cluster:
            self.assertIn("access.keys", cluster.ringctl("backup", "restore", "--all", arn, check=False).stderr)
            cluster.ringctl("backup", "restore", "--all", arn, "--force")
            self.assertEqual(cluster.orders("orders"), [1, 2])
