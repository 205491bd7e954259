"""Stands in for a jump of the time of day, which a test may not cause."""

import mmap
import os
import struct
from pathlib import Path


def jump_time_of_day(agent: int, seconds: int) -> None:
    """Moves the offset on an agent's board, which then differs from the real clocks as it would after the jump."""
    (board,) = [path for path in Path(f"/proc/{agent}/fd").iterdir() if "ringleader-board" in os.path.realpath(path)]
    with open(board, "r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        (slots,) = struct.unpack_from("<Q", memory, 24)
        place = (256 << 10) + 8 * (slots - 1024) + 128
        struct.pack_into("<q", memory, place, struct.unpack_from("<q", memory, place)[0] - seconds * 10 ** 9)
