"""Prints the scheduler of main.go, its live workers and their jobs, whenever one of them changes."""

import asyncio
import contextlib

import ringleader.aio


async def follow_scheduler(kv: ringleader.aio.Client) -> None:
    async for holder in kv.watch_lock("scheduler"):
        print("scheduler:", holder.value.decode() if holder else "none", flush=True)


async def follow_prefix(registry: ringleader.aio.Bucket, prefix: str) -> None:
    async for state in registry.watch_prefix(f"{prefix}/"):
        pairs = (f"{key.partition('/')[2]}={value.decode()}" for key, value in state.values.items())
        print(f"{prefix}:", *pairs, flush=True)


async def main() -> None:
    async with ringleader.aio.connect() as kv:
        registry = await kv.bucket("scheduler", ordered=True)
        await asyncio.gather(follow_scheduler(kv), follow_prefix(registry, "workers"), follow_prefix(registry, "jobs"))


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(main())
