"""Checks the updates and the feeds of the packages' workers, which all add 1 to one sum and follow its changes.

    services began WORKER
    services updated WORKER NEW
    services change WORKER OLD NEW      OLD is "-" in the first change of a feed
"""

import collections
from collections.abc import Iterable


def violation_of_services(lines: Iterable[str], final: int, running: Iterable[int]) -> str:
    """Returns what is wrong, or nothing. `final` is the sum after all updates, which each running worker must reach."""
    began, updated = 0, collections.Counter[int]()
    reached: dict[int, int] = {}
    for line in lines:
        match line.split()[1:]:
            case ["began", _]:
                began += 1
            case ["updated", _, new]:
                updated[int(new)] += 1
            case ["change", worker, old, new]:
                last = reached.get(int(worker))
                if not new.isdigit() or (old != "-" if last is None else (old, int(new)) != (str(last), last + 1)):
                    return f"the feed of worker {worker} has a change from {old} to {new} after the value {last}"
                reached[int(worker)] = int(new)
            case _:
                return f"a worker has printed {line!r}"
    for value, count in updated.items():
        if count > 1 or value > final:
            return f"{count} updates have returned {value}, and the sum is {final}"
    if not len(updated) <= final <= began:
        return f"the sum is {final}, although {began} updates have begun and {len(updated)} have succeeded"
    for number in running:
        if reached.get(number, 0) != final:
            return f"the feed of worker {number} ends at {reached.get(number, 0)}, and the sum is {final}"
    return ""
