"""The history of an item, its reverting, and the filters of `watch`."""

import json

from cluster import await_true
from repairing import RepairTest


class HistoryTest(RepairTest):
    def put(self, value, key=1):
        self.ok("put", self.table, json.dumps({"id": key, "v": value}))

    def versions(self, *options):
        return [(row["event"], (row.get("item") or {}).get("v")) for row in self.rows("history", self.table, "1",
                                                                                      *options)]

    def test_without_a_history_it_says_how_to_turn_one_on(self):
        self.create([{"id": 1}])
        self.assertRegex(self.refused("history", self.table, "1"), "--stream new-and-old-images.*backup continuous")
        self.assertIn('partition key "id" (number)', self.refused("history", self.table, "one"))

    def test_each_view_of_a_stream_shows_what_it_has(self):
        for view, shown in (
                ("new-and-old-images", [("EARLIER", "a"), ("MODIFY", "b"), ("REMOVE", None), ("INSERT", "c")]),
                ("new-image", [("MODIFY", "b"), ("REMOVE", None), ("INSERT", "c")]),
                ("old-image",
                 [("EARLIER", "a"), ("MODIFY", "b"), ("REMOVE", None), ("INSERT", None), ("CURRENT", "c")]),
                ("keys-only", [("MODIFY", None), ("REMOVE", None), ("INSERT", None), ("CURRENT", "c")])):
            self.table = view
            self.create([{"id": 1, "v": "a"}])
            self.ok("table", "update", self.table, "--stream", view)
            self.put("b")
            self.put("other", key=2)
            self.ok("delete", self.table, '{"id": 1}')
            self.put("c")
            self.assertEqual(self.versions(), shown, view)
        self.assertEqual(self.versions("--limit", "1"), [("CURRENT", "c")])

    def test_a_version_is_put_back_only_while_the_item_is_as_it_was_shown(self):
        self.create([{"id": 1, "v": "a"}], "--stream", "new-and-old-images")

        def name(place):
            return self.rows("history", self.table, "1")[place]["version"]

        self.ok("delete", self.table, '{"id": 1}')
        self.ok("revert", self.table, "1", name(0))
        self.put("b")
        shown = name(0)
        self.put("c")
        self.put("b")
        self.assertIn("has changed", self.refused("revert", self.table, "1", shown))
        self.assertIn("no such version", self.refused("revert", self.table, "2", name(0)))
        self.assertEqual(self.items(), [{"id": 1, "v": "b"}])
        self.ok("revert", self.table, "1", name(0))
        self.assertEqual(self.items(), [{"id": 1, "v": "a"}])
        self.ok("revert", self.table, "1", name(1))
        self.assertEqual(self.items(), [])

    def test_a_flag_is_shown_as_text_and_put_back_as_bytes(self):
        self.ok("kv", "put", self.table, "checkout", "good", "--ordered")
        self.ok("table", "update", self.table, "--stream", "new-and-old-images")
        self.ok("kv", "put", self.table, "checkout", "bad")
        earlier = self.ok("history", self.table, "checkout").splitlines()[1].split()
        self.assertIn('"value":"good"', earlier[3])
        self.ok("revert", self.table, "checkout", earlier[2])
        self.assertEqual(self.rows("scan", self.table)[0]["value"], {"$binary": "Z29vZA=="})

    def test_point_in_time_recovery_has_the_value_from_before_the_first_change(self):
        self.create([{"id": n, "v": "a"} for n in range(100)])
        self.ok("backup", "continuous", self.table, "on")
        await_true(120, lambda: self.start("history", self.table, "1").wait(60) == 0, lambda: "the scan has not ended")
        self.put("b")
        self.put("c")
        shown = [("EARLIER", "a"), ("MODIFY", "b"), ("MODIFY", "c")]
        await_true(120, lambda: self.versions() == shown, self.versions)
        self.ok("table", "update", self.table, "--stream", "new-and-old-images")
        self.assertEqual(self.versions(), [("CURRENT", "c")])
        self.ok("revert", self.table, "1", self.rows("history", self.table, "1", "--source", "backup")[0]["version"])
        self.assertEqual(self.items()[1], {"id": 1, "v": "a"})

    def test_a_watch_selects_by_key_and_time(self):
        self.create([{"id": 1, "v": "a"}, {"id": 2, "v": "a"}], "--stream", "new-image")
        self.put("b")
        first, second = self.rows("watch", self.table, "--once", "--from", "10m", "--key", "1")
        self.assertEqual([first["new"]["v"], second["new"]["v"]], ["a", "b"])
        self.assertEqual(self.rows("watch", self.table, "--once", "--from", second["time"]), [second])
        self.run_to(2, "watch", self.table, "--from", "yesterday")
