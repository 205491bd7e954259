"""The client of the service in kv.proto. Programs start at `ringleader.connect` or `ringleader.aio.connect`.

`errors`, `values` and `credentials` need no other package. The remaining modules reach gRPC through `wire`.
"""
