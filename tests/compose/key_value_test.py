"""A program that is built outside the checkout uses buckets, watches and locks on the secured compose cluster."""

import shutil
import unittest

from compose_cluster import ENGINE_FOLDER, MANUAL, ComposeCluster, documented
from docker_engine import ROOT, Engine
from key_value.library_run import run_library_tests


class KeyValueTest(unittest.TestCase):
    def test_an_installed_program_on_the_secured_cluster(self) -> None:
        with Engine(ENGINE_FOLDER) as engine, ComposeCluster(engine) as cluster:
            cluster.build_package_layers()
            cluster.copy_programs()
            shutil.copytree(f"{ROOT}/tests/cluster/key_value", cluster.checkout / "app")
            cluster.shell("cmake --install build --component client --prefix sdk\n"
                          'cmake -G Ninja -S app -B app/build -DCMAKE_PREFIX_PATH="$PWD/sdk"\ncmake --build app/build')
            cluster.shell(documented(MANUAL, "echo RING_COMPOSE_SECURE=true"))
            cluster.source_root_env()
            cluster.await_health()
            servers = cluster.servers().values()

            def restart() -> None:
                for container in servers:
                    engine.docker("restart", container)
                    cluster.await_health()

            def stop() -> None:
                engine.docker("kill", *servers)

            run_library_tests(f"{cluster.checkout}/app/build/key-value-client", cluster.environment, cluster.ringctl,
                              restart, stop)
