"""Imports that would otherwise store something else than their input means."""

import base64
import json
import os

from cluster import await_true
from repairing import RepairTest


def etcd(*keys):
    def encoded(text):
        return base64.b64encode(text.encode()).decode()

    listed = [{"key": encoded(key), "value": encoded(value), "mod_revision": 2, **more} for key, value, more in keys]
    return json.dumps({"header": {"cluster_id": 14841639068965178418, "revision": 2},
                       **({"kvs": listed} if keys else {})})


class ImportTest(RepairTest):
    def test_a_folder_is_imported_without_the_leftovers_of_ringctl(self):
        self.create([])
        (self.folder / "orders.bulk-state").mkdir()
        for name, key in (("orders.json", 1), ("orders.json.incomplete", 2), ("orders.copy-state", 3),
                          ("orders.bulk-state/progress", 4), ("orders.json.ringleader-new", 5)):
            (self.folder / name).write_text(json.dumps({"id": key}))
        self.assertIn("orders.json.incomplete is skipped", self.run_to(0, "import", self.table, ".")[1])
        self.assertEqual(self.items(), [{"id": 1}])
        self.ok("import", self.table, "orders.json.incomplete")
        self.assertEqual(len(self.items()), 2)

    def test_the_file_of_a_killed_export_is_hidden_from_every_reader_of_its_folder(self):
        self.create([{"id": 1}])
        self.cluster.pause("node-0")
        try:
            export = self.start("--timeout-ms", "60000", "export", self.table, "orders.json", "--eventual")
            await_true(60, lambda: os.listdir(self.folder), lambda: "no file", every=0.01)
            export.kill()
            export.wait(60)
        finally:
            self.cluster.resume("node-0")
        (left,) = self.folder.iterdir()
        left.write_text('{"id": 1, "stale": true}\n')
        (self.folder / "more.json").write_text('{"id": 2}\n')
        self.ok("import", self.table, ".")
        self.assertEqual((self.items(), left.name[0]), ([{"id": 1}, {"id": 2}], "."))

    def test_the_import_of_a_bucket_creates_one_whose_values_expire(self):
        self.ok("kv", "increment", self.table, "counter")
        self.ok("kv", "put", self.table, "lasting", "x")
        lines = sorted(self.ok("export", self.table).splitlines(), key=lambda line: "binary" in line)
        copy = self.table + "-2"
        self.ok("import", copy, "--create", "--key", "key", stdin="\n".join(lines))
        self.ok("kv", "put", copy, "brief", "y", "--ttl-s", "1")
        await_true(120, lambda: len(self.items(copy)) == 2, lambda: self.items(copy))

    def test_another_imported_table_keeps_its_items_and_refuses_lifetimes(self):
        self.ok("import", self.table, "--create", "--key", "key", stdin='{"key": "a", "value": "1", "expires": 1}')
        for words in (("put", self.table, "b", "x"), ("touch", self.table, "a"), ("increment", self.table, "c"),
                      ("commit", self.table, "--put", "d", "x")):
            self.assertIn("--expiry expires", self.refused("kv", *words, "--ttl-s", "60"))
        self.ok("kv", "put", self.table, "b", "x")
        self.ok("table", "update", self.table, "--expiry", "expires")
        await_true(60, lambda: self.start("kv", "touch", self.table, "b", "--ttl-s", "60").wait(60) == 0,
                   lambda: "the lifetime is still refused")

    def test_a_value_of_consul_that_may_be_plain_text_is_not_decoded(self):
        def dump(*values):
            return json.dumps([{"key": f"k{n}", "flags": 0, "value": value} for n, value in enumerate(values)])

        self.ok("kv", "create", self.table)
        for values in (("true",), ("true", "8080"), ("true", "db.example.com"), ("on",), ("two word",)):
            self.assertIn("--notation plain", self.refused("import", self.table, stdin=dump(*values)))
        self.assertEqual(self.items(), [])
        self.assertIn("other values are plain", self.refused("import", self.table, stdin=dump("true", "aGk=", "a b")))
        for text, options, value in ((dump("true"), ("--notation", "plain"), "true"),
                                     (dump("YWJj", "aGk="), (), "abc"), (dump("eHl6"), ("--base64",), "xyz")):
            self.ok("import", self.table, *options, stdin=text)
            self.assertEqual(self.ok("kv", "get", self.table, "k0"), value)

    def test_sets_in_braces_and_empty_documents_keep_their_types(self):
        self.create([])
        self.ok("import", self.table, stdin='"id (N)","a (SS)","b (NS)"\n1,"{ ""x"", ""y"" }","{ 1, 2 }"\n')
        self.ok("import", self.table, "--notation", "dynamodb", stdin="id,a,b\n2,[],{}\n")
        self.assertCountEqual(self.rows("scan", self.table, "--dynamodb-json"), [
            {"id": {"N": "1"}, "a": {"SS": ["x", "y"]}, "b": {"NS": ["1", "2"]}},
            {"id": {"N": "2"}, "a": {"L": []}, "b": {"M": {}}}])

    def test_a_record_that_a_bucket_may_misread_gets_a_message(self):
        self.ok("kv", "create", self.table, "--ordered")
        for text, message in (('[{"key": "a", "value": "aGk="}]', "stored as text.*Base64"),
                              ("key,value,bucket\ncat.png,ready,photos\n", "will not find its key"),
                              ('[{"key": "b", "value": "blue"}, {"key": "c", "value": {"$binary": "aGk="}}]', "^$"),
                              ('[{"key": "a", "value": "aGk=", "flags": 0}]', "^$"), ("", "standard input is empty")):
            self.assertRegex(self.run_to(0, "import", self.table, stdin=text)[1], message)
        self.assertEqual(self.ok("kv", "get", self.table, "a"), "hi")

    def test_an_export_of_etcd_names_the_keys_that_are_not_stored(self):
        self.ok("kv", "create", self.table)
        self.assertIn("owner is left out", self.run_to(0, "import", self.table, stdin=etcd(
            ("owner", "x", {"lease": 7}), ("config", "y", {})))[1])
        self.assertIn("has no keys", self.refused("import", self.table, stdin=etcd()))
        self.assertIn("the key large", self.refused("import", self.table, stdin=etcd(("large", "x" * 500_000, {}))))
        self.assertEqual(self.ok("kv", "list", self.table), "config\n")

    def test_the_summary_has_the_number_of_items_if_keys_repeat(self):
        self.create([])
        self.assertEqual(self.ok("import", self.table, stdin="id\n" + "".join(f"{n % 100}\n" for n in range(29701))),
                         "29701 items written, 0 broken lines, 0 failed writes, only 100 distinct keys\n")
