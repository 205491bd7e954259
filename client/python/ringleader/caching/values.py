"""Recognizes the values that boto3 takes and returns, and copies them quickly."""

import sys
from collections.abc import Callable
from decimal import Decimal
from typing import Any

_IMMUTABLE = frozenset((str, bytes, int, bool, float, Decimal, type(None)))
_COPIER_BYTES = 160
_CLOSURE_BYTES = 320


class UnknownType(Exception):
    pass


def _is_binary(value: Any) -> bool:
    return (type(value).__module__, type(value).__name__) == ("boto3.dynamodb.types", "Binary")


def is_known_input(value: Any) -> bool:
    """Returns whether the value's pickle determines the request that boto3 makes of it."""
    kind = type(value)
    if kind in _IMMUTABLE or kind is bytearray:
        return True
    if kind is dict:
        return all(map(is_known_input, value)) and all(map(is_known_input, value.values()))
    if kind in (list, tuple, set, frozenset):
        return all(map(is_known_input, value))
    return (_is_binary(value) or kind.__module__ == "boto3.dynamodb.conditions") and is_known_input(vars(value))


def copier_of(value: Any) -> tuple[Callable[[], Any], int]:
    """Returns a function that makes deep copies of the value as it is now, and the bytes that the function holds.

    A container without mutable members is copied by its own `copy`, so most of the work runs in C.
    """
    kind, size = type(value), sys.getsizeof(value) + _COPIER_BYTES
    if kind is dict or kind is list:
        template, nested = value.copy(), []
        for place, member in value.items() if kind is dict else enumerate(value):
            size += sys.getsizeof(place)
            if type(member) in _IMMUTABLE:
                size += sys.getsizeof(member)
            else:
                copy, member_size = copier_of(member)
                template[place] = None
                nested.append((place, copy))
                size += member_size
        return (_filling(template, nested), size + _CLOSURE_BYTES) if nested else (template.copy, size)
    if kind is set:
        members, members_size = copier_of(list(value))
        return (lambda: set(members())), members_size + _CLOSURE_BYTES
    if _is_binary(value) and type(content := value.value) is bytes:
        return (lambda: kind(content)), sys.getsizeof(content) + _CLOSURE_BYTES
    raise UnknownType


def _filling(template: Any, nested: list[tuple[Any, Callable[[], Any]]]) -> Callable[[], Any]:
    def copy() -> Any:
        result = template.copy()
        for place, copy_member in nested:
            result[place] = copy_member()
        return result
    return copy
