"""Imports the optional packages, or says how to install them."""

try:
    import grpc

    from .v1 import kv_pb2 as messages
except ImportError as error:
    raise ImportError("Ringleader's buckets, watches and locks need the packages grpcio and protobuf. Install this "
                      f"package with its extra, as ringleader[kv], or run `pip install grpcio protobuf` ({error})"
                      ) from error

__all__ = ["grpc", "messages"]
