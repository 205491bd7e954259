"""Seeded random commands must get the same replies from Ringleader and from Redis 7.4.

REDIS_TEST_SEED chooses another sequence.
"""

import contextlib
import os
import random
import re
from typing import Any

from cluster import in_depth
from redis_cluster import RedisTest, Reply, Wire, redis_7_4, reference_server

# A word in angle brackets is drawn from CHOICES, and a group in square brackets is optional.
TEMPLATES = """
GET <s>;SET <s> <v> [<nx>] [GET] [<ttl>];SETNX <s> <v>;GETSET <s> <v>;GETDEL <s>;GETEX <s> [<ttl>] [PERSIST]
MGET <s> <s> [<k>];MSET <s> <v> [<s> <v>];MSETNX <s> <v> [<s> <v>];INCR <s>;DECR <s>;INCRBY <s> <n>;DECRBY <s> <n>
INCRBYFLOAT <s> <f>;APPEND <s> <v>;STRLEN <s>;SETRANGE <s> <i> <v>;GETRANGE <s> <i> <i>;SETEX <s> <bad> <v>
LCS <s> <s> [LEN] [IDX] [MINMATCHLEN 2] [WITHMATCHLEN];EXISTS <k> [<k>];DEL <k>;UNLINK <k> <k>;TYPE <k>;TOUCH <k>
RENAME <k> <k>;RENAMENX <k> <k>;COPY <k> <k> [REPLACE];EXPIREAT <k> <at> [<if>] [<if>];PEXPIRETIME <k>;EXPIRETIME <k>
PERSIST <k>;PEXPIRE <k> <bad>;SORT <l> [ALPHA] [DESC] [LIMIT <i> <i>] [GET # GET s*] [STORE <l>];PING [<v>];ECHO <v>
HSET <h> <m> <v> [<m> <v>];HMSET <h> <m> <v>;HSETNX <h> <m> <v>;HGET <h> <m>;HMGET <h> <m> <m>;HDEL <h> <m> [<m>]
HLEN <h>;HEXISTS <h> <m>;HSTRLEN <h> <m>;HGETALL <h>;HKEYS <h>;HVALS <h>;HINCRBY <h> <m> <n>;HINCRBYFLOAT <h> <m> <f>
HSCAN <h> 0 [MATCH <glob>];LPUSH <l> <m> [<m>];RPUSH <l> <m> <m> <m>;LPUSHX <l> <m>;RPUSHX <l> <m>;LPOP <l> [<i>]
RPOP <l> [<i>];LLEN <l>;LINDEX <l> <i>;LSET <l> <i> <m>;LRANGE <l> <i> <i>;LTRIM <l> <i> <i>;LREM <l> <i> <m>
LINSERT <l> <where> <m> <m>;LMOVE <l> <l> <side> <side>;RPOPLPUSH <l> <l>;LMPOP 2 <l> <l> <side> [COUNT <i>]
LPOS <l> <m> [RANK <i>] [COUNT <i>] [MAXLEN <i>];SADD <t> <m> <m> [<m>];SREM <t> <m>;SCARD <t>;SMEMBERS <t>
SISMEMBER <t> <m>;SMISMEMBER <t> <m> <m>;SMOVE <t> <t> <m>;SUNION <t> <t>;SINTER <t> <t>;SDIFF <t> <t>;SPOP <t> 9999
SUNIONSTORE <t> <t> <t>;SINTERSTORE <t> <t> <t>;SDIFFSTORE <t> <t> <t>;SINTERCARD 2 <t> <t> [LIMIT <i>]
ZADD <z> <f> <m> <f> <m> <f> <m>;ZADD <z> [<if>] [<if>] [CH] [INCR] <f> <m>;ZINCRBY <z> <f> <m>;ZREM <z> <m>;ZCARD <z>
ZSCORE <z> <m>;ZMSCORE <z> <m> <m>;ZRANK <z> <m>;ZREVRANK <z> <m>;ZPOPMIN <z> [<i>];ZPOPMAX <z> [<i>]
ZMPOP 2 <z> <z> <end> [COUNT <i>];ZRANGE <z> <i> <i> [REV] [WITHSCORES];ZREVRANGE <z> <i> <i> [WITHSCORES]
ZRANGE <z> <b> <b> BYSCORE [REV] [LIMIT <i> <i>] [WITHSCORES];ZRANGEBYSCORE <z> <b> <b> [LIMIT <i> <i>]
ZREVRANGEBYSCORE <z> <b> <b> [WITHSCORES];ZCOUNT <z> <b> <b>;ZREMRANGEBYRANK <z> <i> <i>;ZREMRANGEBYSCORE <z> <b> <b>
ZRANGESTORE <z> <z> <i> <i> [REV];ZADD lex 0 <m> 0 <m>;ZRANGEBYLEX lex <x> <x> [LIMIT <i> <i>];ZLEXCOUNT lex <x> <x>
ZREVRANGEBYLEX lex <x> <x>;ZREMRANGEBYLEX lex <x> <x>;ZUNION 2 <z> <z> [WEIGHTS 2 0.5] [AGGREGATE <end>] [WITHSCORES]
ZINTER 2 <z> <t> [WITHSCORES];ZDIFF 2 <z> <z> [WITHSCORES];ZUNIONSTORE <z> 2 <z> <t>;ZINTERSTORE <z> 2 <z> <z>
ZDIFFSTORE <z> 2 <z> <z>;ZINTERCARD 2 <z> <z> [LIMIT <i>];KEYS <glob>;DBSIZE;NOSUCH <m>;GET;EVAL <lua> 1 <k> <v>
BLPOP <l> <l> <wait>;BRPOP <l> <wait>;BLMOVE <l> <l> <side> <side> <wait>;BRPOPLPUSH <l> <l> <wait>
BLMPOP <wait> 2 <l> <l> <side> [COUNT <i>];BZPOPMIN <z> <z> <wait>;BZPOPMAX <z> <wait>;BZMPOP <wait> 1 <z> <end>
SETBIT <s> <offset> <bit>;GETBIT <s> <offset>;BITCOUNT <s> [<i> <i>];BITCOUNT <s> <i> <offset> BIT
BITPOS <s> <bit> <i> <i> [BIT];BITOP <logic> <s> <s> [<s>];BITFIELD_RO <s> GET <field> <offset>;PUBLISH <m> <v>
BITPOS <s> <bit> [<i>];ZADD rising 1 a 2 b 3 c 4 d;ZRANGEBYLEX rising <x> <x>
BITFIELD <s> [OVERFLOW <overflow>] [SET <field> <offset> <n>] [INCRBY <field> #1 <n>] [GET <field> <offset>]
ZRANK <z> <m> WITHSCORE;ZREVRANK <z> <m> WITHSCORE;HSCAN <h> 0 NOVALUES [MATCH <glob>];ZADD real INCR <real> <any>
"""
FIELD_TEMPLATES = """
HSET <h> <m> <v> <m> <v> <m> <v>;HSET <h> <m> 1 <m> <m>;HDEL <h> <m>;HINCRBY <h> <m> 1;HINCRBYFLOAT <h> <m> 0.5;HLEN <h>
HEXPIREAT <h> <at> [<if>] FIELDS 2 <m> <m>;HPEXPIREAT <h> 4100000000123 [<if>] FIELDS 3 <m> <m> <m>;HGETALL <h>
HEXPIRE <h> <bad> [<if>] FIELDS 1 <m>;HPEXPIRE <h> 0 [FIELDS] <i> <m> <m>;HEXPIREAT <h> <n> FIELDS 1 <m>;EXISTS <h> <h>
HEXPIRETIME <h> FIELDS 2 <m> <m>;HPEXPIRETIME <h> FIELDS 3 <m> <m> <m>;HPERSIST <h> FIELDS 2 <m> <m>;SET s1 1
HTTL <h> [FIELDS] <i> none;HPTTL <h> FIELDS 1 none;HPERSIST <h> [FIELDS] <i> <m> <m>;RENAME <h> <h>;COPY <h> <h> REPLACE
EXPIREAT <h> <at>;PERSIST <h>;PEXPIRETIME <h>;HSETNX <h> <m> <v>
"""
BULK_FIELD_TEMPLATES = """
HSET <h> <many>;HDEL <h> <many>;HEXPIREAT <h> <at> [<if>] <fields>;HPERSIST <h> <fields>;HEXPIRETIME <h> <fields>
"""
STREAM_TEMPLATES = """
XREAD [COUNT 2] STREAMS kept +;XADD kept <next> <m> <v>
XADD <r> [NOMKSTREAM] <id> <m> <v>;XADD <r> <next> <m> <v> [<m> <v>];XADD <r> <next> <m> <m>;XADD <r> <next> <m> <m>
XADD <r> <next> <m> <m>;XADD <r> MAXLEN = 20 <next> <m> <v>;XLEN <r>;XDEL <r> <id> [<id>];XTRIM <r> MAXLEN <length>
XTRIM <r> MINID <id>;XRANGE <r> <from> <to> [COUNT <i>];XREVRANGE <r> <to> <from> [COUNT <i>];TYPE <r>
XREAD [COUNT <i>] [BLOCK 1] STREAMS <r> <r> <id> <id>;XREAD STREAMS <r> $;XSETID <r> <id> [ENTRIESADDED 500]
XGROUP CREATE <r> <g> <start> [MKSTREAM] [ENTRIESREAD 2];XGROUP CREATE <r> <g> 0;XGROUP SETID <r> <g> <start>
XGROUP CREATECONSUMER <r> <g> <c>;XGROUP DELCONSUMER <r> <g> <c>;XGROUP DESTROY <r> g2;XINFO GROUPS <r>
XREADGROUP GROUP <g> <c> [COUNT <i>] [NOACK] STREAMS <r> >;XREADGROUP GROUP <g> <c> COUNT 3 STREAMS <r> >
XREADGROUP GROUP <g> <c> [COUNT <i>] STREAMS <r> <id>;XACK <r> <g> <id> <id> <id>;XPENDING <r> <g>;XINFO STREAM <r>
XPENDING <r> <g> <from> <to> <i> [<c>];XCLAIM <r> <g> <c> 0 <id> <id> [FORCE] [JUSTID] [RETRYCOUNT 7]
XAUTOCLAIM <r> <g> <c> 0 <from> [COUNT <i>] [JUSTID];XINFO CONSUMERS <r> <g>;RENAME <r> <r>;COPY <r> <r> REPLACE
"""
SKETCH_AND_PLACE_TEMPLATES = """
PFADD <p> [<any> <any> <any>];PFADD <p> <many>;PFCOUNT <p> [<p>];PFMERGE <p> <p> [<p>];DEL <p>;SET text 1
GEOADD <o> [<nx>] [CH] <place> <any>;GEOADD <o> <place> <m> <place> <any>;GEOPOS <o> <m> <m>;GEOHASH <o> <m> <m>
GEODIST <o> <m> <m> [<unit>];GEOSEARCH <o> FROMLONLAT <place> BYRADIUS <far> <unit> ASC [WITHDIST] [WITHHASH]
GEOSEARCH <o> FROMMEMBER <m> BYBOX <far> <far> km DESC [COUNT <i>] [WITHCOORD];GEORADIUSBYMEMBER <o> <m> <far> km ASC
GEORADIUS <o> <place> <far> <unit> COUNT 3 [WITHDIST];GEOSEARCHSTORE near <o> FROMLONLAT <place> BYRADIUS <far> km
ZRANGE near 0 -1 WITHSCORES
"""
# These let collections grow to several levels of pages, and shrink again.
BULK_TEMPLATES = """
RPUSH <l> <many>;LPUSH <l> <many>;SADD <t> <many>;SREM <t> <many>;HSET <h> <many>;HDEL <h> <many>;ZADD <z> <scored>
ZREM <z> <many>;LTRIM <l> <far> -<far>;LPOP <l> <far>;ZPOPMIN <z> <far>;ZREMRANGEBYRANK <z> <far> <far>;LINDEX <l> <far>
LRANGE <l> <far> <far>;ZRANGE <z> <far> <far>;ZRANK <z> <any>;HGET <h> <any>;LREM <l> 0 <any>;ZCOUNT <z> <far> <far>
"""
SCRIPTS = ["return redis.call('get',KEYS[1])", "return redis.pcall('incr',KEYS[1])",
           "return {1,2.9,true,false,ARGV[1]}",
           "redis.call('set','s1',ARGV[1]) return redis.call('lrange',KEYS[1],0,-1)", "return {ok='fine'}",
           "return redis.error_reply('MINE failed')", "return cjson.decode(cjson.encode({1,{'a'}}))", "return nothing",
           "redis.setresp(3) return redis.call('zrange',KEYS[1],0,-1,'withscores')", "return bit.band(6,3)",
           "return redis.sha1hex(ARGV[1])", "return redis.call('type',KEYS[1])", "return (",
           "redis.call=1 return 1", "return {cmsgpack.pack(ARGV[1], {1, -200, 70000, 2^40, 0.1, 1.5, {}}, {a=true})}",
           "return {cmsgpack.unpack(cmsgpack.pack({ARGV[1], -129, {'x'}}, string.rep('y', 300)))}",
           "return {cmsgpack.unpack_one(cmsgpack.pack(1, 'a', 3), 1)}", "return struct.size('!4bi2d')",
           "return struct.pack('>hI3<dsc2x!4bi', -2, 70000, 1.5, 'a', 'bcd', 1, 2)",
           "return {struct.unpack('>hBc0s', struct.pack('>hBc0s', -2, #ARGV[1], ARGV[1], 'end'))}",
           "redis.call('sadd','t1','b','aa','c') return redis.call('sort','t1','by','_')",
           "redis.call('del',KEYS[1]) redis.call('set','s2',1) local k=redis.call('keys','*') table.sort(k) return k"]
