"""Random classes and calls give the results of a model, or are refused and change nothing. See the package `drawn`.

DUNLIN_SEED names the first seed. With DUNLIN_DRAWN_SECONDS, the tests go on with further seeds for so long in all.
"""

import itertools
import os
import time

import dunlin
import hypothesis
from conftest import free_port
from drawn.machine import Machine
from drawn.versions import Rollout
from hypothesis import strategies
from hypothesis.stateful import run_state_machine_as_test

FIRST_SEED = int(os.environ.get("DUNLIN_SEED", "1"))
SECONDS = float(os.environ.get("DUNLIN_DRAWN_SECONDS", "0"))
SEEDS_MIN = 1
SETTINGS = hypothesis.settings(
    max_examples=10,  # most later examples of a seed would repeat the classes of an earlier one
    stateful_step_count=50,
    phases=["generate", "shrink"] if SECONDS else ["generate"],  # shrinking takes five minutes
    deadline=None,
    database=None,
    report_multiple_bugs=False,
    suppress_health_check=list(hypothesis.HealthCheck),
)


def seeds():
    until = time.monotonic() + SECONDS / 2
    for seed in itertools.count(FIRST_SEED):
        if seed >= FIRST_SEED + SEEDS_MIN and time.monotonic() >= until:
            return
        print(f"DUNLIN_SEED={seed}")
        yield seed


def test_drawn_classes_behave_like_their_model():
    address = f"127.0.0.1:{free_port()}"
    for seed in seeds():
        run_state_machine_as_test(hypothesis.seed(seed)(lambda: Machine(address)), settings=SETTINGS)


def test_a_drawn_second_version_is_right_or_refused():
    address = f"127.0.0.1:{free_port()}"
    for seed in seeds():

        @hypothesis.seed(seed)
        @hypothesis.settings(SETTINGS, phases=["generate"])
        @hypothesis.given(strategies.randoms(use_true_random=True))
        def roll_out(random):
            try:
                Rollout(random, address).run()
            except dunlin.BadType as refusal:
                hypothesis.assume("Mutable" not in str(refusal))  # as in machine.py
                raise

        roll_out()
