"""The Python driver of the conformance suite (package_drivers.py)."""

import asyncio
import dataclasses
import datetime
import inspect
import json
import sys
import threading
import time
from typing import Any

import ringleader

CALLBACKS = {"lock": "on_lost", "keep": "on_lost",
             **dict.fromkeys(("watch", "watch_prefix", "watch_lock", "changes"), "on_status")}
objects: dict[int, Any] = {}
tasks: dict[int, "asyncio.Task[None]"] = {}
reports: dict[int, list[str]] = {}


class FunctionError(Exception):
    pass


def kind_of(error: BaseException | None) -> str:
    return type(error).__name__.removesuffix("Error") if error else "current"


def plain(result: Any) -> Any:
    if isinstance(result, ringleader.Holder):
        return {"token": str(result.token), "value": plain(result.value)}
    if isinstance(result, (ringleader.Value, ringleader.Entry)):
        fields = {"value": result.value, "version": str(result.version)}
        fields.update({name: part for name in ("key", "expires_at") if (part := getattr(result, name, None))})
        return plain(fields)
    if isinstance(result, ringleader.Change):
        return {name: plain(getattr(result, name)) for name in ("key", "value", "old_value", "expired")}
    if isinstance(result, (ringleader.Page, ringleader.ChangeBatch)):
        return plain(vars(result))
    if isinstance(result, datetime.datetime):
        return round(result.timestamp() * 1000)
    if isinstance(result, ringleader.PrefixState):
        return {"values": plain(dict(result.values)), "changed": sorted(result.changed)}
    if isinstance(result, dict):
        return {key: plain(value) for key, value in result.items()}
    if isinstance(result, list):
        return [plain(each) for each in result]
    return result.decode() if isinstance(result, bytes) else result


def measure(bucket: Any, key: str, count: int, writes_every: int = 0, keys: int = 1) -> float:
    names, began = [f"{key}{number}" for number in range(keys)], time.perf_counter()
    for number in range(1, count + 1):
        if writes_every and number % writes_every == 0:
            bucket.put(names[number // writes_every % keys], "v")
        else:
            bucket.get(names[number % keys])
    return (time.perf_counter() - began) / count * 1e6


def commit(target: Any, steps: list[list[Any]], is_across: bool = False) -> Any:
    transaction = target.transaction()
    for step, *arguments in steps:
        if step == "if_version":
            arguments[-1] = int(arguments[-1])
        if step == "if_held" or is_across:
            arguments[0] = objects[arguments[0]]
        getattr(transaction, step)(*arguments)
    return transaction.commit()


def update(bucket: Any, append: str = "", remove: bool = False, fail: bool = False, **arguments: Any) -> Any:
    def function(old: bytes | str | None) -> str | None:
        if fail:
            raise FunctionError("the function has failed")
        return None if remove else (plain(old) or "") + append

    return bucket.update(function=function, **arguments)


def increment_counter(bucket: Any, **arguments: Any) -> Any:
    return vars(bucket.increment_counter(**arguments))


async def put_many(bucket: Any, prefix: str, count: int, size: int) -> None:
    """It needs a client of asyncio."""
    puts = (bucket.put(f"{prefix}{number}", b"x" * size) for number in range(count))
    for error in await asyncio.gather(*puts, return_exceptions=True):
        if error:
            raise error


def get_and_spoil(bucket: Any, key: str) -> Any:
    bucket.get(key).value["spoiled"] = True
    return bucket.get(key)


def call(number: int, op: str, on: int, arguments: dict[str, Any]) -> Any:
    for name in {"timeout", "ttl", "term", "wait"} & arguments.keys():
        arguments[name] /= 1000
    if "if_version" in arguments:
        arguments["if_version"] = int(arguments["if_version"])
    if "codec" in arguments:
        arguments["codec"] = {"json": json}[arguments["codec"]]
    if op in CALLBACKS:
        noted = reports[number] = []
        arguments[CALLBACKS[op]] = lambda error: noted.append(kind_of(error))
    if op == "connect":
        if "credentials" in arguments:
            arguments["credentials"] = ringleader.Credentials(*arguments["credentials"])
        return (ringleader.aio if arguments.pop("cancels", False) else ringleader).connect(**arguments)
    target = objects[on]
    special = {"reports": lambda: list(reports[on]), "token": lambda: str(target.token),
               "list": lambda: list(target.list(**arguments)), "commit": lambda: commit(target, **arguments),
               "commit_across": lambda: commit(target, is_across=True, **arguments),
               "update": lambda: update(target, **arguments),
               "increment_counter": lambda: increment_counter(target, **arguments),
               "get_and_spoil": lambda: get_and_spoil(target, **arguments),
               "put_many": lambda: put_many(target, **arguments),
               "measure": lambda: measure(target, **arguments),
               "statistics": lambda: dataclasses.asdict(target.cache_statistics()),
               "prometheus": lambda: target.cache_statistics().prometheus_text()}
    return special[op]() if op in special else getattr(target, op)(**arguments)


async def in_thread(*arguments: Any) -> Any:
    """The program's end must not wait for the thread, as it would for one of asyncio's own."""
    loop = asyncio.get_running_loop()
    done = loop.create_future()

    def work() -> None:
        try:
            loop.call_soon_threadsafe(done.set_result, call(*arguments))
        except Exception as error:
            loop.call_soon_threadsafe(done.set_exception, error)

    threading.Thread(target=work, daemon=True).start()
    return await done


async def serve(id: int, op: str, on: int = 0, **arguments: Any) -> None:
    result: Any
    try:
        if op == "cancel":
            result = tasks[on].cancel()
        elif type(objects.get(on)).__module__ == "ringleader.aio":
            result = call(id, op, on, arguments)
            result = await result if inspect.isawaitable(result) else result
        else:
            result = await in_thread(id, op, on, arguments)
        if op in ("connect", "bucket", *CALLBACKS):
            objects[id], result = result, "object"
        answer = {"result": plain(result)}
    except (Exception, asyncio.CancelledError) as error:
        answer = {"error": kind_of(error), "message": str(error)}
        answer.update({name: part for name in ("bucket", "key") if (part := getattr(error, name, None))})
    print(json.dumps({"id": id, **answer}), flush=True)


async def main() -> None:
    while line := await asyncio.to_thread(sys.stdin.readline):
        command = json.loads(line)
        tasks[command["id"]] = asyncio.create_task(serve(**command))


if __name__ == "__main__":
    asyncio.run(main())
