"""A bulk change that is interrupted, repeated or run twice changes and saves each item once."""

import base64
import concurrent.futures
import json
import os
import resource
import signal
import stat
import threading
import time
from typing import Any

from cluster import Cluster, await_true
from small_disk import SmallDisk
from repairing import RepairTest

RECORDS = "ringleader-bulk-changes"


def counters(count: int, **more: Any) -> list[dict[str, Any]]:
    return [{"id": n, "n": 0, **more} for n in range(count)]


class BulkTest(RepairTest):
    def increment(self, *options: str) -> tuple[str, ...]:
        return ("sql", "--many", f"UPDATE {self.table} SET n = n + 1", *options)

    def values(self) -> set[int]:
        return {item["n"] for item in self.items()}

    def put_all(self, items: list[dict[str, Any]]) -> None:
        self.ok("import", self.table, stdin="\n".join(map(json.dumps, items)))


class RepetitionTest(BulkTest):
    def test_a_statement_that_ends_its_match_lists_the_items_again(self) -> None:
        self.create([])
        migration = f"UPDATE {self.table} SET currency = 'EUR' WHERE currency IS MISSING"
        for words, left in ((("table", "empty", self.table), []),
                            (("sql", "--many", f"DELETE FROM {self.table} WHERE n = 0"), []),
                            (("sql", "--many", migration), counters(1500, currency="EUR"))):
            self.put_all(counters(1000))
            self.stop_midway(signal.SIGINT, *words)
            self.put_all(counters(1500))
            self.ok(*words, "--yes")
            self.assertTrue(self.items() == left, words)
        self.assertEqual(self.unfinished(), [])

    def test_another_machine_continues_with_any_spelling_and_changes_no_item_twice(self) -> None:
        self.ok("table", "create", self.table, "--key", "id:N", "--sort", "pad:S")
        self.put_all(counters(2000, pad="x" * 500))  # The list has several parts.
        for number in (signal.SIGINT, signal.SIGKILL):
            (self.folder / number.name).mkdir()
            self.stop_midway(number, *self.increment(), cwd=self.folder / number.name)
        self.assertEqual(self.ok("sql", "--many", f'update "{self.table}" set n=n+?;', "--parameters", "[1]", "--yes"),
                         "2000 items updated\n")
        self.assertEqual(self.values(), {1})
        self.assertEqual(len([item for item in self.rows("scan", RECORDS) if item["table"] == self.table]), 1)
        self.ok(*self.increment("--yes"))
        self.assertEqual(self.values(), {2})

    def test_an_operator_lists_and_abandons_a_change(self) -> None:
        self.create(counters(2000))
        running = self.start_changing(*self.increment())
        (row,) = self.unfinished()
        self.assertEqual((row["statement"], row["matched"]), (f"UPDATE {self.table} SET n = n + 1", "2000"))
        self.ok("bulk", "abandon", self.table, row["change"])
        self.assertRegex(running.communicate(timeout=120)[1], r"abandoned this change.*of 2000 items\n$")
        self.assertEqual([item for item in self.rows("scan", RECORDS) if item["table"] == self.table], [])
        self.assertIn("no unfinished change", self.refused("bulk", "abandon", self.table, row["change"]))

    def test_an_unfinished_update_stops_only_those_of_the_same_attributes(self) -> None:
        self.create(counters(2000))
        self.assertIn("Repeat the command to continue", self.stop_midway(signal.SIGINT, *self.increment()))
        other = ("sql", "--many", f"UPDATE {self.table} SET n = n + 1 WHERE id >= 0", "--yes")
        self.assertRegex(self.refused(*other), "unfinished change `UPDATE.*ringctl bulk abandon")
        self.ok("sql", "--many", f"UPDATE {self.table} SET m = 1", "--yes")
        self.ok("table", "delete", self.table)
        await_true(60, lambda: self.table not in self.ok("table", "list"), lambda: "the table stays")
        self.create(counters(5))
        abandon = self.refused(*self.increment("--yes")).split("`")[3].split()[1:]
        self.ok(*abandon)
        self.assertEqual(self.ok(*self.increment("--yes")), "5 items updated\n")

    def test_a_command_that_has_waited_at_its_question_does_not_repeat_another(self) -> None:
        self.create(counters(3))
        asking = self.start(*self.increment())
        assert asking.stderr is not None
        self.assertIn("3 items match", asking.stderr.readline())
        self.ok(*self.increment("--yes"))
        asking.communicate("y\n", 60)
        self.assertEqual((asking.returncode, self.values()), (1, {1}))

    def test_a_suspended_command_that_was_taken_over_changes_nothing_more(self) -> None:
        self.create(counters(2000))
        first = self.start_changing(*self.increment())
        first.send_signal(signal.SIGSTOP)
        self.assertEqual(self.ok(*self.increment("--yes")), "2000 items updated\n")
        first.send_signal(signal.SIGCONT)
        self.assertIn("another command", first.communicate(timeout=120)[1])
        self.assertEqual(self.values(), {1})

    def test_of_two_running_commands_one_gives_way(self) -> None:
        self.create(counters(5000))
        both = [self.start_changing(*self.increment()), self.start(*self.increment("--yes", "--rate", "20"))]
        await_true(120, lambda: any(each.poll() is not None for each in both), lambda: "both run")
        both.sort(key=lambda each: each.poll() is None)
        self.assertIn("another command", both[0].communicate()[1])
        both[1].terminate()
        both[1].wait(60)
        self.ok(*self.increment("--yes"))
        self.assertEqual(self.values(), {1})

    def test_a_late_run_names_the_open_writes_of_a_stored_record_and_does_not_repeat_them(self) -> None:
        self.create(counters(1000))
        self.stop_midway(signal.SIGINT, *self.increment())
        (record,) = self.rows("sql", f"SELECT * FROM \"{RECORDS}\" WHERE \"table\" = '{self.table}' AND version = 1")
        self.put_all(counters(1000))
        key = {"table": self.table, "change": "1b16b1df538b"}
        self.ok("put", RECORDS, json.dumps({
            **key, "version": 1, "statement": "", "identity": record["identity"], "save_path": "", "round": "?n",
            "sender": "", "began_s": 0, "updated_s": 0, "running": 1, "revision": 7, "matched": 4, "changed": 1,
            "skipped": 0, "failed": 0, "unknown": 0, "offset": 1, "session": 5, "wave": 1,
            "sent_s": int(time.time()) - 660}))
        for offset, digits in ((0, b"12"), (2, b"34")):
            keys = [{"$binary": base64.b64encode(b"\n\t\n\x02id\x12\x03\x12\x01%c" % n).decode()} for n in digits]
            self.ok("put", RECORDS, json.dumps({**key, "change": f"{key['change']}/5/{offset}", "keys": keys}))
        self.assertRegex(self.refused(*self.increment("--yes")),
                         r'(?s){"id":2}: it may .*3 items updated, 1 with an unknown')
        self.assertEqual([item["id"] for item in self.items() if item["n"]], [3, 4])

    def test_the_folder_of_an_earlier_release_stops_a_repetition(self) -> None:
        self.create(counters(1))
        (self.folder / f"{self.table}.bulk-state").mkdir()
        (self.folder / f"{self.table}.bulk-state/progress").write_text("{}")
        self.assertIn("unfinished change of ringctl 0.13", self.refused(*self.increment("--yes")))