KEYS = {kind: [f"{kind}{number}" for number in (1, 2, 3)] for kind in "shltz"}
LONG_MEMBERS = [letter * size for letter in "abcdefg" for size in (1, 1500)]
ALL_KEYS = [key for keys in KEYS.values() for key in keys]
CHOICES = {
    **{kind: keys * 30 + ALL_KEYS for kind, keys in KEYS.items()}, "k": ALL_KEYS,
    "v": ["", "1", "-7", "2.5", "007", "9223372036854775807", "text", "a\r\nb", "the next"], "m": list("abcd123"),
    "n": ["1", "-3", "40", "9223372036854775807", "x"],
    "i": ["0", "0", "1", "2", "3", "-1", "-1", "-2", "9", "-9", "x"],
    "f": ["0", "1", "2", "-1.5", "0.25", "3e2", "0.1", "7", "inf", "x"],
    "b": ["-inf", "+inf", "0", "(0", "2", "(2", "x"],
    "x": ["-", "+", "[a", "(b", "[c", "c"], "nx": ["NX", "XX"], "if": ["NX", "XX", "GT", "LT"], "bad": ["0", "-5", "x"],
    "ttl": ["EXAT 4000000000", "PXAT 4100000000123", "KEEPTTL", "EX 0"], "at": ["4000000000", "4200000000", "1"],
    "side": ["LEFT", "RIGHT"], "where": ["BEFORE", "AFTER"], "end": ["MIN", "MAX"], "lua": SCRIPTS,
    "glob": ["*", "s*", "?1", "[a-h]*", "[^s]2", "\\a"], "wait": ["0.002", "0.002", "-1", "x"],
    "offset": ["0", "1", "7", "8", "21", "-1"], "bit": ["0", "1", "1", "2"], "logic": ["AND", "OR", "XOR", "NOT"],
    "field": ["u1", "u8", "i5", "i64", "u63", "u64"], "overflow": ["WRAP", "SAT", "FAIL"],
    "r": ["r1", "r1", "r2"], "g": ["g1", "g1", "g2"], "c": ["c1", "c2"], "start": ["0", "$", "9"],
    "length": ["0", "5", "30", "30", "-1"], "p": ["p1", "p2", "p3"] * 9 + ["text"], "o": ["o1", "o2"],
    "unit": ["m", "km", "km", "mi", "ft", "yd"]}
