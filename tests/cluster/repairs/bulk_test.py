"""Counts, limits, changes of many items, and the emptying of tables and buckets."""

import json
import os
import pty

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

    def test_a_script_may_have_byte_order_marks_and_any_line_ends(self):
        self.create([{"id": 1, "n": 0}, {"id": 2, "n": 0}])
        script = f"-- It's first.\nUPDATE {self.table}\nSET n = n + 1 WHERE id = 1; -- last\n"
        scripts = ["\ufeff" + script.replace("\n", end) for end in ("\n", "\r\n", "\r")]
        for text in (*scripts, scripts[2][1:], "".join(scripts)):
            self.ok("sql", stdin=text)
        self.ok("sql", "--many", f"\ufeffDELETE FROM {self.table} -- one\rWHERE id = 2", "--yes")
        self.assertIn("line 5: ", self.refused("sql", stdin=f"\r\r\r\rSELECT FROM {self.table};"))
        for encoding in ("utf-16", "latin-1"):
            text = f"DELETE FROM {self.table} WHERE id = 1 /* */\n\xe9".encode(encoding).decode("latin-1")
            self.assertIn("is not UTF-8", self.refused("sql", stdin=text, encoding="latin-1"))
        self.assertEqual(self.items(), [{"id": 1, "n": 7}])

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

    def test_no_command_empties_a_protected_table(self):
        self.create([{"id": n % 2, "at": n} for n in range(4)], "--protect", "--sort", "at:N")
        for where in ("", 'WHERE "at" >= 0', "WHERE id IN [0, 1]", "WHERE 1 = 1"):
            for option in ("--yes", "--dry-run"):
                self.assertIn("--no-protect",
                              self.refused("sql", "--many", f"DELETE FROM {self.table} {where}", option))
        self.assertEqual(self.ok("sql", "--many", f"UPDATE {self.table} SET n = 1", "--yes"), "4 items updated\n")
        for where, deleted in (("id = 0", 2), ('"at" > 1', 1)):
            self.assertEqual(self.ok("sql", "--many", f"DELETE FROM {self.table} WHERE {where}", "--yes"),
                             f"{deleted} items deleted\n")

    def test_no_prefix_empties_a_protected_bucket(self):
        for key in ("app/a/1", "app/b/1"):
            self.ok("kv", "put", self.table, key, "x")
        self.ok("table", "update", self.table, "--protect")
        self.assertIn("--no-protect", self.refused("kv", "delete", self.table, "app/", "--prefix"))
        self.ok("kv", "delete", self.table, "app/a/", "--prefix")
        self.assertEqual(self.ok("kv", "list", self.table), "app/b/1\n")
