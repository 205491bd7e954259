"""Imports the optional packages, or says how to install them."""

try:
    import h2.config
    import h2.connection
    import h2.errors
    import h2.events
    import h2.exceptions
    import h2.settings
    import hpack

    from .v1 import kv_pb2 as messages
except ImportError as error:
    raise ImportError("Ringleader's buckets, watches and locks need the packages protobuf and h2. Install this package "
                      f"with its extra, as ringleader[kv], or run `pip install protobuf h2` ({error})") from error

__all__ = ["h2", "hpack", "messages"]
