"""Protects the isolation of scripts, the errors of commands that they do not wait for, and a starved script."""

import os
import signal
from pathlib import Path

from redis_cluster import RedisTest, Wire, reference_server

# A process compiles a script at its first run, saves an image at the second, and restores that from the third on.
RUNS = 5

# Describes everything that a script can reach, apart from its arguments.
SURVEY = """
local lines, seen = {}, {}
local function visit(path, value)
  local is_plain = type(value) == 'string' or type(value) == 'number' or type(value) == 'boolean'
  lines[#lines + 1] = path .. '=' .. (is_plain and tostring(value) or type(value))
  if type(value) ~= 'table' or seen[value] then return end
  seen[value] = true
  local names = {}
  for name in pairs(value) do names[#names + 1] = name end
  table.sort(names)
  for _, name in ipairs(names) do
    if name ~= 'ARGV' and name ~= 'KEYS' then visit(path .. '.' .. name, value[name]) end
  end
  visit(path .. '^', getmetatable(value))
end
visit('_G', _G)
visit('strings', getmetatable(''))
visit('own', {next(redis)})
visit('json', {cjson.encode_max_depth(), cjson.decode_max_depth(), cjson.encode_number_precision(),
               cjson.encode_keep_buffer(), cjson.encode_invalid_numbers(), cjson.decode_invalid_numbers(),
               cjson.encode({1 / 3}), cjson.encode_sparse_array()})
visit('collector', {collectgarbage('setpause', 200), collectgarbage('setstepmul', 200), collectgarbage('count') < 400})
visit('protocol', redis.call('get', 'isolation:absent'))
local survey = table.concat(lines, ' ')
"""
CHANGES = {
    "a global": "rawset(_G, 'left', 1) tostring = nil",
    "the metatable of globals": "getmetatable(_G).__index = {left = 1} setmetatable(_G, nil) left = 1",
    "the metatable of strings": "getmetatable('').__index = {} getmetatable('').__add = type",
    "a library": "string.rep = nil table.left = {} math.pi = 3 bit.band = 1 struct.pack = 1 cmsgpack.pack = 1",
    "the metatable of a library": "setmetatable(math, {__index = function() return 1 end})",
    "the table redis": "rawset(redis, 'log', 1) local _, hidden = pairs(server) hidden.pcall = 1",
    "the settings of cjson": "cjson.encode_max_depth(1) cjson.decode_max_depth(1) cjson.encode_number_precision(2) "
                             "cjson.encode_sparse_array(true, 1, 1) cjson.encode_invalid_numbers(true) "
                             "cjson.decode_invalid_numbers(false) cjson.encode_keep_buffer(false)",
    "the buffer of cjson": "cjson.encode(string.rep('x', 1e6)) cjson.new().encode(string.rep('y', 1e6)) cjson = 1",
    "the collector": "collectgarbage('setpause', 900) collectgarbage('setstepmul', 900) collectgarbage('stop')",
    "the protocol": "redis.setresp(3)",
    "a large state": "for n = 1, 30000 do string[n .. ''] = {n} end",
    "a suspended coroutine": "math.left = coroutine.wrap(function() coroutine.yield() end) math.left()",
}
ENDINGS = ("", "error('failed')", "redis.call('nothing')", "redis.call('nothing') pcall(redis.call, 'ping')")


