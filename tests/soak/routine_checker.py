"""The record of a routine, and its rules for safety and progress. Times are of one steady clock."""

import math
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from checker import Finding
from decision_checker import check_calls
from history import Call

KINDS = ("claim", "number", "push", "write", "shard")
JOB_DELAY = 15  # seconds; enough for an election and the end of a lease
LONGEST_PAUSE = 10
STALENESS = 3  # seconds after which a read of a shard has a confirmed write
SHORTER_PAUSES = {"majority_starts": 5}


class Answer(NamedTuple):
    kind: str
    key: str
    id: str
    machine: int
    begin: float
    end: float
    succeeded: bool = True
    text: str = ""
    copies: int = 2


@dataclass
class Excuse:
    """A time in which calls may fail or wait. It never excuses a wrong answer."""

    kinds: tuple[str, ...]  # of calls, or "job" for the running of jobs
    machine: int | None  # None: at all
    begin: float
    end: float = math.inf

    def covers(self, call: Answer) -> bool:
        overlaps = call.begin <= self.end and self.begin <= call.end
        return overlaps and call.kind.removesuffix("-ids") in self.kinds and self.machine in (None, call.machine)


@dataclass
class Record:
    answers: list[Answer] = field(default_factory=list)
    excuses: list[Excuse] = field(default_factory=list)
    operations: list[tuple[float, str]] = field(default_factory=list)  # each lasts until the next begins
    lost_disks: dict[int, float] = field(default_factory=dict)  # the last loss of each machine
    jobs: dict[str, float] = field(default_factory=dict)  # the first run of each payload
    end: float = math.inf

    def operation_at(self, moment: float) -> str:
        return next((name for begin, name in reversed(self.operations) if begin <= moment), "")

    def unexcused(self) -> list[Answer]:
        return [call for call in self.answers if not any(excuse.covers(call) for excuse in self.excuses)]

    def must_stay(self, call: Answer) -> bool:
        return call.succeeded and (call.copies > 1 or call.begin > self.lost_disks.get(call.machine, -math.inf))


def pauses(record: Record) -> dict[str, float]:
    """For each kind of operation, the longest time that a claim has waited."""
    longest: dict[str, float] = {}
    for call in record.unexcused():
        if call.kind == "claim":
            name = record.operation_at(min(call.begin + 0.1, call.end))  # it may have been on its way already
            longest[name] = max(longest.get(name, 0), call.end - call.begin)
    return longest


def check_routine(record: Record) -> list[Finding]:
    checks = (_check_claims, _check_numbers, _check_progress, _check_jobs, _check_reads)
    return [finding for check in checks for finding in check(record)]


def check_ids(record: Record, reading: Answer) -> Iterator[Finding]:
    """In the end, a sheet has each confirmed id once, and any other id that was sent at most once."""
    sent = {c.id: c for c in record.answers if f"{c.kind}-ids" == reading.kind and c.key == reading.key}
    shown = Counter(reading.text.split())
    for name, count in shown.items():
        if count > 1 or name not in sent:
            yield Finding("phantom", f"n{reading.machine} shows {name} {count} times: {sent.get(name)}")
    for name, call in sent.items():
        if record.must_stay(call) and name not in shown:
            yield Finding("lost", f"n{reading.machine} lacks {call} of {record.operation_at(call.begin)}")


def _check_reads(record: Record) -> Iterator[Finding]:
    """Each write to a shard has two copies, and only one machine fails at a time. So a current holder answers."""
    writes = [call for call in record.answers if call.kind == "shard" and call.succeeded]
    for read in record.answers:
        if read.kind != "shard-ids" or not read.succeeded:
            continue
        shown = set(read.text.split())
        if missing := [c.id for c in writes if c.key == read.key and c.end + STALENESS < read.begin and c.id not in shown]:
            yield Finding("stale", f"{record.operation_at(read.begin)}: n{read.machine} lacks {missing[:5]} at {read.begin}")


def _check_claims(record: Record) -> list[Finding]:
    calls = [
        Call(kind, c.key, c.id, c.machine, c.begin, c.end if c.succeeded else math.inf, c.text)
        for kind in ("claim", "read")
        for c in record.answers
        if c.kind == kind
    ]
    return check_calls(calls)


def _check_numbers(record: Record) -> Iterator[Finding]:
    first: dict[str, Answer] = {}
    for call in record.answers:
        if call.kind == "number" and call.succeeded and first.setdefault(call.text, call) is not call:
            yield Finding("number-repeated", f"{first[call.text]} and {call}")


def _check_progress(record: Record) -> Iterator[Finding]:
    calls = record.unexcused()
    for call in calls:
        if not call.succeeded:
            yield Finding(f"{call.kind}-failed", f"{record.operation_at(call.begin)}: {call}")
    for kind in sorted(set(KINDS) - {call.kind for call in calls}):
        yield Finding("no-load", f"no call of the kind {kind} had to succeed, so the run shows nothing")
    for name, seconds in pauses(record).items():
        if seconds > SHORTER_PAUSES.get(name, LONGEST_PAUSE):
            yield Finding("long-pause", f"{name}: a claim has waited for {seconds:.1f} s")


def _check_jobs(record: Record) -> Iterator[Finding]:
    excuses = sorted((excuse for excuse in record.excuses if "job" in excuse.kinds), key=lambda excuse: excuse.begin)
    for push in record.answers:
        if push.kind != "push" or not push.succeeded:
            continue
        deadline = push.end + JOB_DELAY
        for excuse in excuses:
            if excuse.begin < deadline:
                deadline = max(deadline, excuse.end + JOB_DELAY)
        if (ran := record.jobs.get(push.id, record.end)) > deadline:
            kind = "job-late" if push.id in record.jobs else "job-not-run"
            yield Finding(kind, f"{record.operation_at(push.begin)}: after {ran - push.end:.1f} s: {push}")
