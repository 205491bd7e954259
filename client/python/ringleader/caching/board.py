"""Maps an agent's shared memory with the functions of client/board/reader.h."""

import functools
import weakref
from collections.abc import Callable
from typing import Any

from ..program import program_path


@functools.cache
def library() -> Any:
    """Raises StartError, OSError or ImportError if this system cannot run the cache."""
    import ctypes  # Some builds of Python lack it.

    # PyDLL keeps the interpreter's lock, which a busy thread would otherwise take for milliseconds.
    loaded = ctypes.PyDLL(program_path("ringleader-board.so", advice="All reads go to the endpoint."))
    # ctypes converts a c_void_p to an integer, but leaves a subclass as it is.
    loaded.ringleader_board_map.restype = type("Address", (ctypes.c_void_p,), {})
    return loaded


_boards: "weakref.WeakValueDictionary[int, Board]" = weakref.WeakValueDictionary()


def board_of(descriptor: int, board_id: int) -> "Board":
    """Returns the process's one mapping of a board."""
    return _boards.get(board_id) or _boards.setdefault(board_id, Board(descriptor, board_id))


class Board:
    """A mapping, which lasts as long as this object."""

    def __init__(self, descriptor: int, board_id: int) -> None:
        self.id = board_id
        address = library().ringleader_board_map(descriptor)
        if not address:
            raise OSError("the agent's shared memory cannot be mapped, or its time namespace has other offsets")
        # It takes a ticket and its length, and returns whether the ticket's result is current.
        self.check: Callable[[bytes, int], int] = functools.partial(library().ringleader_board_check, address)
        weakref.finalize(self, library().ringleader_board_unmap, address).atexit = False
