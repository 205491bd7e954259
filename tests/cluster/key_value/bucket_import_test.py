"""Protects `ringctl import` into buckets: the exports of Consul and etcd, CSV, and those of the other kind."""

import base64
import itertools
import json
import unittest
from collections.abc import Iterator
from typing import Any

from cluster import Cluster

KEYS = {"app/": b"", "app/grüße": "grüße\n".encode(), "app/bytes": bytes(range(256)), "word": b"test",
        "large": b"\xff" * 400_000}
NUMBERS = itertools.count()


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def etcd_key(key: bytes, value: bytes, **more: Any) -> dict[str, Any]:
    """etcd leaves out an empty value."""
    return {"key": encoded(key), "create_revision": 2, "mod_revision": 3, "version": 2,
            **({"value": encoded(value)} if value else {}), **more}


class BucketImportTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=2))

    def new_buckets(self) -> Iterator[str]:
        for kind in ((), ("--ordered",)):
            name = f"bucket-{next(NUMBERS)}"
            self.cluster.ringctl("kv", "create", name, *kind)
            yield name

    def load(self, table: str, text: str, *options: str, code: int = 0) -> str:
        ended = self.cluster.ringctl("import", table, *options, stdin=text, check=False)
        self.assertEqual(ended.returncode, code, ended.stderr)
        return str(ended.stderr)

    def entries(self, bucket: str) -> dict[str, bytes]:
        listed = json.loads(self.cluster.ringctl("--output", "json", "kv", "entries", bucket).stdout)["entries"]
        return {each["key"]: each["value"].encode() if "value" in each else base64.b64decode(each["value_base64"])
                for each in listed}

    def test_the_exports_of_consul_and_etcd_are_decoded(self) -> None:
        consul = [{"key": key, "flags": 0, "value": encoded(value)} for key, value in KEYS.items()]
        api = [{"LockIndex": 0, "Key": key, "Flags": 0, "Value": encoded(value) or None, "CreateIndex": 7,
                "ModifyIndex": 9} for key, value in KEYS.items()]
        etcd = [etcd_key(key.encode(), value) for key, value in KEYS.items()]
        whole = {"header": {"cluster_id": 14841639068965178418, "revision": 3}, "kvs": etcd, "count": len(etcd)}
        for text in (json.dumps(consul, indent="\t"), json.dumps(api), json.dumps(whole), json.dumps(whole, indent=2),
                     json.dumps(etcd, indent=2), "\n".join(map(json.dumps, etcd))):
            for bucket in self.new_buckets():
                with self.subTest(text[:40], bucket=bucket):
                    self.assertEqual(self.load(bucket, text), "")
                    self.assertTrue(self.entries(bucket) == KEYS)

    def test_what_a_bucket_cannot_hold_is_reported(self) -> None:
        for bucket in self.new_buckets():
            keys = [etcd_key(b"leased", b"1", lease=7587), etcd_key(b"\xff", b"2"), etcd_key(b"last", b"3")]
            printed = self.load(bucket, json.dumps({"header": {}, "kvs": keys, "more": True}), code=1)
            self.assertRegex(printed, r"(?s)leased is left out.*\\xff is not UTF-8.*one page")
            flagged = [{"key": "flagged", "flags": 42, "value": "NA=="}, {"key": "bad", "flags": 0, "value": "a b!"}]
            self.assertRegex(self.load(bucket, json.dumps(flagged), code=1), r"(?s)without its flags.*not Base64")
            self.assertEqual(self.entries(bucket), {"last": b"3", "flagged": b"4"})
            self.assertIn("no attribute 'value'", self.load(bucket, "key,setting\na,1\n"))

    def test_other_records_keep_their_text(self) -> None:
        record = {"key": "a", "flags": 0, "value": "test"}
        for bucket in self.new_buckets():
            self.load(bucket, json.dumps(record), "--notation", "plain")
            self.load(bucket, json.dumps([{"key": "b", "value": "test"}, {**record, "key": "c", "owner": "ada"}]))
            self.assertEqual(self.entries(bucket), dict.fromkeys("abc", b"test"))
        self.cluster.ringctl("table", "create", "objects", "--key", "bucket", "--sort", "key")
        self.load("objects", '{"key": "a", "value": "1"}', code=1)

    def test_csv_and_the_export_of_either_kind_load_into_either_kind(self) -> None:
        expected = {"a": b"1.50", "empty": b"", "list": b"x,y"}
        for source in self.new_buckets():
            self.load(source, 'key,value,note\na,1.50,\nempty,,unused\n')
            self.load(source, 'Key;Value\r\nlist;x,y\r\n')
            self.assertEqual(self.entries(source), expected)
            self.cluster.ringctl("kv", "put", source, "brief", "2", "--ttl-s", "3600")
            for name, options in (("csv", ()), ("json", ("--dynamodb-json",))):
                file = f"{self.cluster.directory}/{source}.{name}"
                self.cluster.ringctl("export", source, file, *options)
                for is_ordered, target in enumerate(self.new_buckets()):
                    self.cluster.ringctl("import", target, file)
                    self.assertEqual(self.entries(target), {**expected, "brief": b"2"})
                    (brief,) = (item for item in self.cluster.exported(target) if item["key"] == "brief")
                    self.assertEqual(("expires" in brief, "bucket" in brief), (True, bool(is_ordered)))
