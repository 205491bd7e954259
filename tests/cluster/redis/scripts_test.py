"""Protects the answer to a script whose process gets no processor time."""

import os
import signal
from pathlib import Path

from redis_cluster import RedisTest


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
