"""Client libraries work with their default settings."""

import os
import subprocess

from redis_cluster import HERE, RedisTest


class LibrariesTest(RedisTest):
    def test_redis_py(self) -> None:
        client = self.client()
        self.assertEqual(client.pipeline().hset("user", mapping={"a": 1}).hgetall("user").execute(), [1, {b"a": b"1"}])
        with client.lock("py-lock", timeout=600):
            self.assertFalse(self.client(1).lock("py-lock").acquire(blocking=False))
        self.assertEqual(client.exists("py-lock"), 0)
        self.assertEqual(client.register_script("return redis.call('incrby', KEYS[1], 5)")(["py-count"]), 5)
        self.assertEqual(client.info()["role"], "master")
        self.assertEqual(client.command()["get"]["arity"], 2)

    def test_javascript_libraries(self) -> None:
        ports = ",".join(map(str, self.cluster.ports[:2]))
        result = subprocess.run(["node", "--test", "libraries_test.mjs"], cwd=HERE, capture_output=True, text=True,
                                env={**os.environ, "REDIS_PORTS": ports}, timeout=300)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
