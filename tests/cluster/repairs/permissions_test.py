"""Each repair command works in a secured cluster with only the permissions that the manual names."""

import json
import re
from pathlib import Path

from cluster import ROOT, await_true
from secured import SecuredTest, allow, deny, policy, table_arn


def manual(row):
    """Returns the actions in the row of the manual's table that begins with these words."""
    page = Path(ROOT, "docs/repairs.md").read_text(encoding="utf-8")
    (cell,) = re.findall(rf"^\| {re.escape(row)}[^|]*\|(.*)\|$", page, re.M)
    return [name if ":" in name else f"dynamodb:{name}" for name in re.findall(r"`([\w:]*[A-Z][a-z]\w+)`", cell)]


class PermissionsTest(SecuredTest):
    @classmethod
    def prepare(cls, cluster):
        Path(cluster.directory, "backups").mkdir()
        cluster.commands["coordinator-0"] += ["--backup-location", f"{cluster.directory}/backups"]

    def ok(self, keys, *words):
        result = self.ringctl(keys, *words)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def rows(self, keys, *words):
        return [json.loads(line) for line in self.ok(keys, "--output", "json", *words).splitlines()]

    def fill(self, table, *options):
        self.ok(self.root, "table", "create", table, "--key", "id:S", *options)
        self.ok(self.root, "put", table, '{"id": "a", "n": 1}')

    def user(self, name, table, *actions):
        return self.create_user(name, allow(list(actions), [table_arn(table), table_arn(f"{table}/stream/*")]))

    def test_counts_and_bulk_changes(self):
        self.fill("bulk")
        update = ("sql", "--many", "UPDATE bulk SET n = n + 1", "--yes")
        saving = (*update, "--save", f"{self.cluster.directory}/old")
        reader = self.user("reader", "bulk", "dynamodb:Scan")
        self.assertEqual(self.rows(reader, "sql", "SELECT COUNT(*) FROM bulk"), [{"count": 1}])
        fixer = self.user("fixer", "bulk", "dynamodb:Scan", "dynamodb:UpdateItem")
        self.assertIn("Query on the table ringleader-bulk-changes", self.ringctl(fixer, *update).stderr)
        migration = ("sql", "--many", "UPDATE bulk SET m = n WHERE m IS MISSING AND n <> 0", "--yes")
        self.assertRegex(self.ringctl(reader, *migration).stderr, "UpdateItem.*Nothing was changed")
        self.assertEqual(self.ok(fixer, *migration), "1 items updated\n")
        records = table_arn("ringleader-bulk-changes")
        first = self.create_user("first", allow(["dynamodb:Scan", "dynamodb:UpdateItem"], table_arn("bulk")),
                                 allow(manual("The record") + manual("The first record"), records))
        self.assertEqual(self.ok(first, *update), "1 items updated\n")
        self.assertRegex(self.ringctl(first, *saving).stderr, "GetItem.*Nothing was changed")
        own = {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": ["bulk"]}}
        saver = self.create_user(
            "saver", allow(["dynamodb:Scan", "dynamodb:UpdateItem", *manual("`--save`")], table_arn("bulk")),
            allow(manual("The record"), records, Condition=own))
        self.assertEqual(self.ok(saver, *saving), "1 items updated\n")
        self.assertEqual(self.rows(self.create_user("lister", allow(manual("`bulk list`"), records)), "bulk", "list"),
                         [[]])
        self.assertEqual(self.rows(reader, "scan", "bulk"), [{"id": "a", "m": 1, "n": 3}])
        cleaner = self.user("cleaner", "bulk", "dynamodb:Scan", "dynamodb:DeleteItem")
        self.assertEqual(self.ok(cleaner, "table", "empty", "bulk", "--yes", "--state", "unused"), "1 items deleted\n")

    def test_the_history_of_a_stream_names_its_callers(self):
        self.fill("audited", "--stream", "new-and-old-images")
        self.ok(self.root, "audit", "start", "audited")
        ada = self.user("ada", "audited", *manual("`history` from a stream"), "dynamodb:PutItem")
        bob = self.create_user("bob", allow(manual("`history` from a stream") + manual("Its callers")))
        self.ok(ada, "put", "audited", '{"id": "a", "n": 2}')
        self.ok(ada, "put", "audited", '{"id": "b"}')
        self.assertIn("callers are not shown", self.ringctl(ada, "history", "audited", "a").stderr)
        await_true(60, lambda: "user/ada" in self.rows(bob, "history", "audited", "a")[-1]["callers"],
                   lambda: self.ok(bob, "history", "audited", "a"))
        await_true(60, lambda: "PutItem" in self.ok(bob, "audit", "--key", "b"), lambda: self.ok(bob, "audit"))
        for key in ("b", '{"id": "b"}'):
            self.assertRegex(self.ok(bob, "audit", "--key", key),
                             r'^TIME.*KEY\n.*user/ada.*PutItem.*\(not recorded\) +{"id":"b"}\n$')
        self.ok(ada, "revert", "audited", "a", self.rows(ada, "history", "audited", "a")[0]["version"])
        self.assertEqual(self.rows(ada, "get", "audited", '{"id": "a"}'), [{"id": "a", "n": 1}])

    def test_the_history_of_a_backup_needs_each_of_its_actions(self):
        self.fill("kept")
        self.ok(self.root, "backup", "continuous", "kept", "on")
        actions = manual("`history` from point")
        allowed = self.user("historian", "kept", *actions)
        await_true(120, lambda: self.ringctl(allowed, "history", "kept", "a").returncode == 0,
                   lambda: self.ringctl(allowed, "history", "kept", "a").stderr)
        self.assertEqual(self.rows(allowed, "history", "kept", "a")[0]["item"], {"id": "a", "n": 1})
        for number, missing in enumerate(actions):
            result = self.ringctl(self.user(f"lacks-{number}", "kept", *set(actions) - {missing}), "history", "kept",
                                  "a")
            self.assertEqual((result.stdout, missing in result.stderr), ("", True), result.stderr)

    def test_a_copy(self):
        self.fill("plain", "--stream", "keys-only", "--global-index", "by_n,key=n:N")
        self.fill("rich", "--expiry", "until", "--protect")
        copier = self.create_user(
            "copier", allow(manual("`copy`, on the source"), [table_arn("plain"), table_arn("rich")]),
            allow(manual("`copy`, on the target"), table_arn("*-2")),
            allow(manual("A target with"), table_arn("rich-2")))
        self.assertEqual(self.ok(copier, "copy", "plain", "plain-2", "--key", "n:N"), "1 items copied\n")
        self.assertEqual(self.ok(copier, "copy", "rich", "rich-2"), "1 items copied\n")

    def guard(self, table, resource):
        self.fill(table)
        statement = deny("dynamodb:GetItem", table_arn(resource), Principal={"AWS": "*"})
        self.call(self.root, "PutResourcePolicy", ResourceArn=table_arn(table), Policy=policy(statement))

    def test_a_copy_keeps_the_denials_of_its_source(self):
        self.guard("secret", "secret")
        reader = self.create_user("curious", allow("dynamodb:GetItem"))
        copying = manual("`copy`, on the source") + manual("`copy`, on the target")
        blind = self.create_user("blind", allow(copying))
        self.assertIn("GetResourcePolicy", self.ringctl(blind, "copy", "secret", "secret-2").stderr)
        keeper = self.create_user("keeper", allow(copying + manual("A source with") + manual("A target that gets")))
        self.ok(keeper, "copy", "secret", "secret-2")
        self.assertIn("permission denied", self.ringctl(reader, "get", "secret-2", '{"id": "a"}').stderr)
        self.ok(self.root, "table", "empty", "secret-2", "--yes")
        self.ok(keeper, "copy", "secret", "secret-2")
        self.ok(self.root, "table", "create", "open", "--key", "id:S")
        self.assertIn("lacks a Deny", self.ringctl(self.root, "copy", "secret", "open").stderr)
        self.ok(blind, "copy", "secret", "open", "--drop-denials")
        self.assertEqual(self.rows(reader, "get", "open", '{"id": "a"}'), [{"id": "a", "n": 1}])

    def test_a_copy_of_a_table_that_denies_writes_names_the_way_out(self):
        self.fill("frozen")
        statement = deny("dynamodb:PutItem", table_arn("frozen"), Principal={"AWS": "*"})
        self.call(self.root, "PutResourcePolicy", ResourceArn=table_arn("frozen"), Policy=policy(statement))
        copier = self.create_user("thawer", allow(["dynamodb:*", "ringleader:*"]))
        self.assertIn("add --drop-denials", self.ringctl(copier, "copy", "frozen", "frozen-2").stderr)
        self.assertEqual(self.ok(copier, "copy", "frozen", "frozen-3", "--drop-denials"), "1 items copied\n")

    def test_a_copy_that_would_lose_a_denial_is_refused(self):
        self.guard("pattern", "pat*")
        self.assertIn("would not include other", self.ringctl(self.root, "copy", "pattern", "other").stderr)
        self.ok(self.root, "copy", "pattern", "patched")
        self.fill("tagged")
        self.call(self.root, "TagResource", ResourceArn=table_arn("tagged"), Tags=[{"Key": "level", "Value": "top"}])
        copier = self.create_user("untagged", allow(manual("`copy`, on the source") + manual("`copy`, on the target")))
        self.assertIn("ListTagsOfResource", self.ringctl(copier, "copy", "tagged", "other").stderr)
        self.ok(self.root, "table", "create", "other", "--key", "id:S")
        self.assertIn("tag level=top", self.ringctl(self.root, "copy", "tagged", "other").stderr)
