"""Counts, limits, changes of many items, and the emptying of tables and buckets."""

import json
import os
import pty
import signal
import time

from cluster import await_true
from repairing import RepairTest


class SelectTest(RepairTest):
    def test_a_count_applies_every_condition_on_every_kind_of_read(self):
        self.create([{"id": n % 3, "at": n, "kind": "ab"[n % 2]} for n in range(6000)], "--sort", "at:N",
                    "--local-index", "by_kind,sort=kind:S")
        for rest, count in (("", 6000), ("WHERE kind = 'a'", 3000), ("WHERE kind = 'c'", 0), ("WHERE id = 1", 2000),
                            ('WHERE id = 0 AND "at" > 0 AND "at" < 9', 2), ('WHERE id IN [0, 1] AND "at" = 3', 1),
                            (".by_kind WHERE id = 0 AND kind = 'a'", 1000), (".by_kind", 6000), ("LIMIT 1", 6000)):
            self.assertEqual(self.rows("sql", f"select count( * ) FROM {self.table} {rest}"), [{"count": count}], rest)

    def test_a_limit_counts_the_rows_that_match(self):
        self.create([{"id": 0, "at": n, "count": n % 100, "note": "LIMIT 1"} for n in range(1000)], "--sort", "at:N")
        for rest, rows in (("LIMIT 3;", 3), ("LIMIT 0", 0), ("LIMIT 5000", 1000), ('WHERE "count" = 7 LIMIT 4', 4),
                           ("WHERE note = 'LIMIT 1'", 1000)):
            self.assertEqual(len(self.rows("sql", f"SELECT * FROM {self.table} {rest}")), rows, rest)
        self.assertEqual(self.rows("sql", f'SELECT "at" FROM {self.table} WHERE id = 0 ORDER BY "at" DESC LIMIT 1'),
                         [{"at": 999}])
        for statement in ("SELECT * FROM {} LIMIT 1.5", "SELECT * FROM {} LIMIT 1 WHERE id = 0",
                          "DELETE FROM {} LIMIT 1"):
            self.assertIn("must end a SELECT", self.refused("sql", statement.format(self.table)))

    def test_the_error_of_a_script_names_its_line(self):
        self.create([{"id": 1}])
        script = f"SELECT *\nFROM {self.table}; -- one\n\n/* two */\nUPDATE {self.table}\nSET a = 1 WHERE id = 2;\n"
        self.assertIn("condition failed: line 5: ", self.refused("sql", stdin=script))

    def test_people_see_the_values_of_a_bucket_as_text_and_programs_as_binary(self):
        self.assertIn("was created", self.run_to(0, "kv", "put", self.table, "checkout", "BAD1")[1])
        self.ok("table", "update", self.table, "--stream", "new-image")
        self.assertEqual(self.run_to(0, "kv", "put", self.table, "checkout", "BAD2"), ("", ""))
        select = f"SELECT * FROM {self.table}"
        self.assertIn("BAD2", self.ok("sql", select))
        self.assertIn("BAD2", self.ok("watch", self.table, "--from", "oldest", "--once"))
        self.assertEqual(self.rows("sql", select)[0]["value"], {"$binary": "QkFEMg=="})
        self.assertIn("QkFEMg==", self.ok("scan", self.table))
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        self.ok("scan", self.table, stdout=terminal)
        self.assertIn(b"BAD2", os.read(screen, 1000))
        parameters = self.run_to(0, "sql", f"{select} WHERE \"value\" = 'BAD2'")[1].split("'")[1]
        self.assertEqual(len(self.rows("sql", f'{select} WHERE "value" = ?', "--parameters", parameters)), 1)