UNORDERED = {"SMEMBERS", "SUNION", "SINTER", "SDIFF", "SPOP", "KEYS"}
# Only small hashes keep an order, and only small collections come in one page.
UNORDERED_IF_LARGE = {"HGETALL", "HKEYS", "HVALS"}


class Drawer:
    """Draws commands from templates."""

    def __init__(self, chance: random.Random, templates: str, is_large: bool) -> None:
        self.chance = chance
        self.templates = [each for each in re.split(r"[;\n]", templates)
                          if each and not (is_large and each.startswith("HSCAN"))]
        self.choices = {**CHOICES, "m": LONG_MEMBERS} if is_large else CHOICES
        self.unordered = UNORDERED | UNORDERED_IF_LARGE if is_large or "HTTL" in templates else UNORDERED
        self.time = 1  # of the newest stream entry

    def member(self) -> str:
        return f"{self.chance.randrange(3000)}".ljust(300, "m")

    def words(self, name: str) -> list[str]:
        chance = self.chance
        if name in ("many", "scored"):
            return [word for _ in range(chance.choice([5, 700])) for word in
                    (str(chance.randrange(2000)) if name == "scored" else self.member(), self.member())]
        if name == "fields":
            return ["FIELDS", "500", *(self.member() for _ in range(500))]
        if name == "real":
            return [f"{chance.uniform(-10, 10):.{chance.randrange(8)}f}e{chance.randrange(-12, 18)}"]
        if name == "place":
            return [f"{chance.uniform(-180, 180):.5f}", f"{chance.uniform(-86, 86):.5f}"]
        if name == "next":
            self.time += 1
            return [f"{self.time}-{chance.choice('01*')}"]
        recent = str(max(0, self.time - chance.randrange(25)))
        drawn = {"any": [self.member()], "far": [str(chance.randrange(chance.choice([50, 5000])))],
                 "id": [recent, recent, recent + "-1", "0"], "from": ["-", "-", recent, "(" + recent],
                 "to": ["+", "+", recent, f"({recent}-1"]}
        word = chance.choice(drawn.get(name) or self.choices[name])
        return word.split() if name == "ttl" else [word]

    def command(self) -> list[str]:
        template = self.chance.choice(self.templates)
        words: list[str] = []
        template = re.sub(r"\[(.*?)\]", lambda group: group[1] if self.chance.random() < 0.4 else "", template)
        for word in template.split():
            sign, bracket, name = word.partition("<")
            words += [sign + each for each in self.words(name[:-1])] if bracket else [word]
        return words


