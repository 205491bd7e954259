"""Seeded random commands must get the same replies from Ringleader and from redis-server.

REDIS_TEST_SEED chooses another sequence.
"""

import contextlib
import os
import random
import re
from typing import Any

from redis_cluster import RedisTest, Reply, Wire, reference_server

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
SISMEMBER <t> <m>;SMISMEMBER <t> <m> <m>;SMOVE <t> <t> <m>;SUNION <t> <t>;SINTER <t> <t>;SDIFF <t> <t>;SPOP <t> 99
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
"""
SCRIPTS = ["return redis.call('get',KEYS[1])", "return redis.pcall('incr',KEYS[1])",
           "return {1,2.9,true,false,ARGV[1]}",
           "redis.call('set','s1',ARGV[1]) return redis.call('lrange',KEYS[1],0,-1)", "return {ok='fine'}",
           "return redis.error_reply('MINE failed')", "return cjson.decode(cjson.encode({1,{'a'}}))", "return nothing",
           "redis.setresp(3) return redis.call('zrange',KEYS[1],0,-1,'withscores')", "return bit.band(6,3)",
           "return redis.sha1hex(ARGV[1])", "return redis.call('type',KEYS[1])", "return ("]
KEYS = {kind: [f"{kind}{number}" for number in (1, 2, 3)] for kind in "shltz"}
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
    "glob": ["*", "s*", "?1", "[a-h]*", "[^s]2", "\\a"]}
UNORDERED = {"SMEMBERS", "SUNION", "SINTER", "SDIFF", "SPOP", "KEYS"}


def draw_command(chance: random.Random) -> list[str]:
    template = chance.choice(re.split(r"[;\n]", TEMPLATES.strip()))
    words: list[str] = []
    for word in re.sub(r"\[(.*?)\]", lambda group: group[1] if chance.random() < 0.4 else "", template).split():
        drawn = chance.choice(CHOICES[word[1:-1]]) if word.startswith("<") else word
        words += drawn.split() if word == "<ttl>" else [drawn]
    return words


def draw_pipeline(chance: random.Random) -> list[list[str]]:
    commands = [draw_command(chance) for _ in range(chance.choice([1, 3, 40]))]
    if chance.random() < 0.8:
        return commands
    # The replies inside EXEC are compared in order, and scans cannot be queued.
    queued = [command for command in commands[:8] if command[0] not in UNORDERED | {"DBSIZE"}]
    watch = [["WATCH", "s1"], ["SET", chance.choice(["s1", "s2"]), "1"]] if chance.random() < 0.5 else []
    return [*watch, ["MULTI"], *queued, [chance.choice(["EXEC"] * 5 + ["DISCARD"])]]


def comparable(command: list[str], reply: Reply) -> Any:
    return (reply[0], sorted(reply[1])) if command[0] in UNORDERED and isinstance(reply[1], list) else reply


class DifferentialTest(RedisTest):
    def compare(self, protocol: int) -> None:
        seed = int(os.environ.get("REDIS_TEST_SEED", "1"))
        chance = random.Random(seed * 10 + protocol)
        differences = []
        with reference_server() as port, contextlib.closing(Wire(port)) as reference:
            gateways = [self.wire(0), self.wire(1)]
            for wire in [reference, *gateways]:
                wire.pipeline([["HELLO", protocol], ["SELECT", 1], ["FLUSHDB"]])
            for _ in range(150):
                commands = draw_pipeline(chance)
                pairs = zip(commands, chance.choice(gateways).pipeline(commands), reference.pipeline(commands))
                found = [f"{commands if command == ['EXEC'] else command}: {ours} instead of {theirs}"
                         for command, ours, theirs in pairs if comparable(command, ours) != comparable(command, theirs)]
                if found:
                    differences.append(found[0])
                    for wire in (reference, gateways[0]):
                        wire.call("FLUSHDB")
        self.assertFalse(bool(differences), f"with REDIS_TEST_SEED={seed}:\n" + "\n".join(differences[:20]))

    def test_resp2(self) -> None:
        self.compare(2)

    def test_resp3(self) -> None:
        self.compare(3)