class ManyTest(RepairTest):
    def increment(self, *options):
        return ("sql", "--many", f"UPDATE {self.table} SET n = n + 1", "--yes", *options)

    def progress(self):
        path = self.folder / f"{self.table}.bulk-state/progress"
        return json.loads(path.read_text()) if path.exists() else {"changed": 0}

    def stop_midway(self, number, *options):
        before = self.progress()["changed"]
        running = self.start(*self.increment("--rate", "20", *options))
        await_true(60, lambda: self.progress()["changed"] > before, self.progress, every=0.02)
        running.send_signal(number)
        self.assertEqual(running.wait(60), -number)
        return running.stderr.read()

    def test_nothing_changes_without_a_yes(self):
        items = [{"id": n, "n": n} for n in range(10)]
        self.create(items)
        statement = f"DELETE FROM {self.table} WHERE n > 2"
        self.assertIn("--many", self.refused("sql", statement))
        self.assertRegex(self.ok("sql", "--many", statement, "--dry-run"),
                         r'^7 items match, such as:\n(  {"id".*\n){5}$')
        self.assertEqual(self.rows("sql", "--many", statement, "--dry-run", "--yes")[0]["matched"], 7)
        for answer in ("", "\n", "no\n"):
            self.assertIn("Delete 7 items", self.refused("sql", "--many", statement, stdin=answer))
        for wrong, cause in ((f"SELECT * FROM {self.table}", "UPDATE or a DELETE"),
                             (statement + " RETURNING ALL OLD *", "--save"),
                             (f"UPDATE {self.table} SET id = 1", "part of the key")):
            self.assertIn(cause, self.refused("sql", "--many", wrong, "--yes"))
        self.assertIn("Nothing was changed", self.refused("sql", "--many", statement, "--yes", "--save", "no/folder"))
        self.assertEqual(self.items(), items)
        self.assertEqual(self.ok("sql", "--many", statement, stdin="y\n"), "7 items deleted\n")
        self.assertEqual((self.items(), os.listdir(self.folder)), (items[:3], []))

    def test_a_change_between_the_list_and_the_write_is_kept(self):
        self.create([{"id": n, "status": "shiped"} for n in range(4)])
        asking = self.start("--output", "json", "sql", "--many",
                            f"UPDATE {self.table} SET status = ? WHERE status <> ?",
                            "--parameters", '["shipped", "lost"]', "--save", "old.json")
        self.assertIn("4 items match", asking.stderr.readline())
        self.ok("put", self.table, '{"id": 0, "status": "lost"}')
        self.ok("delete", self.table, '{"id": 1}')
        self.ok("put", self.table, '{"id": 2, "status": "shiped", "total": 12345678901234567890123}')
        before = self.items()
        self.assertEqual(json.loads(asking.communicate("yes\n", 60)[0]), {"matched": 4, "changed": 2, "skipped": 2})
        self.assertEqual(self.items(), [before[0], *({**item, "status": "shipped"} for item in before[1:])])
        self.ok("import", self.table, "old.json")
        self.assertEqual(self.items(), before)
        self.assertIn("needs a new file", self.refused("table", "empty", self.table, "--yes", "--save", "old.json"))

    def test_a_refused_item_is_named_and_the_others_are_changed(self):
        self.create([{"id": 0, "n": 0}, {"id": 1, "n": "text"}, {"id": 2, "n": 0}])
        self.assertRegex(self.refused(*self.increment()), r'(?s){"id":1}: .*2 items updated, 1 refused')
        self.assertEqual([item["n"] for item in self.items()], [1, "text", 1])

    def test_it_continues_after_signals_and_changes_and_saves_each_item_once(self):
        items = [{"id": n, "n": 0} for n in range(3000)]
        self.create(items)
        self.assertIn("Repeat the command to continue", self.stop_midway(signal.SIGINT, "--save", "old.json"))
        self.assertIn("unfinished change `UPDATE", self.refused("table", "empty", self.table, "--yes"))
        self.stop_midway(signal.SIGKILL)
        self.assertIn("?", self.progress()["round"])
        self.assertEqual(self.ok(*self.increment()), "3000 items updated\n")
        self.assertEqual({item["n"] for item in self.items()}, {1})
        self.assertEqual(len((self.folder / "old.json").read_text().splitlines()), 3000)
        self.ok("import", self.table, "old.json")
        self.assertEqual(self.items(), items)

    def test_two_commands_cannot_share_one_state(self):
        self.create([{"id": n, "n": 0} for n in range(1000)])
        self.start(*self.increment("--rate", "1"))
        await_true(60, lambda: "round" in self.progress(), self.progress, every=0.02)
        self.assertIn("another command", self.refused(*self.increment()))

    def test_a_late_run_names_the_open_writes_of_a_stored_state_and_does_not_repeat_them(self):
        self.create([{"id": n, "n": 0} for n in range(1000)])
        self.stop_midway(signal.SIGINT)
        state = self.folder / f"{self.table}.bulk-state"
        identity = self.progress()["identity"]
        self.ok("sql", "--many", f"UPDATE {self.table} SET n = 0", "--yes", "--state", "other")
        (state / "keys").write_bytes(b"".join(b"\x0b\0\0\0\n\t\n\x02id\x12\x03\x12\x01" + digit for digit in (b"1",
                                                                                                              b"2",
                                                                                                              b"3")))
        (state / "progress").write_text(json.dumps({
            "version": 1, "statement": "", "identity": identity, "save_path": "", "round": "?n", "sender": "",
            "matched": 3,
            "saved_bytes": 0, "changed": 0, "skipped": 0, "failed": 0, "unknown": 0, "offset": 0, "session": 5,
            "wave": 1,
            "sent_s": int(time.time()) - 660}))
        self.assertRegex(self.refused(*self.increment()), r'(?s){"id":1}: it may .*2 items updated, 1 with an unknown')
        self.assertEqual([item["id"] for item in self.items() if item["n"]], [2, 3])


class EmptyTest(RepairTest):
    def test_a_watch_sees_its_bucket_emptied_and_goes_on(self):
        self.ok("kv", "put", self.table, "a/1", "x", "--ordered")
        watch = self.start("--output", "json", "kv", "watch", self.table, "a/", "--prefix")

        def await_keys(keys):
            self.assertTrue(any([each["key"] for each in json.loads(line)["entries"]] == keys for line in watch.stdout))

        await_keys(["a/1"])
        self.assertIn("ringctl kv empty", self.refused("kv", "delete", self.table, "", "--prefix"))
        self.assertEqual(self.ok("kv", "empty", self.table, "--yes"), "1 items deleted\n")
        await_keys([])
        self.ok("kv", "put", self.table, "a/2", "y", "--ordered")
        await_keys(["a/2"])

    def test_a_protected_table_is_kept_and_a_stream_sees_the_deletions(self):
        self.create([{"id": 1}, {"id": 2}], "--protect", "--stream", "keys-only")
        self.assertIn("--no-protect", self.refused("table", "empty", self.table, "--yes"))
        self.ok("table", "update", self.table, "--no-protect")
        self.assertIn("as a bucket", self.refused("kv", "empty", self.table, "--yes"))
        self.ok("table", "empty", self.table, "--yes")
        self.assertEqual(self.items(), [])
        self.assertEqual(self.ok("watch", self.table, "--from", "oldest", "--once").count("REMOVE"), 2)
