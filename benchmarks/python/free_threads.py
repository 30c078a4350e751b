"""What a second thread adds on a Python without the GIL. Both threads share one node, and the same objects."""

import statistics
import threading
import time
from collections.abc import Callable

import dunlin

ROUNDS, SECONDS = 7, 0.5


class Article(dunlin.Object):
    title: str
    created: dunlin.Indexed[int]
    views: dunlin.Counter


def calls_in_a_second(call: Callable[[], object], threads: int) -> float:
    counts, gate = [], threading.Barrier(threads)

    def repeat() -> None:
        gate.wait()
        count, until = 0, time.monotonic() + SECONDS
        while time.monotonic() < until:
            call()
            count += 1
        counts.append(count)

    started = [threading.Thread(target=repeat) for _ in range(threads)]
    for one in started:
        one.start()
    for one in started:
        one.join()
    return sum(counts) / SECONDS


def main() -> None:
    with dunlin.Node(data=":memory:") as node:
        node.create_many(Article, ({"title": f"The title {k}", "created": k, "views": k} for k in range(1000)))
        own = threading.local()

        def page() -> list[Article]:
            return node.all(Article).order_by("-created").limit(20).page()

        def fields_of(articles: list[Article]) -> object:
            return [(one.title, one.created, one.views) for one in articles]

        def read_snapshots() -> object:
            if not hasattr(own, "page"):
                own.page = page()
            return fields_of(own.page)

        print("| Without the GIL, in a second | One thread | Two threads | Ratio |\n|---|---|---|---|")
        rows: dict[str, Callable[[], object]] = {
            "reads of three fields of 20 snapshots": read_snapshots,
            "the same, each time with the query for their page": lambda: fields_of(page()),
        }
        for row, call in rows.items():
            rounds = [(calls_in_a_second(call, 1), calls_in_a_second(call, 2)) for _ in range(ROUNDS)]
            one, two = map(statistics.median, zip(*rounds, strict=True))
            print(f"| {row} | {round(one, -2):,.0f} | {round(two, -2):,.0f} | {two / one:.2f} |")


if __name__ == "__main__":
    main()
