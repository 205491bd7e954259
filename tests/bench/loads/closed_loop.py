"""A closed loop through the Python package, with asyncio. It prints JSON, and takes the arguments of `peers load`.

    closed_loop.py ENDPOINTS put|get KEYS OUTSTANDING SECONDS BYTES
"""

import asyncio
import json
import random
import sys
import time

import ringleader.aio


async def load(endpoints: str, operation: str, keys: int, outstanding: int, seconds: int, value_bytes: int) -> None:
    async with ringleader.aio.connect(endpoints) as client:
        bucket, value = await client.bucket("bench"), bytes(value_bytes)
        times: list[float] = []
        start = time.monotonic()

        async def work() -> None:
            while (began := time.monotonic()) < start + seconds:
                key = f"key{int(random.random() * keys):013d}"
                await (bucket.put(key, value) if operation == "put" else bucket.get(key))
                times.append(time.monotonic() - began)

        await asyncio.gather(*(work() for _ in range(outstanding)))
        per_second = len(times) / (time.monotonic() - start)
    times.sort()
    print(json.dumps({"count": len(times), "failed": 0, "per_second": per_second,
                      "p50_us": 1e6 * times[len(times) // 2], "p99_us": 1e6 * times[len(times) * 99 // 100]}))


if __name__ == "__main__":
    asyncio.run(load(sys.argv[1], sys.argv[2], *map(int, sys.argv[3:])))
