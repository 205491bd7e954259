"""Hash fields as their time passes. differential_test.py compares the commands themselves."""

import contextlib

from redis_cluster import RedisTest, Wire, await_true, redis_7_4, reference_server


class FieldExpiryTest(RedisTest):
    def test_fields_end_at_every_gateway_and_the_key_ends_with_the_last(self) -> None:
        client, other = self.client(), self.client(1)
        for count in (2, 3000):
            names = [f"field:{number}" for number in range(count)]
            client.hset("fading", mapping=dict.fromkeys([*names, "last"], 1))
            client.execute_command("HEXPIRE", "fading", 3600, "FIELDS", 1, "last")
            client.execute_command("HPEXPIRE", "fading", 300, "FIELDS", count, *names)
            await_true(60, lambda: other.hlen("fading") == 1, lambda: other.hlen("fading"), every=0.01)
            self.assertEqual((client.hgetall("fading"), client.ttl("fading")), ({b"last": b"1"}, -1))
            self.assertIn(client.execute_command("HTTL", "fading", "FIELDS", 1, "last")[0], range(3000, 3601))
            client.execute_command("HPEXPIRE", "fading", 50, "FIELDS", 1, "last")
            await_true(60, lambda: not other.keys("fading"), lambda: "the key stays", every=0.05)
            # KEYS only leaves the key out by its own clock. A read deletes it, and so ends it at every gateway.
            await_true(60, lambda: not other.exists("fading"), lambda: "the key exists", every=0.01)
            self.assertEqual(client.exists("fading", "fading"), 0)

    def test_a_field_that_expired_before_watch_does_not_abort_exec(self) -> None:
        client, wire = self.client(), self.wire()
        for count in (1, 3000):
            names = [f"field:{number}" for number in range(count)]
            client.hset("watched", mapping=dict.fromkeys([*names, "kept"], "long" * 200))
            client.execute_command("HPEXPIRE", "watched", 1, "FIELDS", count, *names)
            client.set("later", 1, px=200)  # a read of the hash itself would erase its fields
            await_true(60, lambda: not client.exists("later"), lambda: "the key stays", every=0.05)
            for command in ("WATCH watched", "HGET watched kept", "HLEN watched", "MULTI", "HSET watched kept 2"):
                wire.call(*command.split())
            self.assertEqual((wire.call("EXEC"), client.hgetall("watched")), (("*", [(":", b"0")]), {b"kept": b"2"}))

    def test_fields_are_set_and_read_together_with_their_expiry(self) -> None:
        client = self.client()
        for command, reply in (
                ("HSETEX both FXX FIELDS 1 a 1", 0), ("HSETEX both FNX PXAT 4100000000000 FIELDS 2 a 1 b 2", 1),
                ("HSETEX both FNX FIELDS 2 c 3 a 9", 0), ("HSETEX both KEEPTTL FIELDS 2 a 5 c 3", 1),
                ("HSETEX both FIELDS 1 b 6", 1), ("HEXPIRETIME both FIELDS 3 a b c", [4100000000, -1, -1]),
                ("HGETEX both EXAT 4200000000 FIELDS 2 b z", [b"6", None]), ("HGETEX both PERSIST FIELDS 1 a", [b"5"]),
                ("HEXPIRETIME both FIELDS 3 a b z", [-1, 4200000000, -2]), ("HGETEX both EX 0 FIELDS 1 c", [b"3"]),
                ("HGETDEL both FIELDS 3 a c a", [b"5", None, None]), ("HSETEX both EX 0 FIELDS 1 b 1", 1),
                ("EXISTS both", 0)):
            self.assertEqual(client.execute_command(*command.split()), reply, command)
        for command, error in (("HSETEX both EX 1 KEEPTTL FIELDS 1 a 1", "Only one of EX"),
                               ("HSETEX both FNX FXX FIELDS 1 a 1", "Only one of FXX"),
                               ("HSETEX both EX 1 FIELDS 2 a 1", "wrong number"),
                               ("HGETEX both KEEPTTL FIELDS 1 a", "unknown argument")):
            self.assertIn(error.encode(), self.wire().call(*command.split())[1])

    def test_dumps_carry_the_expiries_to_and_from_redis(self) -> None:
        ours = self.wire()
        with reference_server(program=redis_7_4()) as port, contextlib.closing(Wire(port)) as theirs:
            for value in ("short", "long" * 1000):
                theirs.pipeline([["HSET", "dumped", "a", value, "b", value, "c", value],
                                 ["HPEXPIREAT", "dumped", 2**42, "FIELDS", 1, "a"],
                                 ["HPEXPIREAT", "dumped", 2**43, "FIELDS", 1, "b"]])
                for source, target in ((theirs, ours), (ours, theirs)):
                    dump = source.call("DUMP", "dumped")[1]
                    self.assertEqual(target.call("RESTORE", "dumped", 0, dump, "REPLACE"), ("+", b"OK"))
                    times = target.call("HPEXPIRETIME", "dumped", "FIELDS", 3, *"abc")[1]
                    self.assertEqual([int(time) for _, time in times], [2**42, 2**43, -1])

    def test_an_expiry_invalidates_a_tracked_hash(self) -> None:
        wire = self.wire()
        wire.pipeline([["HELLO", 3], ["CLIENT", "TRACKING", "ON"], ["HSET", "tracked-hash", "a", 1, "b", 2]])
        wire.call("HPEXPIRE", "tracked-hash", 300, "FIELDS", 1, "a")
        while wire.call("HGET", "tracked-hash", "a")[1] is not None:
            self.assertEqual(wire.read(), (">", [("$", b"invalidate"), ("*", [("$", b"tracked-hash")])]))

    def test_expiries_are_announced_without_a_read(self) -> None:
        wire, listener = self.wire(), self.wire()
        self.addCleanup(wire.call, "CONFIG", "SET", "notify-keyspace-events", "")
        for gateway in range(3):
            self.client(gateway).config_set("notify-keyspace-events", "Kgh")
        listener.call("SUBSCRIBE", "__keyspace@0__:announced")
        wire.call("HSET", "announced", "a", 1, "b", 2)
        for field, events in (("a", [b"hset", b"hexpire", b"hexpired"]), ("b", [b"hexpire", b"hexpired", b"del"])):
            wire.call("HPEXPIRE", "announced", 100, "FIELDS", 1, field)
            self.assertCountEqual([listener.read()[1][2][1] for _ in events], events)
