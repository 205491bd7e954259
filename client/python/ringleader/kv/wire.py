"""Imports the optional package, or says how to install it."""

try:
    from .v1 import kv_pb2 as messages
except ImportError as error:
    raise ImportError("Ringleader's buckets, watches and locks need the package protobuf. Install this package with "
                      f"its extra, as ringleader[kv], or run `pip install protobuf` ({error})") from error

__all__ = ["messages"]
