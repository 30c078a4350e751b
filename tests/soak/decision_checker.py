"""Compares the calls for claims and owners with docs/reference/guarantees.md. It knows nothing of how dunlin works."""

import itertools
from collections import Counter, defaultdict
from collections.abc import Iterator

from checker import Finding
from history import Call

FREE = ""  # in place of a holder
SUCCESSES = ("won", "lost", "release", "read", "own", "valid")

Option = tuple[str, frozenset[int]]  # a possible present: the holder, and the running calls that have taken effect


def check_calls(calls: list[Call]) -> list[Finding]:
    claims: dict[str, list[Call]] = defaultdict(list)
    owners: dict[str, list[Call]] = defaultdict(list)
    for call in calls:
        (owners if call.kind in ("own", "disown") else claims)[call.name].append(call)
    found: list[Finding] = []
    for of_name in claims.values():
        _require_careful_clients(of_name)
        found += _check_claim(of_name)
    for of_name in owners.values():
        returned = [call for call in of_name if call.has_returned]
        found += _check_tokens([call for call in returned if call.kind == "own"])
        found += _check_overlaps(returned)
    return found


def successes(calls: list[Call]) -> Counter[str]:
    return Counter(c.answer if c.kind in ("claim", "disown") else c.kind for c in calls if c.has_returned)


def check_enough(calls: list[Call], seconds: float) -> list[Finding]:
    """A cluster that decides nothing breaks no rule. So each kind of success must be there, more in a longer run."""
    counts, least = successes(calls), max(3, int(seconds / 10))
    few = {kind: counts[kind] for kind in SUCCESSES if counts[kind] < least}
    return [Finding("too-few-decisions", f"{least} of each kind are needed, but there are {few}")] if few else []


def _require_careful_clients(calls: list[Call]) -> None:
    """The search relies on this: a holder can have the name only once, and keeps it if its claim has not returned."""
    claims = [call for call in calls if call.kind == "claim"]
    if len({claim.holder for claim in claims} - {FREE}) != len(claims):
        raise ValueError(f"each claim of {calls[0].name} needs a holder of its own")
    returned_at = {claim.holder: claim.end for claim in claims}
    for call in calls:
        if call.kind == "release" and call.begin < returned_at.get(call.holder, 0):
            raise ValueError(f"a release has begun before its claim returned: {call}")


def _holder_after(call: Call, holder: str) -> str | None:
    """The model of a claim. None if the call cannot have had its answer while `holder` had the name."""
    if call.kind == "release":
        return FREE if holder == call.holder else holder
    if call.kind == "read":
        return holder if holder == call.answer else None
    if call.answer == "won":
        return call.holder if holder == FREE else None
    return holder if holder != FREE else None


class _Search:
    """Follows the calls for one name through time, and keeps all options that can explain their answers so far."""

    def __init__(self) -> None:
        self.options: set[Option] = {(FREE, frozenset())}
        self.running: dict[int, Call] = {}
        # Calls that never return may take effect at any time. Careful clients make sure that none can do so twice.
        self.open_claims: set[str] = set()
        self.open_releases: set[str] = set()

    def begin(self, number: int, call: Call) -> None:
        if call.has_returned:
            self.running[number] = call
        elif call.kind == "claim":
            self.open_claims.add(call.holder)
        elif call.kind == "release":
            self.open_releases.add(call.holder)

    def end(self, number: int) -> None:
        """Lets calls take effect in each possible order, up to this one. The others can still do so later."""
        seen, left = set(self.options), list(self.options)
        self.options = set()
        while left:
            holder, done = left.pop()
            if number in done:
                self.options.add((holder, done - {number}))
            else:
                new = set(self._steps(holder, done)) - seen
                seen |= new
                left += new
        del self.running[number]

    def _steps(self, holder: str, done: frozenset[int]) -> Iterator[Option]:
        for number, call in self.running.items():
            if number not in done and (after := _holder_after(call, holder)) is not None:
                yield after, done | {number}
        if holder == FREE:
            yield from ((claimer, done) for claimer in self.open_claims)
        elif holder in self.open_releases:
            yield FREE, done


def _events(calls: list[Call]) -> list[tuple[float, bool, int]]:
    """The time, whether it is an end, and the number of the call. Calls that touch count as concurrent."""
    begins = [(call.begin, False, number) for number, call in enumerate(calls)]
    return sorted(begins + [(call.end, True, number) for number, call in enumerate(calls) if call.has_returned])


def _check_claim(calls: list[Call]) -> Iterator[Finding]:
    """Linearizability: each call seems to take effect at one moment between its begin and its end."""
    search = _Search()
    for _, is_end, number in _events(calls):
        if not is_end:
            search.begin(number, calls[number])
            continue
        before = search.options
        search.end(number)
        if not search.options:
            holders = sorted({holder for holder, _ in before})
            yield Finding("not-linearizable", f"no order explains {calls[number]}; the holder was one of {holders}")
            return


def _check_tokens(owns: list[Call]) -> Iterator[Finding]:
    by_token: dict[int, Call] = {}
    greatest = None  # of the calls that have returned
    for _, is_end, number in _events(owns):
        own, token = owns[number], int(owns[number].answer)
        if is_end:
            if not greatest or token > int(greatest.answer):
                greatest = own
        elif by_token.setdefault(token, own) is not own:
            yield Finding("token-repeated", f"{by_token[token]} and {own}")
        elif greatest and token < int(greatest.answer):
            yield Finding("token-fell", f"{own} began after {greatest}")


def _check_overlaps(calls: list[Call]) -> Iterator[Finding]:
    """An ownership that was still valid at its release was valid all the time since its `own` returned."""
    since = {call.holder: call.end for call in calls if call.kind == "own"}
    spans = sorted((since[c.holder], c.begin, c.holder) for c in calls if c.kind == "disown" and c.answer == "valid")
    for (_, end, first), (begin, _, second) in itertools.pairwise(spans):
        if begin < end:
            yield Finding("two-owners", f"{calls[0].name}: {first} and {second} were both valid at {begin:.3f}")
