"""Counts reads and failures, and reports them."""

import logging
from dataclasses import dataclass

from . import forks


@dataclass(frozen=True)
class Statistics:
    hits: int  # reads that this process's memory answered
    misses: int  # reads that the agent answered
    bypassed: int  # reads that the endpoint answered
    failures: int  # times that the agent could not be used
    entries: int
    bytes: int
    agent_pid: int | None
    last_failure: str | None

    def prometheus_text(self) -> str:
        reads = {'{result="hit"}': self.hits, '{result="miss"}': self.misses, '{result="bypassed"}': self.bypassed}
        metrics = [("reads_total", "counter", "Reads, by who answered them.", reads),
                   ("failures_total", "counter", "Times that the agent could not be used.", {"": self.failures}),
                   ("entries", "gauge", "Results in this process.", {"": self.entries}),
                   ("bytes", "gauge", "The memory that they use.", {"": self.bytes})]
        text = ""
        for suffix, kind, meaning, series in metrics:
            name = f"ringleader_sdk_cache_{suffix}"
            text += f"# HELP {name} {meaning}\n# TYPE {name} {kind}\n"
            text += "".join(f"{name}{labels} {value}\n" for labels, value in series.items())
        return text


class Counters:
    def __init__(self) -> None:
        self.last_failure: str | None = None
        self.hits = self.misses = self.bypassed = self.failures = 0
        forks.watchers.add(self)

    def after_fork(self) -> None:
        self.hits = self.misses = self.bypassed = self.failures = 0

    def fail(self, cause: str) -> None:
        self.failures += 1
        before, self.last_failure = self.last_failure, cause
        # The module `warnings` would raise an exception under `-W error`.
        if before is None:
            logging.getLogger("ringleader").warning("Ringleader's cache is bypassed: %s", cause)