def draw_pipeline(drawer: Drawer) -> list[list[str]]:
    chance = drawer.chance
    commands = [drawer.command() for _ in range(chance.choice([1, 3, 40]))]
    if chance.random() < 0.8:
        return commands
    # The replies inside EXEC are compared in order, and scans cannot be queued.
    unqueued = drawer.unordered | {"DBSIZE", "XINFO", "XPENDING"}
    queued = [command for command in commands[:8] if command[0] not in unqueued]
    watch = [["WATCH", "s1"], ["SET", chance.choice(["s1", "s2"]), "1"]] if chance.random() < 0.5 else []
    return [*watch, ["MULTI"], *queued, [chance.choice(["EXEC"] * 5 + ["DISCARD"])]]


def without_measurements(reply: Reply) -> Any:
    """Blanks the fields of XINFO that depend on time or on Redis's data structures."""
    if not isinstance(reply[1], list):
        return reply
    names = [None] + [each[1] for each in reply[1]]
    return [None if name in (b"idle", b"radix-tree-keys", b"radix-tree-nodes")
            else each[1] == b"-1" if name == b"inactive" else without_measurements(each)
            for name, each in zip(names, reply[1])]


def comparable(drawer: Drawer, command: list[str], reply: Reply) -> Any:
    if not isinstance(reply[1], list):
        return reply
    if command[0] == "XPENDING" and len(command) > 3:
        return [entry[:2] + entry[3:] for _, entry in reply[1]]
    if command[0] == "XINFO":
        return without_measurements(reply)
    return (reply[0], sorted(reply[1])) if command[0] in drawer.unordered else reply


