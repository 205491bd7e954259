"""The client of the service in kv.proto. Programs start at `ringleader.connect` or `ringleader.aio.connect`.

`errors`, `values`, `codecs`, `changes` and `credentials` need no other package. The remaining modules reach Protobuf
through `wire`. client/README.md has the rules that the clients of all languages share.
"""
