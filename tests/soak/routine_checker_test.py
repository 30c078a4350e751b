"""A correct record of a routine, and each kind of wrong one that its checker must find."""

import unittest

from routine_checker import (
    KINDS,
    Answer,
    Excuse,
    Record,
    check_ids,
    check_routine,
    pauses,
)


class RoutineChecker(unittest.TestCase):
    def setUp(self) -> None:
        answers = [Answer(kind, "k", kind, 0, 1, 2, text="won" if kind == "claim" else "1") for kind in KINDS]
        self.record = Record(answers, operations=[(0, "grow"), (50, "majority_starts")], jobs={"push": 3}, end=100)

    def found(self, *more: Answer) -> list[str]:
        self.record.answers += more
        return [finding.kind for finding in check_routine(self.record)]

    def found_in(self, ids: str) -> list[str]:
        return [finding.kind for finding in check_ids(self.record, Answer("write-ids", "k", "", 1, 98, 99, text=ids))]

    def test_a_correct_record_passes(self) -> None:
        self.assertEqual(self.found() + self.found_in("write"), [])

    def test_nothing_excuses_a_wrong_answer(self) -> None:
        self.record.excuses.append(Excuse(KINDS, 1, 0))
        twice = Answer("claim", "k", "b", 1, 3, 4, text="won"), Answer("number", "", "", 1, 3, 4, text="1")
        self.assertEqual(self.found(*twice), ["not-linearizable", "number-repeated"])

    def test_an_excuse_holds_for_its_kind_machine_and_time(self) -> None:
        self.record.excuses += [Excuse(("shard",), None, 5), Excuse(KINDS, 2, 5), Excuse(KINDS, 1, 5, 9)]
        self.assertEqual(self.found(Answer("claim", "k", "b", 1, 8, 10, False)), [])
        self.assertEqual(self.found(Answer("claim", "k", "c", 1, 10, 11, False)), ["claim-failed"])

    def test_a_run_that_is_all_excused_fails(self) -> None:
        self.record.excuses.append(Excuse(("shard",), None, 0))
        self.assertEqual(self.found(), ["no-load"])

    def test_a_pause_counts_for_its_operation(self) -> None:
        self.assertEqual(self.found(Answer("claim", "k", "b", 1, 51, 57, text="lost")), ["long-pause"])
        self.assertEqual(pauses(self.record), {"grow": 1, "majority_starts": 6})

    def test_jobs_must_run_soon(self) -> None:
        self.record.jobs["push"] = 30
        self.assertEqual(self.found(), ["job-late"])
        self.record.excuses.append(Excuse(("job",), None, 5, 20))
        self.assertEqual(self.found(), [])
        self.record.jobs.clear()
        self.assertEqual(self.found(), ["job-not-run"])

    def test_a_read_of_a_shard_has_all_that_was_confirmed_some_seconds_before(self) -> None:
        self.assertEqual(self.found(Answer("shard-ids", "k", "", 1, 4, 9), Answer("shard-ids", "k", "", 1, 6, 7, text="shard")), [])
        self.assertEqual(self.found(Answer("shard-ids", "k", "", 1, 6, 7)), ["stale"])

    def test_an_id_is_there_once(self) -> None:
        self.assertEqual(self.found_in("write write stranger"), ["phantom", "phantom"])

    def test_only_a_single_copy_is_lost_with_its_disk(self) -> None:
        self.record.answers.append(Answer("write", "k", "single", 0, 3, 4, copies=1))
        self.assertEqual(self.found_in("write"), ["lost"])
        self.record.lost_disks[0] = 5
        self.assertEqual(self.found_in("write"), [])
        self.assertEqual(self.found_in(""), ["lost"])


if __name__ == "__main__":
    unittest.main()
