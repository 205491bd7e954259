"""Protects the Go package kv: its own tests, real servers, the released module, the manual and the example."""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from python_client import HERE, WAIT_S, until

import bucket_pages
from cluster import BIN, ROOT, Cluster
from gateway_process import Gateway
from grpc_balancer import start_balancer
from one_process import OneProcess
from toolchains import GO_IMPORT, OUTPUT, go, go_root, run

SOURCES, EXAMPLE = Path(ROOT, "client/go"), Path(ROOT, "examples/scheduler")
MANUAL = """package main
import ("context"; "errors"; "fmt"; "log"; "os"; "time"
        "github.com/aws/aws-sdk-go-v2/aws"; "github.com/aws/aws-sdk-go-v2/service/dynamodb"
        "github.com/aws/aws-sdk-go-v2/service/dynamodb/types")
IMPORTS
func manual(ctx context.Context, db *dynamodb.Client) error {
SNIPPETS
return nil
}
func main() {
    keys := aws.Credentials{AccessKeyID: "local", SecretAccessKey: "local"}
    db := dynamodb.New(dynamodb.Options{BaseEndpoint: aws.String(os.Getenv("AWS_ENDPOINT_URL")), Region: "us-east-1",
        Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return keys, nil })})
    if err := manual(context.Background(), db); err != nil { log.Fatal(err) }
    fmt.Println("the end")
}
"""


def variables_of(server: OneProcess) -> dict[str, str]:
    return {"RING_COORDINATORS": server.printed["gRPC"], "AWS_ENDPOINT_URL": server.printed["DynamoDB"]}


class ModuleTest(unittest.TestCase):
    def test_the_package_against_scripted_servers(self) -> None:
        self.assertIn("--- PASS", go("test", "-race", "-v", "-parallel=16", "./kv/", folder=SOURCES))

    def test_vet(self) -> None:
        # With -race, it uses the packages that were compiled for the tests.
        for folder in (SOURCES / "kv", SOURCES / "ringleadertest", HERE / "go", EXAMPLE):
            go("vet", "-race", "./...", folder=folder)

    def test_the_cache_does_not_link_grpc(self) -> None:
        self.assertNotIn("google.golang.org", go("list", "-deps", ".", folder=SOURCES))
        self.assertIn("google.golang.org/grpc", go("list", "-deps", "./kv", folder=SOURCES))

    def test_buckets_do_not_link_the_client_of_the_sdk(self) -> None:
        self.assertNotIn("service/dynamodb\n", go("list", "-deps", "./kv", folder=SOURCES))

    def test_the_stubs_match_the_contract(self) -> None:
        fresh = Path(self.enterContext(tempfile.TemporaryDirectory()))
        run(SOURCES / "kv/generate-stubs", fresh, PATH=f"{go_root()}/bin:{os.environ['PATH']}", GOROOT=str(go_root()),
            CGO_ENABLED="0")
        for name in ("kvpb/kv.pb.go", "kvpb/kv_grpc.pb.go"):
            self.assertTrue((fresh / name).read_text() == (SOURCES / "kv" / name).read_text(),
                            "run client/go/kv/generate-stubs")


class ServersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        go("test", "-race", "-c", "-o", OUTPUT / "key-value-tests", folder=HERE / "go")

    def check(self, names: str, variables: dict[str, str]) -> None:
        self.assertIn("--- PASS", run(OUTPUT / "key-value-tests", "-test.v", "-test.parallel=8", f"-test.run={names}",
                                      PATH=f"{BIN}:{os.environ['PATH']}", **variables))

    def test_one_process(self) -> None:
        self.check("^Test(Calls|Fencing|Start)", variables_of(self.enterContext(OneProcess())))

    def test_a_secured_cluster_at_a_coordinator_a_gateway_and_the_balancer(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, partitions=2, replicas=1, secure=True))
        for address in (cluster.coordinators, Gateway(cluster, "gateway").start().grpc, start_balancer(cluster)):
            with self.subTest(address):
                self.check("^Test(Calls|Secured)", {**cluster.client_environment(), "RING_COORDINATORS": address})


class InstalledTest(unittest.TestCase):
    """Builds programs outside the checkout, with the module of the release."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.scratch = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        run("deploy/release", "--built", Path(BIN).resolve().parent, "--output", cls.scratch / "dist", "go")
        run("tar", "-xf", *cls.scratch.glob("dist/*-go.tar.gz"), folder=cls.scratch)

    def build(self, name: str, source: str) -> Path:
        (folder := self.scratch / name).mkdir()
        (folder / "main.go").write_text(source)
        go("mod", "init", name, folder=folder)
        go("mod", "edit", f"-replace={GO_IMPORT}=../ringleader-go", folder=folder)
        go("get", f"{GO_IMPORT}@v0.0.0", folder=folder)
        go("mod", "tidy", folder=folder)
        go("build", "-race", folder=folder)
        return folder / name

    def test_the_examples_of_the_manual_run(self) -> None:
        pages = [f"{{\n{page}}}\n" for page in bucket_pages.examples("go")]
        self.assertGreater(len(pages), 5)
        imports, _, snippets = "".join([bucket_pages.connection("go"), *pages]).partition("\n")
        program = self.build("manual", MANUAL.replace("IMPORTS", imports).replace("SNIPPETS", snippets))
        printed = run(program, **variables_of(self.enterContext(OneProcess())))
        self.assertRegex(printed, "(?s)the leader is .*\nthe end\n$")
        for name, text in bucket_pages.files("buckets/tests.md", "go").items():
            (program.parent / name).write_text(text)
        self.assertIn("--- PASS", go("test", "-race", "-v", folder=program.parent, RINGLEADER_BIN=str(BIN)))

    def test_the_scheduler_is_replaced_while_python_follows(self) -> None:
        program = self.build("scheduler", (EXAMPLE / "main.go").read_text())
        environment = {**os.environ, **variables_of(self.enterContext(OneProcess()))}

        def start(*words: str | Path) -> subprocess.Popen[str]:
            process = self.enterContext(subprocess.Popen(words, env=environment, stdout=subprocess.PIPE, text=True))
            self.addCleanup(process.kill)
            return process

        def follow() -> None:
            for line in follower.stdout or ():
                subject, *words = line.split()
                seen[subject] = words

        def expect(scheduler: str, *names: str) -> None:
            wanted = {"scheduler:": [scheduler], "workers:": [f"{name}={workers[name].pid}" for name in names]}
            until(lambda: wanted.items() <= seen.items()
                  and {job.partition("=")[2] for job in seen.get("jobs:", ())} == set(names), lambda: seen)

        seen: dict[str, list[str]] = {}
        follower = start(sys.executable, shutil.copy(EXAMPLE / "follow.py", self.scratch))
        threading.Thread(target=follow, daemon=True).start()
        workers = {"ada": start(program, "ada")}
        expect("ada", "ada")
        workers["bob"] = start(program, "bob")
        expect("ada", "ada", "bob")
        workers["ada"].kill()
        expect("bob", "bob")
        workers["eve"] = start(program, "eve")
        expect("bob", "bob", "eve")
        workers["bob"].send_signal(signal.SIGSTOP)
        expect("eve", "eve")
        workers["bob"].send_signal(signal.SIGCONT)
        expect("eve", "bob", "eve")
        workers["eve"].terminate()
        self.assertEqual(workers["eve"].wait(WAIT_S), 0)
        expect("bob", "bob")
