"""Converts between a program's values and the bytes of one bucket."""

from collections.abc import Iterator, Mapping
from typing import Any, Generic, Protocol, TypeVar

from .errors import CodecError
from .values import Data, Value, encoded

V = TypeVar("V")


class Codec(Protocol[V]):
    """Anything with these two functions, such as the module `json`."""

    def dumps(self, value: V, /) -> Data: ...

    def loads(self, data: bytes, /) -> V: ...


class Coding:
    """A bucket's codec, or the lack of one.

    Caches and watches keep only bytes, and each read decodes them in the caller's thread. A caller may therefore change
    its result, and the client's thread never runs a codec.
    """

    def __init__(self, bucket: str, codec: Codec[Any] | None) -> None:
        if codec is not None and not all(callable(getattr(codec, name, None)) for name in ("dumps", "loads")):
            raise TypeError(f"a codec needs the functions dumps and loads, as the module json has, and not {codec!r}")
        self._bucket, self._codec, self.is_raw = bucket, codec, codec is None

    def encode(self, value: Any) -> bytes:
        return encoded(value if self._codec is None else self._codec.dumps(value))

    def decode(self, key: str, data: bytes) -> Any:
        try:
            return data if self._codec is None else self._codec.loads(data)
        except Exception as error:
            raise CodecError(f"the codec cannot read the key {key!r} of the bucket {self._bucket!r}; replace its "
                             f"value, or open the bucket without the codec: {error!r}", self._bucket, key) from error

    def decode_found(self, key: str, found: Value[bytes] | None) -> Value[Any] | None:
        if self.is_raw or found is None:
            return found
        return Value.expiring(self.decode(key, found.value), found.version, found._expires_at_ms)


class DecodedMap(Mapping[str, V], Generic[V]):
    """Decodes a value at each access, so a new state of a large prefix costs only its changes."""

    def __init__(self, values: Mapping[str, bytes], coding: Coding) -> None:
        self._values, self._coding = values, coding

    def __getitem__(self, key: str) -> V:
        return self._coding.decode(key, self._values[key])

    def __contains__(self, key: object) -> bool:
        return key in self._values

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def __repr__(self) -> str:
        return repr(dict(self))
