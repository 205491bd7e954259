"""The header compression of HTTP/2 (HPACK, RFC 7541), as far as a gRPC client needs it."""

import collections
import functools
from collections.abc import Iterable

# The bits of each byte's Huffman code, in base 36 (appendix B). The code is canonical, so they determine it.
_LENGTHS = ("dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca"
            "d67777777777777777777777878djde6f56565666577666567655677777fbeds"
            "kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn"
            "qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrq")
# It begins each request, and sets the size of the encoder's table to 0. That answers any smaller limit of a server
# (section 4.2).
NO_TABLE = b"\x20"
_STATIC_ENTRIES = 61
# The client reads no other header of the static table.
_STATUSES = dict(enumerate((b"200", b"204", b"206", b"304", b"400", b"404", b"500"), 8))
# An entry counts at least 32 of the table's 4,096 bytes. Indexes begin at the newest, so older ones do no harm.
_DYNAMIC_ENTRIES_MAX = 128


@functools.cache
def _symbols() -> dict[int, int]:
    """Returns the byte of each code, which has a 1 before its first bit."""
    symbols, code, bits = {}, 1, 0
    for length, symbol in sorted((int(digit, 36), symbol) for symbol, digit in enumerate(_LENGTHS)):
        code, bits = code << length - bits, length
        symbols[code] = symbol
        code += 1
    return symbols


def _expand(packed: bytes) -> bytes:
    symbols, text, code = _symbols(), bytearray(), 1
    for byte in packed:
        for shift in range(7, -1, -1):
            code = code << 1 | byte >> shift & 1
            if code in symbols:
                text.append(symbols[code])
                code = 1
    return bytes(text)


def _literal(text: str) -> bytes:
    data = text.encode()
    if len(data) < 127:
        return bytes([len(data)]) + data
    length, rest = bytearray(b"\x7f"), len(data) - 127
    while rest >= 128:
        length.append(rest & 127 | 128)
        rest >>= 7
    return bytes([*length, rest]) + data


def encode(pairs: Iterable[tuple[str, str]]) -> bytes:
    """Returns literals that no proxy may index, because some are secrets."""
    return b"".join(b"\x10" + _literal(name) + _literal(value) for name, value in pairs)


class Decoder:
    """Decodes the header blocks of one connection, in their order. Raises IndexError for a malformed one."""

    def __init__(self) -> None:
        self._table: collections.deque[tuple[bytes, bytes]] = collections.deque(maxlen=_DYNAMIC_ENTRIES_MAX)
        self._block, self._place = b"", 0

    def decode(self, block: bytes) -> dict[bytes, bytes]:
        self._block, self._place, headers = block, 0, {}
        while self._place < len(block):
            first = block[self._place]
            if first & 0xe0 == 0x20:  # a new size of the table
                self._integer(0x1f)
                continue
            if first & 0x80:
                name, value = self._entry(self._integer(0x7f))
            else:
                index = self._integer(0x3f if first & 0x40 else 0x0f)
                name = self._entry(index)[0] if index else self._string()
                value = self._string()
                if first & 0x40:
                    self._table.appendleft((name, value))
            headers[name] = value
        return headers

    def _entry(self, index: int) -> tuple[bytes, bytes]:
        if index > _STATIC_ENTRIES:
            return self._table[index - _STATIC_ENTRIES - 1]
        return (b":status", _STATUSES[index]) if index in _STATUSES else (b"", b"")

    def _integer(self, mask: int) -> int:
        number, shift = self._block[self._place] & mask, 0
        self._place += 1
        has_more = number == mask
        while has_more:
            byte = self._block[self._place]
            number, shift, has_more = number + ((byte & 127) << shift), shift + 7, byte >= 128
            self._place += 1
        return number

    def _string(self) -> bytes:
        is_packed, length = self._block[self._place] & 0x80, self._integer(0x7f)
        self._place += length
        text = self._block[self._place - length:self._place]
        return _expand(text) if is_packed else text