def shortened(value: Any) -> str:
    return re.sub(r"(.)\1{9,}", r"\1...", str(value))[:700]


class DifferentialTest(RedisTest):
    def compare(self, protocol: int, templates: str = TEMPLATES, is_large: bool = False, rounds: int = 150) -> None:
        seed = int(os.environ.get("REDIS_TEST_SEED", "1"))
        chance = random.Random(seed * 10 + protocol)
        drawer = Drawer(chance, templates, is_large)
        differences = []
        with reference_server(program=redis_7_4()) as port, contextlib.closing(Wire(port)) as reference:
            gateways = [self.wire(0), self.wire(1)]
            for wire in [reference, *gateways]:
                wire.pipeline([["HELLO", protocol], ["SELECT", 1], ["FLUSHDB"]])
            for _ in range(rounds):
                commands = draw_pipeline(drawer)
                pairs = zip(commands, chance.choice(gateways).pipeline(commands), reference.pipeline(commands))
                found = [f"{shortened(commands if command == ['EXEC'] else command)}: {shortened(ours)} instead of "
                         f"{shortened(theirs)}" for command, ours, theirs in pairs
                         if comparable(drawer, command, ours) != comparable(drawer, command, theirs)]
                if found:
                    differences.append(found[0])
                    for wire in (reference, gateways[0]):
                        wire.call("FLUSHDB")
        self.assertFalse(bool(differences), f"with REDIS_TEST_SEED={seed}:\n" + "\n".join(differences[:20]))

    def test_resp2(self) -> None:
        self.compare(2)

    def test_resp3(self) -> None:
        self.compare(3)

    def test_collections_that_cross_the_size_of_a_page(self) -> None:
        self.compare(2, is_large=True)

    def test_collections_with_several_levels_of_pages(self) -> None:
        self.compare(3, TEMPLATES + 4 * BULK_TEMPLATES, is_large=True, rounds=60)

    @in_depth
    def test_expiring_fields(self) -> None:
        self.compare(2, FIELD_TEMPLATES, rounds=100)
        self.compare(3, FIELD_TEMPLATES + 2 * BULK_FIELD_TEMPLATES, is_large=True, rounds=30)

    def test_streams(self) -> None:
        self.compare(2, STREAM_TEMPLATES, rounds=100)
        self.compare(3, STREAM_TEMPLATES, is_large=True, rounds=100)

    def test_sketches_and_places(self) -> None:
        for protocol in (2, 3):
            self.compare(protocol, SKETCH_AND_PLACE_TEMPLATES, rounds=40)
