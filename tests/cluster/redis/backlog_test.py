"""No job of a backlog is lost or wrongly failed. `tests/bench/queues --backlog` runs the same with more jobs."""

import subprocess

from cluster import in_depth
from job_queues import drain_backlog
from redis_cluster import HERE, RedisTest


class BacklogTest(RedisTest):
    @in_depth
    def test_bullmq(self) -> None:
        drain_backlog(self.cluster, "bullmq", jobs=300, kills=1)

    @in_depth
    def test_bullmq_promotes_and_removes_many_jobs_beside_a_producer(self) -> None:
        command = ["node", "bullmq_housekeeping.mjs", *map(str, self.cluster.ports[:2])]
        self.assertEqual(subprocess.run(command, cwd=HERE, timeout=600).returncode, 0)

    def test_sidekiq(self) -> None:
        drain_backlog(self.cluster, "sidekiq", jobs=600, kills=1)
