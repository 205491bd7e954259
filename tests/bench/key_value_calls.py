"""The calls of kv.proto that tests/bench/calls times."""

import importlib
import random
import uuid
from collections.abc import Callable
from typing import Any

from dynamodb_calls import BATCH_ITEMS, Timer

# The benchmark installs these packages when it starts.
grpc: Any = importlib.import_module("grpc")
messages: Any = importlib.import_module("ringleader.kv.v1.kv_pb2")


def caller(channel: Any, watch: Timer) -> Callable[..., Any]:
    def call(row: str, **fields: Any) -> Any:
        """Calls the method that the row's first word names, and returns its answer or first complete state."""
        name = row.split(",")[0]
        method = messages.DESCRIPTOR.services_by_name["KeyValue"].methods_by_name[name]
        if "call" in method.input_type.fields_by_name:
            fields["call"] = {"id": str(uuid.uuid4()), "attempt": 1}
        request = getattr(messages, method.input_type.name)(**fields).SerializeToString()
        parse = getattr(messages, method.output_type.name).FromString
        path = f"/ringleader.kv.v1.KeyValue/{name}"

        def first_state() -> Any:
            stream = channel.unary_stream(path)(request, timeout=60)
            try:
                return next(each for each in map(parse, stream)
                            if (each.HasField("offer") if name == "Lock" else not getattr(each, "more", False)))
            finally:
                stream.cancel()

        is_stream = name == "Lock" or name.startswith("Watch")
        return watch(row, first_state if is_stream else lambda: parse(channel.unary_unary(path)(request, timeout=60)))
    return call


def time_key_value(address: str, watch: Timer, value_bytes: int, rounds: int) -> None:
    def writes(prefix: str) -> list[dict[str, Any]]:
        return [{"key": f"{prefix}/{n}", "value": random.randbytes(value_bytes)} for n in range(BATCH_ITEMS)]

    with grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)]) as channel:
        call, bucket = caller(channel, watch), f"bucket-{value_bytes}"
        for number in range(rounds):
            one, value = {"bucket": bucket, "key": f"one-{number}"}, random.randbytes(value_bytes)
            prefix = f"many-{number}"
            call("OpenBucket", bucket=bucket, ordered=True)
            call("Put", **one, value=value)
            assert call("Get", **one).value == value
            call("Get, again", **one)
            call("Watch", **one)
            call("Touch, of a cached key", **one, ttl_ms=600_000)
            call("Touch", **one, ttl_ms=700_000)
            call("Delete", **one)
            call("Increment", bucket=bucket, key="counter")
            kept = {**one, "value": value, "owner": 1}
            call("Keep", **kept)
            call("Keep, a renewal", **kept, is_renewal=True)
            call("Delete, of a kept key", **one, if_owner=1)
            call("BatchWrite", bucket=bucket, writes=writes(prefix))
            call("Commit", bucket=bucket, writes=writes(prefix))
            call("BatchGet", bucket=bucket, keys=[each["key"] for each in writes(prefix)])
            assert call("List", bucket=bucket, prefix=f"{prefix}/").entries
            call("List, keys only", bucket=bucket, prefix=f"{prefix}/", keys_only=True)
            call("WatchPrefix", bucket=bucket, prefix=f"{prefix}/")
            assert call("DeletePrefix", bucket=bucket, prefix=f"{prefix}/").deleted == BATCH_ITEMS
            lock = {"name": f"{bucket}-{number}"}
            holding = call("Lock", lock=lock, value=value).offer
            call("Renew", holding=holding)
            call("WatchLock", lock=lock)
            call("Unlock", holding=holding)
