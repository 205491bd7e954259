"""Scripts that call SCAN and KEYS. LISTING_SERVER names another reference server, and LISTING_SEEDS more scripts."""

import contextlib
import itertools
import os
import random
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from redis_cluster import RedisTest, Wire, reference_server

DATABASE = 13
WALK = """local function walk(visit, ...)
            local cursor, seen = '0', {}
            repeat
              local page = redis.call('scan', cursor, ...)
              for _, key in ipairs(page[2]) do seen[#seen + 1] = key visit(key) end
              cursor = page[1]
            until cursor == '0'
            table.sort(seen)
            return seen
          end
          local function list(visit, _, pattern)
            local seen = redis.call('keys', pattern)
            table.sort(seen)
            for _, key in ipairs(seen) do visit(key) end
            return seen
          end
          """
# No visit creates a key that its own walk matches, because Redis may or may not list such a key.
VISITS = ["", "redis.pcall('incr', key)", "redis.call('set', key, 7)", "redis.call('expire', key, 9999)",
          "if #key % 2 == 0 then redis.call('del', key) end", "redis.call('del', key) redis.call('rpush', key, 1)",
          "redis.call('copy', key, 'z' .. key)", "if #key == 4 then redis.call('rename', key, 'z' .. key) end",
          "redis.pcall('lpop', key)", "redis.call('incr', 'total') if #key == 3 then redis.call('scan', 0) end"]
CONTENT = WALK + """local all = {}
                    list(function(key) all[#all + 1] = {key, redis.call('type', key), redis.call('ttl', key) > 0,
                      redis.call('type', key).ok == 'string' and redis.call('get', key)} end, 'match', '*')
                    return all"""


def generated_script(draw: random.Random) -> str:
    steps = []
    for visit in draw.sample(VISITS, 6):
        first, prefix = draw.randrange(50), draw.choice(["a:", "b:", "a{tag}"])
        write = draw.choice(["'set', key, 1", "'incr', key", "'rpush', key, 1", "'del', key", "'pexpireat', key, 1"])
        steps.append(f"for n = {first}, {first + draw.randrange(30)} do "
                     f"local key = '{prefix}' .. n redis.pcall({write}) end")
        options = ["match", draw.choice(["a*", "b:*", "[ab]*", "a:1?"]),
                   *draw.choice([[], ["count", "1"], ["count", "37"], ["count", "99999"]]),
                   *draw.choice([[], [], ["type", "string"], ["type", "list"]])]
        steps.append(f"out[#out + 1] = {draw.choice(['walk', 'walk', 'list'])}("
                     f"function(key) {visit} end, {', '.join(map(repr, options))})")
    return "\n".join([WALK, "local out = {}", *steps, "return out"])


