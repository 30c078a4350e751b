"""A model of the order of commits (lib/decide/commit.hpp) under the operations that can break it.

One space has counters, and each transaction adds one to the counter that it has read. The consensus is taken as given.
`force`, a restore and a second founding each make a further group of voters, beside which the old one may go on.
"""

import copy
import dataclasses
import itertools
import random
from typing import NamedTuple

import pytest


class Entry(NamedTuple):
    dot: tuple  # the common writer, and the number
    follows: tuple | None
    commit: int
    key: str = ""
    read: int = 0


@dataclasses.dataclass
class Group:
    era: int
    last: tuple | None = None
    era_of_writer: int = -1
    position: int = 0
    window: dict = dataclasses.field(default_factory=dict)


class World:
    def __init__(self, seed, bug):
        self.chance, self.bug, self.ids = random.Random(seed), bug, itertools.count(1)
        self.groups, self.old_groups, self.holders = [Group(0)], [], [{}, {}, {}]
        self.requests, self.made, self.closed = [], {}, set()

    def absorb(self, holder, entries):
        for e in list(entries):
            if (not e.follows or e.follows in holder) and e.dot[0] not in self.closed:
                holder[e.dot] = e

    def past_of(self, dot):
        while dot:
            yield self.made[dot]
            dot = self.made[dot].follows

    def append(self, group, dot, *content):
        entry = Entry(dot, group.last, *content)
        assert self.made.setdefault(dot, entry) == entry, "two commits have one number"
        group.position += 1
        group.last, group.window[group.position] = dot, entry

    # ---- events

    def run_function(self, group, holder):
        if not group.last or group.last in holder or self.bug == "a holder answers before it has the position":
            key = self.chance.choice("ab")
            self.requests.append((next(self.ids), group.era, group.position, key, sum(e.key == key for e in holder.values())))

    def decide(self, group, _):
        """Requests come late, twice, and to the wrong group."""
        for commit, era, position, key, read in self.chance.sample(self.requests[-6:], bool(self.requests)):
            since = [group.window.get(k) for k in range(position + 1, group.position + 1)]
            if era != group.era and self.bug != "a position outlasts its era":
                continue
            if (None in since and self.bug != "a position may precede the window") or any(e and e.key == key for e in since):
                continue
            assert read >= sum(e.key == key for e in self.past_of(group.last)), "an update is lost"
            if group.era_of_writer != group.era:
                group.era_of_writer = group.era
                self.append(group, (0 if self.bug == "each founding takes the same writer" and not group.last else next(self.ids), 1), 0)
            self.append(group, (group.last[0], group.last[1] + 1), commit, key, read)

    def feed(self, group, holder):
        self.absorb(holder, group.window.values())

    def gossip(self, _, holder):
        self.absorb(holder, self.chance.choice(self.holders).values())

    def trim(self, group, _):
        needed = 1 if self.bug == "one copy lets a commit leave the window" else 2
        group.window = {k: e for k, e in group.window.items() if sum(e.dot in one for one in self.holders) < needed}

    def move_shard(self, _, holder):
        """Its holder is lost. The new one takes the states of the others."""
        holder.clear()
        for other in self.holders:
            self.absorb(holder, other.values())

    def close_runs(self, _, holder):
        if self.bug == "a closing ends common writers":
            self.closed |= {writer for writer, _ in holder}

    def back_up(self, group, _):
        self.old_groups.append(copy.deepcopy(group))

    def begin_era(self, known, how):
        self.groups.append(group := dataclasses.replace(known, era=next(self.ids), window=dict(known.window)))
        if self.bug == f"{how} keeps the writer" and group.last:
            group.era_of_writer = group.era

    def force(self, group, _):
        self.begin_era(group, "force")

    def restore(self, group, _):
        self.begin_era(self.chance.choice(self.old_groups or [group]), "a restore")

    def found_again(self, *_):
        self.begin_era(Group(0), "a founding")

    def walk(self):
        usual = [self.run_function, self.decide, self.feed] * 4 + [self.gossip, self.trim, self.move_shard, self.close_runs, self.back_up]
        for _ in range(150):
            event = self.chance.choice([self.force, self.restore, self.found_again] if self.chance.random() < 0.01 else usual)
            event(self.chance.choice(self.groups), self.chance.choice(self.holders))
        for _, holder in itertools.product(range(2 * len(self.groups) + 2), self.holders):
            for source in [*self.holders, *(group.window for group in self.groups)]:
                self.absorb(holder, source.values())
        assert all(holder == self.made for holder in self.holders), "a commit is lost, or the holders differ"
        has_alarm = len(set(self.made) - {e.follows for e in self.made.values()}) > 1  # two loose ends
        reads = [[e.read for e in self.made.values() if e.key == key] for key in "ab"]
        assert has_alarm or all(some == list(range(len(some))) for some in reads), "the order is broken in silence"
        assert len(self.groups) > 1 or not has_alarm
        return has_alarm


def test_numbers_are_unique_holders_converge_and_a_broken_order_has_an_alarm():
    assert {World(seed, None).walk() for seed in range(1000)} == {False, True}


@pytest.mark.parametrize(
    "bug",
    [
        "force keeps the writer",
        "a restore keeps the writer",
        "each founding takes the same writer",
        "a position outlasts its era",
        "a position may precede the window",
        "a holder answers before it has the position",
        "one copy lets a commit leave the window",
        "a closing ends common writers",
    ],
)
def test_the_model_finds(bug):
    with pytest.raises(AssertionError):
        [World(seed, bug).walk() for seed in range(1000)]