class IsolationTest(RedisTest):
    """One connection sends scripts with one key, so they all run in the same process."""

    def test_no_change_of_a_state_reaches_a_later_run(self) -> None:
        wire = self.wire()
        fresh = wire.call("EVAL", SURVEY + "return survey", 1, "isolation")
        self.assertIn(b"_G.string.rep=function", fresh[1])
        for name, change in CHANGES.items():
            for ending in ENDINGS:
                script = f"{SURVEY} if ARGV[1] == 'change' then {change} {ending} return 'changed' end return survey"
                for _ in range(RUNS):
                    _, text = wire.call("EVAL", script, 1, "isolation", "change")
                    self.assertRegex(text, b"failed|unknown command" if ending else b"^changed$", name)
                    self.assertEqual(wire.call("EVAL", script, 1, "isolation", "look"), fresh, (name, ending))
                self.assertEqual(wire.call("EVAL", SURVEY + "return survey", 1, "isolation"), fresh, (name, ending))

    def test_arguments_and_random_seeds_are_those_of_the_run(self) -> None:
        wire = self.wire()
        script = "local drawn = math.random(1e9) math.randomseed(1) ARGV[#ARGV + 1] = 'x' return {drawn, #ARGV}"
        replies = [wire.call("EVAL", script, 1, "isolation", *range(count))[1] for count in range(20, 0, -1)]
        self.assertEqual([int(count) for _, (_, count) in replies], list(range(21, 1, -1)))
        self.assertGreater(len({drawn for drawn, _ in replies}), 17)

    def test_a_library_keeps_no_variable(self) -> None:
        wire = self.wire()
        wire.call("FUNCTION", "LOAD", "#!lua name=isolation\nlocal calls = 0 redis.register_function('count', "
                                      "function() calls = calls + 1 math.pi = math.pi + 1 return {calls, math.pi} end)")
        self.addCleanup(wire.call, "FUNCTION", "DELETE", "isolation")
        for _ in range(RUNS):
            self.assertEqual(wire.call("FCALL", "count", 1, "isolation"), ("*", [(":", b"1"), (":", b"4")]))

    def test_a_script_that_is_too_large_for_an_image_runs_repeatedly(self) -> None:
        wire = self.wire()
        script = f"local text = '{'x' * 900_000}' math.pi = math.pi + 1 return #text + math.pi"
        for _ in range(RUNS):
            self.assertEqual(wire.call("EVAL", script, 1, "isolation"), (":", b"900004"))


class PostedCommandTest(RedisTest):
    def test_a_command_whose_reply_is_discarded_fails_as_in_redis(self) -> None:
        add, fail = "redis.call('rpush', KEYS[1], 'x')\n", "redis.call('incr', KEYS[1])\n"
        count = "return redis.call('llen', KEYS[1])"
        scripts = [add + fail + add, add + fail + add + count, add + fail + fail + "error('later')",
                   add + fail + "while true do pcall(redis.call, 'rpush', KEYS[1], 'y') end",
                   add + fail + "coroutine.wrap(function() redis.call('del', KEYS[1]) end)()",
                   add + fail + f"while true do {add} end", add + fail + "redis.call({})",
                   f"{add} local function inner()\n{fail} end\ninner() {add}",
                   f"{add} pcall(function() {fail} {add} end) {add} {count}",
                   f"{add} xpcall(function() {fail} {add} end, function() {add} end) {count}",
                   f"{add} coroutine.resume(coroutine.create(function() {fail} {add} end)) {add} {count}",
                   f"{add} redis.pcall('incr', KEYS[1]) {add} {count}", f"{add} error('own')",
                   f"for n = 1, 1000 do redis.call('rpush', KEYS[1], string.rep('x', 10 * n)) end {count}",
                   *(f"for _ = 1, {posts} do {add} end {fail} {add}" for posts in (30, 31, 32, 33, 100))]
        with reference_server() as port:
            ours, theirs = self.wire(), Wire(port)
            self.addCleanup(theirs.close)
            for script in scripts * 3:
                commands: list[list[object]] = [["EVAL", script, 1, "posted"], ["LLEN", "posted"], ["DEL", "posted"]]
                self.assertEqual(ours.pipeline(commands), theirs.pipeline(commands), script)


class StarvedScriptTest(RedisTest):
    def test_a_starved_script_is_told_to_try_again(self) -> None:
        wire = self.wire(2)
        self.assertEqual(wire.call("EVAL", "return 1", 0), (":", b"1"))
        gateway = Path(f"/proc/{self.cluster.processes['coordinator-2'].pid}")
        workers = [int(pid) for path in gateway.glob("task/*/children") for pid in path.read_text().split()]
        self.assertTrue(workers)
        for pid in workers:
            os.kill(pid, signal.SIGSTOP)
        try:
            kind, text = wire.call("EVAL", "return redis.call('incr', 'starved')", 0)
        finally:
            for pid in workers:
                if Path(f"/proc/{pid}").exists():
                    os.kill(pid, signal.SIGCONT)
        self.assertEqual((kind, text.split()[0]), ("-", b"TRYAGAIN"))
        self.assertEqual(wire.call("EVAL", "return redis.call('incr', 'starved')", 0), (":", b"1"))
