"""The driver for boto3 (README.md)."""

import ctypes
import gc
import itertools
import json
import os
import select
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3
import botocore.exceptions
import botocore.session
from shared import SETUP, Commands, cached, consumed, decoded

# Debian's botocore is older than AWS_ENDPOINT_URL_STS.
create_client = botocore.session.Session.create_client
botocore.session.Session.create_client = lambda *words, **more: create_client(
    *words, **{**more, "endpoint_url": SETUP["endpoint"]})


class Driver(Commands):
    def call(self, operation: str, request: Any, client: Any = None) -> Any:
        try:
            return consumed(getattr(client or self.client, botocore.xform_name(operation))(**decoded(request)))
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]["Code"]
        except (botocore.exceptions.ConnectionError, botocore.exceptions.HTTPClientError) as error:
            return type(error).__name__

    def parallel(self, calls: list[Any]) -> list[Any]:
        with ThreadPoolExecutor(8) as pool:
            return list(pool.map(lambda each: self.call(*each), calls))

    def cancel(self, call: Any, delay_ms: int) -> Any:
        signal.signal(signal.SIGALRM, signal.default_int_handler)
        try:
            signal.setitimer(signal.ITIMER_REAL, delay_ms / 1000)
            result = self.call(*call)
            signal.setitimer(signal.ITIMER_REAL, 0)
        except KeyboardInterrupt:
            return "canceled"
        return result

    def poll(self, call: Any, write: Any) -> None:
        before = self.call(*call)
        threading.Timer(0.1, self.call, write).start()
        while self.call(*call) == before:
            pass

    def record(self, calls: list[Any]) -> list[Any]:
        events = []
        print(flush=True)
        for number in itertools.cycle(range(len(calls))):
            if select.select([sys.stdin], [], [], 0.002)[0]:
                break
            events.append((number, time.monotonic_ns(), self.call(*calls[number]), time.monotonic_ns()))
        return events

    def churn(self, call: Any, count: int) -> None:
        for _ in range(count):
            client = boto3.client("dynamodb")
            cache = cached(client)
            while not cache.statistics().hits:
                self.call(call[0], call[1], client)
            client.close()
        gc.collect()  # Debian's botocore closes its own sockets only now.

    def pages(self, request: Any) -> int:
        return sum(len(page["Items"]) for page in self.client.get_paginator("query").paginate(**request))

    def once(self, call: Any) -> Any:
        client = boto3.client("dynamodb")
        with cached(client) as cache:
            return self.call(call[0], call[1], client), cache.statistics().hits

    def fork(self, lists: list[list[Any]]) -> list[Any]:
        self.client.close()  # The processes must not share boto3's own connections.
        pipes = []
        for calls in lists:
            reading, writing = os.pipe()
            if ctypes.PyDLL(None).fork() == 0:  # as uWSGI does
                try:
                    with open(writing, "w") as output:
                        json.dump([self.call(*each) for each in calls], output)
                finally:
                    os._exit(0)
            os.close(writing)
            pipes.append(open(reading))
        return [json.load(pipe) for pipe in pipes]


driver = Driver(boto3.client("dynamodb"))
for line in filter(str.strip, sys.stdin):
    command, *arguments = json.loads(line)
    driver.answer(getattr(driver, command)(*arguments))
