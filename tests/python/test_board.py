"""The middleware and the session engine share a board, but each has its own timeout."""

from pathlib import Path

import dunlin
from dunlin._board import Board, missing_after_wait
from dunlin._waiting import wait


class Mark(dunlin.Object):
    count: dunlin.Counter


def test_a_short_wait_that_has_timed_out_does_not_skip_a_longer_one():
    with dunlin.Node() as cut_off, dunlin.Node(listen="127.0.0.1:0") as node:
        cut_off.open(Mark, "a").count += 1
        Board(Path("board"), 0).post(cut_off._now())
        board = Board(Path("board"), 1)
        waits = [len(wait(missing_after_wait(node._now(), board, set(), timeout))) for timeout in (0, 0, 0.001, 0.001, 0)]
        assert waits == [1, 0, 1, 0, 0]
        assert board.is_late()
