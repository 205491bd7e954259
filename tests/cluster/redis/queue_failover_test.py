"""With two gateways, node kills and splits, every acknowledged BullMQ job completes."""

import subprocess
import threading

from redis_cluster import HERE, RedisTest, await_true


class QueueFailoverTest(RedisTest):
    def test_every_acknowledged_job_completes(self) -> None:
        lines: list[str] = []

        def await_progress() -> None:
            goal = len(lines) + 2
            await_true(180, lambda: len(lines) >= goal, lambda: lines[-1:], every=0.05)

        with subprocess.Popen(["node", "bullmq_load.mjs", *map(str, self.cluster.ports[:2])], cwd=HERE, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as load:
            assert load.stdin and load.stdout
            threading.Thread(target=lines.extend, args=[load.stdout], daemon=True).start()
            try:
                for number, node in enumerate(self.cluster.node_addresses):
                    await_progress()
                    self.cluster.kill(node)
                    await_progress()
                    self.cluster.start(node)
                    self.cluster.await_health(120)
                    self.cluster.ringctl("partition", "split", str(number + 1))
                await_progress()
                load.stdin.close()
                self.assertEqual(load.wait(300), 0)
            finally:
                load.kill()
        self.cluster.await_health(120)
