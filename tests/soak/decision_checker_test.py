"""The checker of claims and owners accepts correct histories, and finds wrong ones."""

import itertools
import math
import random
import unittest

from decision_checker import check_calls, check_enough
from history import Call

NEVER = math.inf


def claim(holder, begin, end, answer="won", name="n"):
    return Call("claim", name, holder, 0, begin, end, answer if end < NEVER else "")


def release(holder, begin, end):
    return Call("release", "n", holder, 0, begin, end)


def read(shown, begin, end):
    return Call("read", "n", "", 0, begin, end, shown)


def own(token, begin, end, holder="a", name="o"):
    return Call("own", name, holder, 0, begin, end, str(token))


def disown(holder, begin, end, answer="valid"):
    return Call("disown", "o", holder, 0, begin, end, answer)


def explains(order):
    holder = ""
    for call in order:
        answer = {"claim": "lost" if holder else "won", "read": holder, "release": ""}[call.kind]
        if call.has_returned and call.answer != answer:
            return False
        if call.kind == "claim":
            holder = holder or call.holder
        elif call.kind == "release" and holder == call.holder:
            holder = ""
    return True


def some_order_explains(calls):
    """Tries all orders. A call that never returns may come last, which is the same as no effect."""
    return any(
        explains(order) and not any(b.end < a.begin for a, b in itertools.combinations(order, 2))
        for order in itertools.permutations(calls)
    )


def random_history(chance):
    calls = []
    for holder in "abcde":
        won = [call for call in calls if call.answer == "won"]
        begin, length = chance.randrange(8), chance.choice([1, 2, 4, NEVER])
        if won and chance.random() < 0.4:
            first = chance.choice(won)
            calls.append(release(first.holder, first.end + 1, first.end + 1 + length))
        elif chance.random() < 0.6:
            calls.append(claim(holder, begin, begin + length, chance.choice(["won", "lost"])))
        else:
            calls.append(read(chance.choice(["", "a", "b"]), begin, begin + length))
    return calls


class DecisionCheckerTest(unittest.TestCase):
    def good(self, *calls):
        self.assertEqual(check_calls(list(calls)), [])

    def bad(self, *calls, kind="not-linearizable"):
        self.assertEqual([finding.kind for finding in check_calls(list(calls))], [kind])

    def test_a_name_has_one_holder_at_a_time(self):
        self.good(claim("a", 0, 1), claim("b", 2, 3, "lost"), release("a", 4, 5), read("", 6, 7), claim("c", 8, 9))
        self.good(claim("a", 0, 1), claim("b", 2, 3, name="other"))
        self.bad(claim("a", 0, 1), claim("b", 2, 3))
        self.bad(claim("a", 0, 3), claim("b", 1, 2))

    def test_a_claim_loses_only_to_a_holder(self):
        self.good(claim("a", 0, 2, "lost"), claim("b", 1, 3))
        self.bad(claim("a", 0, 2, "lost"), claim("b", 1, 3, "lost"))
        self.bad(claim("a", 0, 1), release("a", 2, 3), claim("b", 4, 5, "lost"))

    def test_a_read_shows_the_present_holder(self):
        self.good(claim("a", 0, 5), read("", 1, 2), read("a", 3, 4))
        self.bad(claim("a", 0, 5), read("a", 1, 2), read("", 3, 4))
        self.bad(claim("a", 0, 1), release("a", 2, 3), read("a", 4, 5))
        self.bad(read("a", 0, 1))

    def test_a_release_frees_only_its_own_claim(self):
        calls = claim("a", 0, 1), release("a", 2, NEVER), claim("b", 3, 4), release("a", 5, 6)
        self.good(*calls, read("b", 7, 8))
        self.bad(*calls, read("", 7, 8))

    def test_a_call_without_an_answer_takes_effect_later_or_never(self):
        self.good(claim("a", 0, NEVER), read("", 1, 2))
        self.good(claim("a", 0, NEVER), claim("b", 1, 2), release("b", 3, 4), claim("c", 5, 6, "lost"), read("a", 7, 8))
        self.good(claim("a", 0, 1), release("a", 2, NEVER), read("a", 3, 4), read("", 5, 6))
        self.bad(read("a", 0, 1), claim("a", 2, NEVER))

    def test_a_call_without_an_answer_is_not_undone(self):
        self.bad(claim("a", 0, NEVER), claim("b", 1, 2, "lost"), read("", 3, 4))
        self.bad(claim("a", 0, NEVER), claim("b", 0, NEVER), read("a", 1, 2), read("b", 3, 4))
        self.bad(claim("a", 0, 1), release("a", 2, NEVER), read("", 3, 4), read("a", 5, 6))

    def test_careless_clients_are_a_mistake_of_the_soak(self):
        self.assertRaises(ValueError, check_calls, [claim("a", 0, 1), claim("a", 2, 3)])
        self.assertRaises(ValueError, check_calls, [claim("a", 0, NEVER), release("a", 2, 3)])

    def test_the_search_agrees_with_trying_all_orders(self):
        chance, good = random.Random(1), 0
        for _ in range(1000):
            calls = random_history(chance)
            expected = some_order_explains(calls)
            self.assertEqual(not check_calls(calls), expected, calls)
            good += expected
        self.assertTrue(100 < good < 900, good)

    def test_tokens_grow_and_are_not_repeated(self):
        self.good(own(2, 0, 2), own(1, 1, 3), own("", 4, NEVER), own(10, 5, 6), own(1, 7, 8, name="other"))
        self.bad(own(1, 0, 2), own(1, 1, 3), kind="token-repeated")
        self.bad(own(10, 0, 2), own(1, 1, 3), own(9, 4, 5), kind="token-fell")

    def test_one_owner_is_valid_at_a_time(self):
        calls = own(1, 0, 1, "a"), own(2, 0, 3, "b"), disown("b", 6, 7)
        self.good(*calls, disown("a", 2, 4))
        self.good(*calls, disown("a", 4, 5, "ended"))
        self.bad(*calls, disown("a", 4, 5), kind="two-owners")

    def test_each_kind_of_call_must_succeed_often_enough(self):
        calls = [claim("a", 0, 1), claim("b", 0, 1, "lost"), release("a", 2, 3), read("", 4, 5), own(1, 0, 1)]
        calls.append(disown("a", 2, 3))
        self.assertFalse(check_enough(calls * 3, 20))
        self.assertTrue(check_enough(calls * 3, 600))
        for k, call in enumerate(calls):
            unknown = Call(call.kind, call.name, call.holder, 0, 0)
            self.assertTrue(check_enough([*calls[:k], unknown, *calls[k + 1 :]] * 3, 20))


if __name__ == "__main__":
    unittest.main()
