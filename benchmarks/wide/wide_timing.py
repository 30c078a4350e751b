"""Times one row of the wide table, and prints it as a line of JSON: its name, its cost, and that of its rival."""

import gc
import json
import resource
import time
from collections.abc import Callable

Work = Callable[[], object]
Call = Callable[[int], object]  # it gets the number of the call

server: list[int] = []  # if it has the id of a process, only the time of that one counts


def cpu() -> float:
    if server:
        return time.clock_gettime(~server[0] << 3 | 2)  # Linux's clock for the CPU time of a process
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + ended.ru_utime + ended.ru_stime


def _once(work: Work, count: int) -> float:
    gc.collect()
    began = cpu()
    work()
    return (cpu() - began) / count * 1e6


def _repeated(work: Call, most: int) -> float:
    """It stops after a tenth of a second."""
    work(0)
    began, done, step = cpu(), 1, 1
    while done <= most and cpu() - began < 0.1:
        for k in range(done, end := min(done + step, most + 1)):
            work(k)
        done, step = end, step * 2
    return (cpu() - began) / (done - 1) * 1e6


def bulk(name: str, count: int, own: Work, rival: Work | None = None) -> None:
    """For work that runs once, on `count` objects."""
    print(json.dumps([name, _once(own, count), _once(rival, count) if rival else None]), flush=True)


def each(name: str, own: Call, rival: Call | None = None, most: int = 1000) -> None:
    """For a call that can run `most` times."""
    if most >= 300:  # a busy index is copied into memory during the first calls
        began = cpu()
        for k in range(150):
            if cpu() - began < 0.5:
                own(k)
    print(json.dumps([name, _repeated(own, most), _repeated(rival, most) if rival else None]), flush=True)
