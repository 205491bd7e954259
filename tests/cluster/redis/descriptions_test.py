"""What the server says about itself, in INFO, CLIENT INFO and COMMAND, compared with Redis 7.4."""

import contextlib
import os
from typing import Any

from redis_cluster import RedisTest, Reply, Wire, redis_7_4, reference_server

# Each field of Redis's INFO is either served or begins with one of these. They describe Redis's build, timers,
# allocator, snapshots and inner tables, or are figures that no gateway counts.
WITHOUT_A_VALUE = tuple("""
redis_git_ redis_build_id monotonic_clock atomicvar_api process_supervised hz configured_hz lru_clock executable
io_thread listener client_recent_ clients_in_timeout_table total_watched_keys total_blocking_keys used_memory_peak
used_memory_overhead used_memory_startup used_memory_dataset_perc allocator_ used_memory_lua used_memory_vm_
used_memory_scripts used_memory_functions number_of_ rss_overhead_ mem_fragmentation_ mem_not_counted_for_evict
mem_clients_normal mem_allocator mem_overhead_ lazyfree current_ rdb_changes_ rdb_last_ rdb_current_ aof_last_
aof_current_ aof_rewrites_consecutive_ module_fork_last_ instantaneous_input_ instantaneous_output_ expired_subkeys
expired_stale_ expired_time_ expire_cycle_ evicted_scripts total_eviction_ slave_expires_ active_defrag_hits
active_defrag_misses active_defrag_key_ total_active_defrag_ tracking_total_keys unexpected_error_ dump_payload_
total_reads_ total_writes_ client_query_ client_output_ reply_buffer_ eventloop_ instantaneous_eventloop_ acl_access_
used_cpu_sys_main_ used_cpu_user_main_""".split())


def fields_of(text: bytes, separator: str, sign: str) -> dict[str, str]:
    return dict(part.split(sign, 1) for part in text.decode().strip().split(separator) if sign in part)


def described(command: Reply) -> dict[bytes, Any]:
    """Returns a command and its subcommands by name, without the notes and the order of words."""
    name, arity, flags, first, last, step, categories, tips, keys, subcommands = command[1]
    specifications = [each[1][-6:] for each in keys[1]]
    found = {name[1]: (arity, first, last, step, sorted(flags[1]), sorted(categories[1]), sorted(tips[1]),
                       specifications, [each[0] for each in command[1]])}
    for each in subcommands[1]:
        found |= described(each)
    return found


class DescriptionsTest(RedisTest):
    def setUp(self) -> None:
        port = self.enterContext(reference_server(program=redis_7_4()))
        self.reference = self.enterContext(contextlib.closing(Wire(port)))

    def test_every_field_of_info_is_served_or_judged(self) -> None:
        ours, theirs = (fields_of(wire.call("INFO")[1], "\r\n", ":") for wire in (self.wire(), self.reference))
        ours |= fields_of(self.wire().call("INFO", "memory")[1], "\r\n", ":")
        self.assertEqual([name for name in theirs if (name in ours) == name.startswith(WITHOUT_A_VALUE)], [])
        for name in ("os", "arch_bits", "total_system_memory", "master_repl_offset"):
            self.assertEqual(ours[name], theirs[name])
        self.assertEqual(int(ours["tcp_port"]), self.cluster.ports[0])
        self.assertEqual(os.getpgid(int(ours["process_id"])), os.getpgid(self.cluster.processes["coordinator-0"].pid))

    def test_calls_and_errors_are_counted_as_in_redis(self) -> None:
        lines = ["CONFIG RESETSTAT", "SET counted a", "INCR counted", "GETRANGE counted 0 -1", "LLEN counted", "GET",
                 "NOSUCH", "MULTI", "ECHO a", "INCR counted", "EXEC", "LPUSH counted a", "DEL counted"]
        counts = []
        for wire in (self.wire(2), self.reference):
            wire.pipeline([line.split() for line in lines])
            fields = fields_of(wire.call("INFO", "commandstats", "errorstats")[1], "\r\n", ":")
            counts.append({name: [part.split("=")[0] if "usec" in part else part for part in text.split(",")]
                           for name, text in fields.items() if "config" not in name})
        self.assertEqual(*counts)
        self.assertGreater(self.client(2).info("commandstats")["cmdstat_set"]["usec"], 0)

    def test_client_info_has_the_fields_of_redis(self) -> None:
        wire = self.wire()
        ours, theirs = (fields_of(each.pipeline([["WATCH", "a", "b"], ["CLIENT", "NO-EVICT", "ON"],
                                                 ["CLIENT", "INFO"]])[2][1], " ", "=")
                        for each in (wire, self.reference))
        self.assertEqual(list(ours), list(theirs))
        for name in ("flags", "multi", "watch", "cmd", "user", "redir"):
            self.assertEqual(ours[name], theirs[name])
        self.assertEqual(ours["laddr"], "%s:%d" % wire.socket.getpeername())
        self.assertEqual(self.client().client_info()["db"], 0)

    def test_commands_are_described_as_in_redis(self) -> None:
        ours: dict[bytes, Any] = {}
        theirs: dict[bytes, Any] = {}
        for wire, found in ((self.wire(), ours), (self.reference, theirs)):
            for command in wire.pipeline([["HELLO", 3], ["COMMAND"]])[1][1]:
                found |= described(command)
        self.assertEqual(ours.keys() - theirs.keys(), {b"hsetex", b"hgetex", b"hgetdel", b"ringleader.snapshot"})
        self.maxDiff = None
        self.assertEqual([(name, mine, other) for name in ours.keys() & theirs.keys()
                          for mine, other in zip(ours[name], theirs[name]) if mine != other], [])
