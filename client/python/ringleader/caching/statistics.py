"""Counts reads, their reasons and failures, and reports them."""

import logging
from dataclasses import dataclass, field

from . import forks

# A reason with advice counts as lasting after this many reads.
_LASTING_READS = 20
_ADVICE = {
    "changed_by_hook": "an event handler changes the HTTP request or its response; change the parameters in "
                       "before-parameter-build and the result in after-call instead",
    "other_credentials": "the requests are not signed with the client's own credentials; give each identity a client",
    "other_endpoint": "the requests have changing URLs or headers; set trust_route if the URL alone selects the "
                      "cluster",
    "too_large": "the results are too large to keep; read fewer items in a call, or raise bytes_max",
    "unknown_route": "the HTTP session has code of yours, which may send a request to another cluster; set "
                     "trust_route if it never does",
    "unknown_type": "the results have types that the cache cannot copy; leave out skip_hooks",
}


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
    reasons: dict[str, int] = field(default_factory=dict, hash=False)  # of the misses and the bypassed reads
    slow_hits: int = 0  # the hits that passed through the SDK
    service: str = ""  # the name of a client of buckets
    buckets: dict[str, tuple[int, int]] = field(default_factory=dict, hash=False)  # the hits and other reads of each

    def prometheus_text(self) -> str:
        reads = {'{result="hit"}': self.hits, '{result="miss"}': self.misses, '{result="bypassed"}': self.bypassed}
        reasons = {f'{{reason="{reason}"}}': count for reason, count in sorted(self.reasons.items())}
        metrics = [("reads_total", "counter", "Reads, by who answered them.", reads),
                   ("reasons_total", "counter", "Reads that were not hits, by reason.", reasons),
                   ("slow_hits_total", "counter", "Hits that passed through the SDK or its hooks.",
                    {"": self.slow_hits}),
                   ("failures_total", "counter", "Times that the agent could not be used.", {"": self.failures}),
                   ("entries", "gauge", "Results in this process.", {"": self.entries}),
                   ("bytes", "gauge", "The memory that they use.", {"": self.bytes})]
        text = "".join(_metric(f"ringleader_sdk_cache_{suffix}", kind, meaning, series)
                       for suffix, kind, meaning, series in metrics)
        by_bucket = {f'{{service={_quoted(self.service)},bucket={_quoted(bucket)},result="{result}"}}': count
                     for bucket, counts in sorted(self.buckets.items())
                     for result, count in zip(("hit", "miss"), counts)}
        if by_bucket:
            text += _metric("ringleader_client_bucket_reads_total", "counter",
                            "Reads of each bucket, by whether this process's memory answered them.", by_bucket)
        return text


def _metric(name: str, kind: str, meaning: str, series: dict[str, int]) -> str:
    return (f"# HELP {name} {meaning}\n# TYPE {name} {kind}\n"
            + "".join(f"{name}{labels} {value}\n" for labels, value in series.items()))


def _quoted(label: str) -> str:
    return '"' + label.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def _warn(*message: object) -> None:
    # The module `warnings` would raise an exception under `-W error`.
    logging.getLogger("ringleader").warning(*message)


class Warnings:
    """Gives each warning once for all clients of a store."""

    def __init__(self) -> None:
        self._reads: dict[str, int] = {}
        self._has_failed = False

    def note_read(self, reason: str, advice: str) -> None:
        if advice := advice or _ADVICE.get(reason, ""):
            count = self._reads[reason] = self._reads.get(reason, 0) + 1
            if count == _LASTING_READS:
                _warn("Ringleader's cache cannot keep some reads (%s): %s", reason, advice)

    def note_failure(self, cause: str) -> None:
        had_failed, self._has_failed = self._has_failed, True
        if not had_failed:
            _warn("Ringleader's cache is bypassed: %s", cause)


class Counters:
    def __init__(self, warnings: Warnings) -> None:
        self.last_failure: str | None = None
        self._warnings = warnings
        self.after_fork()
        forks.watchers.add(self)

    def after_fork(self) -> None:
        self.hits = self.slow_hits = self.misses = self.bypassed = self.failures = 0
        self.reasons: dict[str, int] = {}

    def count(self, reason: str, advice: str, is_miss: bool) -> None:
        """Counts a read that was not a hit."""
        self.misses += is_miss
        self.bypassed += not is_miss
        self.reasons[reason] = self.reasons.get(reason, 0) + 1
        self._warnings.note_read(reason, advice)

    def fail(self, cause: str) -> None:
        self.failures += 1
        self.last_failure = cause
        self._warnings.note_failure(cause)
