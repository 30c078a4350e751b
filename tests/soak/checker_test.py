"""The checker accepts a correct history, and finds each way of falsifying it."""

import copy
import unittest

from checker import check
from history import Barrier, DiskLoss, History, Reading, Request


def doc(*ids, last="u3"):
    fields = {"count": len(ids), "tags": list(ids), "marks": dict.fromkeys(ids, 1), "items": list(ids)}
    return fields | {"body": "".join(ids), "last": last, "queue": ["a", "b"]}


def purse(**ledger):
    return {"coins": sum(ledger.values()), "ledger": ledger}


class CheckerTest(unittest.TestCase):
    def setUp(self):
        self.history = History(barriers=[Barrier(0, 1), Barrier(100, 101)])
        self.second = self.request("add", "doc/d", "u2")
        self.request("add", "doc/d", "u1")
        self.request("erase", "doc/d", "u1")
        self.request("add", "doc/d", "u3")
        self.request("add", "doc/d", "u4").result = "refused"
        self.request("add", "doc/d", "u5").result = "unknown"
        self.request("deposit", "purse/p", "u6", amount=10)
        self.request("spend", "purse/p", "u7", amount=-8)
        self.request("session", "session/short", "u8", deadline_ms=500)
        self.request("session", "session/long", "u9", deadline_ms=5000)
        self.request("fill", "blob/b", "u10")
        self.request("fill", "blob/b", "u11")
        self.final = {
            "doc/d": doc("u2", "u3"),
            "purse/p": purse(u6=10, u7=-8),
            "session/long": {"user": "u9"},
            "blob/b": {"data": "u11 xxx", "writes": 2},
        }
        self.history.readings = [Reading(name, 1000, self.final, {"w": 1}, "digest") for name in ("n0", "n1")]

    def request(self, kind, key, name="", **more):
        at = 10 + len(self.history.requests)
        self.history.requests.append(Request(kind, key, 0, name, at, at + 0.5, "confirmed", **more))
        return self.history.requests[-1]

    def expect(self, *kinds):
        self.assertEqual({finding.kind for finding in check(self.history)}, set(kinds))

    def test_a_correct_history_passes(self):
        self.request("read", "doc/d", shown=doc("u2", "u3"))
        self.expect()

    def test_a_write_without_an_answer_may_be_there(self):
        self.final["doc/d"] = doc("u2", "u3", "u5", last="u5")
        self.expect()

    def test_each_false_final_state_is_found(self):
        for kind, key, value in [
            ("lost", "doc/d", doc("u3")),
            ("lost", "purse/p", purse(u6=10)),
            ("lost", "session/long", None),
            ("lost", "blob/b", {"data": "u11", "writes": 1}),
            ("erased-came-back", "doc/d", doc("u1", "u2", "u3")),
            ("phantom", "doc/d", doc("u2", "u3", "u4")),
            ("phantom", "doc/other", doc()),
            ("phantom", "purse/p", purse(u6=11, u7=-8)),
            ("phantom", "blob/b", {"data": "u11", "writes": 3}),
            ("phantom", "blob/b", {"data": "u99", "writes": 2}),
            ("stale-latest", "doc/d", doc("u2", "u3", last="u2")),
            ("stale-latest", "blob/b", {"data": None, "writes": 2}),
            ("half-atomic", "doc/d", doc("u2", "u3") | {"count": 3}),
            ("half-atomic", "doc/d", doc("u2", "u3") | {"marks": {"u2": 2, "u3": 1}}),
            ("half-atomic", "doc/d", doc("u2", "u3") | {"items": ["u2", "u3", "u3"]}),
            ("half-atomic", "doc/d", doc("u2", "u3") | {"body": "u2uu3"}),
            ("half-atomic", "purse/p", purse(u6=10, u7=-8) | {"coins": 3}),
            ("shown-after-expiry", "session/short", {"user": "u8"}),
        ]:
            with self.subTest(kind=kind, value=value):
                self.setUp()
                self.final[key] = value
                self.expect(kind)

    def test_each_false_read_is_found(self):
        for kind, key, value in [
            ("own-write-unseen", "doc/d", doc("u3")),
            ("own-write-unseen", "doc/d", doc("u1", "u2", "u3")),
            ("half-atomic", "doc/d", doc("u2", "u3") | {"body": "u2"}),
            ("overspent", "purse/p", purse(u7=-8)),
            ("shown-after-expiry", "session/short", {"user": "u8"}),
        ]:
            with self.subTest(kind=kind, value=value):
                self.setUp()
                self.request("read", key, shown=value, wall_ms=501)
                self.expect(kind)

    def test_the_order_counts_in_a_list_but_not_in_a_set(self):
        other = self.history.readings[1].objects = copy.deepcopy(self.final)
        other["doc/d"]["tags"].reverse()
        self.expect()
        other["doc/d"]["queue"].reverse()
        self.expect("diverged")

    def test_equal_vectors_need_equal_digests(self):
        self.history.readings[1].digest = "other"
        self.expect("digests-differ")
        self.history.readings[1].vector = {"w": 2}
        self.expect()

    def test_a_lost_disk_excuses_only_what_it_alone_had(self):
        self.final["doc/d"] = doc("u3")
        for loss, kinds in [
            (DiskLoss("removed", 0, 50), []),
            (DiskLoss("restored", 0, 5), []),  # the node may have run on an outdated copy
            (DiskLoss("removed", 0, 5), ["lost"]),  # the new disk had the write
            (DiskLoss("removed", 1, 50), ["lost"]),  # another node
            (DiskLoss("restored", 0, 150), ["lost"]),  # after a barrier
        ]:
            with self.subTest(loss=loss):
                self.history.losses = [loss]
                self.expect(*kinds)
        self.history.losses = [DiskLoss("removed", 0, 50)]
        self.second.copies = 2
        self.expect("lost")

    def test_a_restore_does_not_excuse_spending_twice(self):
        self.final["purse/p"] = purse(u6=10)
        self.request("drain", "purse/p", "u12", amount=-10).node = 1
        self.history.losses = [DiskLoss("restored", 0, 50)]
        self.expect("overspent")
        self.history.losses = [DiskLoss("removed", 0, 50)]
        self.expect()


if __name__ == "__main__":
    unittest.main()