class ScriptListingTest(RedisTest):
    def setUp(self) -> None:
        self.redis = self.client(db=DATABASE)
        self.addCleanup(self.redis.flushdb)

    def fill(self, prefix: str, count: int, value: Any = 0) -> list[bytes]:
        keys = sorted(f"{prefix}:{number}".encode() for number in range(count))
        self.redis.mset(dict.fromkeys(keys, value))
        return keys

    def reads(self) -> float:
        return float(sum(self.cluster.metric(node, f'ringleader_requests_total{{operation="{operation}"')
                         for node in self.cluster.node_addresses for operation in ("scan", "transact_get")))

    @contextlib.contextmanager
    def writers(self, write: Callable[[Any, int], Any]) -> Iterator[None]:
        """Calls `write` without a pause at each gateway, with a client and a rising number."""
        stop, numbers = threading.Event(), itertools.count()

        def repeat(client: Any) -> None:
            while not stop.is_set():
                write(client, next(numbers))

        with ThreadPoolExecutor(3) as pool:
            results = pool.map(repeat, [self.client(gateway, db=DATABASE) for gateway in range(3)])
            try:
                yield
            finally:
                stop.set()
            list(results)

    def test_a_walk_meets_each_key_once_whatever_it_writes(self) -> None:
        keys = self.fill("counter", 1200)
        self.assertCountEqual(
            self.redis.eval(WALK + "return walk(function(key) redis.call('incr', key) end, 'count', 100)", 0), keys)
        self.assertEqual(set(self.redis.mget(keys)), {b"1"})
        self.assertCountEqual(
            self.redis.eval(WALK + "return walk(function(key) redis.call('rename', key, key .. 'x') end)", 0), keys)

    def test_cursors_pass_between_scripts_and_clients(self) -> None:
        page = "for n = 0, 99 do redis.call('set', 'page:' .. n, 1) end return redis.call('scan', ARGV[1])"
        self.fill("page", 50)
        cursor, seen = 0, []
        for in_script in itertools.cycle((True, False)):
            cursor, keys = self.redis.eval(page, 0, cursor) if in_script else self.redis.scan(cursor)
            self.assertLessEqual(len(keys), 10)
            seen += keys
            if int(cursor) == 0:
                break
        self.assertCountEqual(seen, [b"page:%d" % number for number in range(100)])

    def test_a_walk_reads_full_pages_and_many_keys_at_once(self) -> None:
        self.fill("other", 1500)
        for count, value in ((400, "short"), (1000, "long" * 6000)):
            keys = [key for part in range(count // 200) for key in self.fill(f"cache:{part}", 200, value)]
            before = self.reads()
            flush = WALK + "return walk(function(key) redis.call('del', key) end, 'match', 'cache:*')"
            self.assertCountEqual(self.redis.eval(flush, 0), keys)
            self.assertIn(self.reads() - before, range(1, 150))
            self.assertEqual(self.redis.keys("cache:*"), [])

    def test_scripts_that_list_keys_exclude_each_other(self) -> None:
        clients = [self.client(number % 3, db=DATABASE) for number in range(8)]
        for attempt, listing in enumerate(["list", "walk"] * 2):
            admit = WALK + f"""if #{listing}(type, 'match', 'holder{attempt}:*') >= 2 then return 0 end
                               redis.call('set', 'holder{attempt}:' .. ARGV[1], 1) return 1"""
            with ThreadPoolExecutor(8) as pool:
                admitted = sum(pool.map(lambda number: clients[number].eval(admit, 0, number), range(8)))
            self.assertEqual((admitted, len(self.redis.keys(f"holder{attempt}:*"))), (2, 2))

    def test_a_flush_finishes_while_others_write_its_prefix(self) -> None:
        keys = self.fill("cache:old", 300)
        with self.writers(lambda client, n: (client.incr(f"cache:hot:{n % 5}"), client.set(f"cache:{n}", 1))):
            for listing in ("walk", "list") * 2:
                self.redis.eval(WALK + listing + "(function(key) redis.call('del', key) end, 'match', 'cache:*')", 0)
                self.assertEqual(self.redis.exists(*keys), 0)

    def test_a_listed_key_has_a_value_although_others_delete_keys(self) -> None:
        script = WALK + """local sum = 0
                           local seen = list(function(key) sum = sum + redis.call('get', key) end, 'match', '*')
                           return sum - #seen"""
        with self.writers(lambda client, number: (client.set(number, 1), client.delete(number))):
            self.assertEqual({self.redis.eval(script, 0) for _ in range(30)}, {0})

    def test_a_declared_key_orders_a_listing_with_other_writers(self) -> None:
        script = "return #redis.call('keys', 'member:*') - (redis.call('get', KEYS[1]) or 0)"
        with self.writers(lambda client, number: client.pipeline().set(f"member:{number}", 1).incr("size").execute()):
            self.assertEqual({self.redis.eval(script, 1, "size") for _ in range(20)}, {0})

    def test_generated_scripts_behave_as_in_redis(self) -> None:
        port = self.enterContext(reference_server(program=os.environ.get("LISTING_SERVER", "redis-server")))
        wires = self.wire(), self.enterContext(contextlib.closing(Wire(port)))
        for seed in range(int(os.environ.get("LISTING_SEEDS", 6))):
            draw = random.Random(seed)
            pairs = [word for n in range(1 + 10 * seed) for word in (f"a:{n}", n, f"b:{n}", n)]
            commands: list[list[Any]] = [["SELECT", DATABASE], ["FLUSHDB"], ["MSET", *pairs],
                                         ["EVAL", generated_script(draw), 0], ["EVAL", CONTENT, 0]]
            ours, theirs = ([wire.call(*command) for command in commands] for wire in wires)
            self.assertEqual([kind for kind, _ in theirs], [*"+++**"])
            self.assertTrue(ours == theirs, f"seed {seed}: {commands[3][1]}")
