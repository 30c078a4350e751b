"""A sharded function does not begin after its deadline."""

import asyncio
import threading

import dunlin
import pytest


def test_a_call_that_has_waited_for_a_blocked_loop_does_not_begin():
    node, ran = dunlin.Node(), []
    blocks, may_go_on = threading.Event(), threading.Event()
    players = node.sharded("players", shards=1)

    @players.function
    async def note(here: dunlin.Space, key: str) -> None:
        if key == "block":
            blocks.set()
            may_go_on.wait(60)
        ran.append(key)
        await asyncio.sleep(0)

    with node:
        first = threading.Thread(target=note.within(60), args=("block",))
        first.start()
        assert blocks.wait(60)
        with pytest.raises((dunlin.UnknownOutcome, dunlin.NoHolder)):
            note.within(0.2)("late")
        may_go_on.set()
        first.join()
        note("next")
    assert ran == ["block", "next"]
