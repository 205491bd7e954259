"""The driver for aiobotocore (README.md)."""

import asyncio
import gc
import inspect
import itertools
import json
import select
import sys
import time
from typing import Any

import aiobotocore.credentials
import aiobotocore.session
import botocore.exceptions
from shared import SETUP, Commands, cached, consumed, decoded

session = aiobotocore.session.get_session()


class Driver(Commands):
    async def call(self, operation: str, request: Any, client: Any = None) -> Any:
        try:
            return consumed(await getattr(client or self.client, botocore.xform_name(operation))(**decoded(request)))
        except botocore.exceptions.ClientError as error:
            return error.response["Error"]["Code"]

    async def parallel(self, calls: list[Any]) -> Any:
        return await asyncio.gather(*(self.call(*each) for each in calls))

    async def cancel(self, call: Any, delay_ms: int) -> Any:
        try:
            return await asyncio.wait_for(self.call(*call), delay_ms / 1000)
        except asyncio.TimeoutError:
            return "canceled"

    async def poll(self, call: Any, write: Any) -> None:
        async def write_later() -> None:
            await asyncio.sleep(0.1)
            await self.call(*write)

        before, writer = await self.call(*call), asyncio.create_task(write_later())
        while await self.call(*call) == before:
            pass
        await writer

    async def record(self, calls: list[Any]) -> list[Any]:
        events = []
        print(flush=True)
        for number in itertools.cycle(range(len(calls))):
            if select.select([sys.stdin], [], [], 0.002)[0]:
                break
            events.append((number, time.monotonic_ns(), await self.call(*calls[number]), time.monotonic_ns()))
        return events

    async def metrics(self) -> Any:
        return self.cache.prometheus_text() + await self.cache.agent_prometheus_text_async()

    async def pages(self, request: Any) -> int:
        return sum([len(page["Items"]) async for page in self.client.get_paginator("query").paginate(**request)])

    async def once(self, call: Any) -> Any:
        async with session.create_client("dynamodb", endpoint_url=SETUP["endpoint"]) as client:
            with cached(client) as cache:
                return await self.call(call[0], call[1], client), cache.statistics().hits

    async def churn(self, call: Any, count: int) -> None:
        for _ in range(count):
            async with session.create_client("dynamodb", endpoint_url=SETUP["endpoint"]) as client:
                cache = cached(client)
                while not cache.statistics().hits:
                    await self.call(call[0], call[1], client)
        gc.collect()


async def main() -> None:
    async with session.create_client("dynamodb", endpoint_url=SETUP["endpoint"]) as client:
        driver = Driver(client, aiobotocore.credentials.AioCredentials)
        while line := await asyncio.to_thread(sys.stdin.readline):
            if line.strip():
                command, *arguments = json.loads(line)
                result = getattr(driver, command)(*arguments)
                driver.answer(await result if inspect.isawaitable(result) else result)


asyncio.run(main())