class SaveTest(BulkTest):
    def assert_restores(self, items: list[dict[str, Any]], *files: str) -> None:
        self.ok("import", self.table, *files)
        self.assertTrue(self.items() == items)

    def test_a_file_that_cannot_grow_has_every_deleted_item(self) -> None:
        items = counters(3000, note="x" * 200)
        self.create(items)
        words = ("table", "empty", self.table, "--yes", "--save", "old.json")
        limited = self.start(*words, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (200_000,) * 2))
        errors = limited.communicate(timeout=120)[1]
        self.assertEqual((self.folder / "old.json").read_text().count("\n") + len(self.items()), 3000)
        self.assertRegex(errors, "--save: .*too large.*Repeat the command")
        self.ok(*words)
        self.assertEqual(self.items(), [])
        self.assert_restores(items, "old.json")

    def test_a_killed_command_has_saved_every_deleted_item(self) -> None:
        items = counters(500, note="x" * 5000)
        self.create(items)
        self.stop_midway(signal.SIGKILL, "table", "empty", self.table, "--save", "old.json")
        saved = {int(json.loads(line)["id"]["N"]) for line in (self.folder / "old.json").read_text().split("\n")[:-1]}
        self.assertEqual(saved | {item["id"] for item in self.items()}, set(range(500)))
        self.assertIn("old.json is skipped", self.refused("import", self.table, "."))

    def test_a_repetition_continues_its_file_or_begins_another(self) -> None:
        self.create(counters(3000))
        self.stop_midway(signal.SIGKILL, *self.increment("--save", "old.json"))
        self.assertIn("Add --save", self.refused(*self.increment("--yes")))
        with (self.folder / "old.json").open("a") as file:
            file.write('{"id":{"N":"1')
        self.stop_midway(signal.SIGKILL, *self.increment("--save", "old.json"))
        self.stop_midway(signal.SIGINT, *self.increment("--save", "old.json"))
        self.assertIn("only the remaining items", self.run_to(0, *self.increment("--yes", "--save", "rest.json"))[1])
        self.assertEqual(self.values(), {1})
        self.assert_restores(counters(3000), "old.json", "rest.json")

    def test_a_second_command_leaves_the_file_alone_and_others_cannot_read_it(self) -> None:
        self.create(counters(100))
        asking = self.start("sql", "--many", f"DELETE FROM {self.table} WHERE id >= 50", "--save", "old.json")
        assert asking.stderr is not None
        self.assertIn("50 items match", asking.stderr.readline())
        self.ok("sql", "--many", f"DELETE FROM {self.table} WHERE id < 50", "--save", "old.json", "--yes")
        asking.communicate("y\n", 60)
        self.assert_restores(counters(100), "old.json")
        self.assertEqual((asking.returncode, stat.S_IMODE((self.folder / "old.json").stat().st_mode)), (1, 0o600))

    def test_the_file_lacks_an_item_that_the_table_has_refused(self) -> None:
        self.create([{"id": n, "n": n if n % 2 else "text"} for n in range(20)])
        self.refused(*self.increment("--yes", "--save", "old.json"))
        saved = [json.loads(line)["n"] for line in (self.folder / "old.json").read_text().splitlines()]
        self.assertCountEqual(saved, [{"N": str(n)} for n in range(1, 20, 2)])

    def test_beside_a_writer_the_file_has_exactly_the_versions_that_were_changed(self) -> None:
        self.create(counters(3000))
        script = "".join(f"UPDATE {self.table} SET n = n + 1 WHERE id = {n};" for n in range(0, 3000, 3))
        stop = threading.Event()

        def write() -> None:
            while not stop.is_set():
                self.ok("sql", stdin=script)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                await_true(60, lambda: self.values() != {0}, lambda: "no write")
                self.ok("sql", "--many", f"UPDATE {self.table} SET seen = n", "--yes", "--save", "old.json")
            finally:
                stop.set()
        writer.result()
        saved = map(json.loads, (self.folder / "old.json").read_text().splitlines())
        self.assertTrue(sorted((int(item["id"]["N"]), int(item["n"]["N"])) for item in saved)
                        == [(item["id"], item["seen"]) for item in self.items()])


class FullDiskTest(BulkTest):
    def test_a_table_is_emptied_although_no_record_can_be_written(self) -> None:
        reserve = 96 << 20
        self.cluster = Cluster(nodes=1, replicas=1, partitions=2,
                               node_options=("--free-min-bytes", str(reserve), "--memtables-bytes", str(16 << 20)))
        disk = self.cluster.beneath.enter_context(SmallDisk(f"{self.cluster.directory}/node-0", 240))
        self.enterContext(self.cluster)
        self.create(counters(100))
        self.ok(*self.increment("--yes"))
        with open(disk.filler, "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, disk.free_bytes() - reserve * 3 // 4)
        await_true(120, lambda: "its disk is full" in self.start("health").communicate()[0], lambda: "it has room")
        output, errors = self.run_to(0, "--timeout-ms", "2000", "table", "empty", self.table, "--yes", "--save", "old")
        self.assertEqual((output, "without its record" in errors, self.items()), ("100 items deleted\n", True, []))
