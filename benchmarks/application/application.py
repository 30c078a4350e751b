"""What an ordinary application costs in Python: on dunlin, on SQLite and on PostgreSQL. docs/reference/performance.md has the method."""

import argparse
import contextlib
import csv
import os
import random
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Iterator

import blog_load
import many_workers
from sides import HERE, Side, print_table, servers, side_of

SIDES = ["dunlin", "SQLite", "PostgreSQL"]
CHECKPOINT, BEGIN = ("checkpoint",), ("begin",)


def write_files(folder: str, count: int) -> tuple[str, str]:
    users, articles = f"{folder}/users.csv", f"{folder}/articles.csv"
    with open(users, "w") as file:
        csv.writer(file).writerow(("key", "email", "name"))
        csv.writer(file).writerows((f"u{k}", f"{k}@example.org", f"User {k}") for k in range(count // 10))
    with open(articles, "w") as file:
        csv.writer(file).writerow(("key", "slug", "author", "title", "body", "created", "views"))
        for k in range(count):
            csv.writer(file).writerow((f"a{k}", f"slug-{k}", f"u{k % (count // 10)}", f"Title {k}", os.urandom(1000).hex(), k, 0))
    return users, articles


def costs(side: Side, files: tuple[str, str], count: int) -> Iterator[tuple[str, float]]:
    """A row, and its seconds. Writes include the checkpoint that follows them."""
    w, chance = side.worker(), random.Random(1)

    def each(call: str, keys: list[int], *then: tuple[str]) -> float:
        return side.cost(w, ("each", call, keys), *then) / len(keys)

    w("begin")
    yield "import and index, for each article", side.cost(w, ("fill", *files), CHECKPOINT) / count
    w("begin")
    yield "`get` by key, cold", each("by_key", chance.sample(range(0, count, 2), 300))
    yield "`get` by a unique field, cold", each("by_slug", chance.sample(range(1, count, 2), 300))
    side.cost(w, CHECKPOINT, BEGIN)
    yield "page of 20 with their authors, cold", each("page", chance.sample(range(0, count - 20, 20), 100))
    for call, row in ("by_key", "`get` by key"), ("by_slug", "`get` by a unique field"), ("page", "page of 20 with their authors"):
        w("each", call, list(range(100)))
        yield f"{row}, warm", each(call, chance.choices(range(100), k=200 if call == "page" else 1000))
    for call, row in ("create", "`create`"), ("create_unique", "`create` with a unique field"), ("view", "change a cold object"):
        w(call, 0)
        yield f"{row}, saved", each(call, chance.choices(range(count), k=300), CHECKPOINT)
        w("begin")
    side.cost(w, ("add_children", count // 10), CHECKPOINT, BEGIN)
    yield "cascade, for each child", side.cost(w, ("erase_parent",), CHECKPOINT) / (count // 10)
    w("begin")
    yield "new index, for each article", side.cost(w, ("add_index",)) / count
    yield "export, for each article", side.cost(w, ("export", f"{side.folder}/out.csv")) / count
    yield "backup, for each article", side.cost(w, ("backup", f"{side.folder}/backup")) / count


def compare_calls(folder: str, options: argparse.Namespace) -> None:
    files, found = write_files(folder, options.articles), defaultdict(list)
    for _ in range(options.rounds):
        with contextlib.ExitStack() as stack:
            sides = [stack.enter_context(side_of(name, folder)) for name in SIDES]
            # The sides take turns, so that a slow minute of the machine hits all.
            for figures in zip(*(costs(side, files, options.articles) for side in sides), strict=True):
                found[figures[0][0]].append([seconds * 1e6 for _, seconds in figures])
    medians = {row: [statistics.median(of) for of in zip(*rounds, strict=True)] for row, rounds in found.items()}
    print_table(["CPU time, µs", *SIDES, "dunlin / PostgreSQL"], [[row, *of, of[0] / of[2]] for row, of in medians.items()])


def compare_sizes(folder: str, options: argparse.Namespace) -> None:
    with side_of("dunlin", folder) as side:
        w, found = side.worker(), defaultdict(list)
        side.cost(w, BEGIN, ("fill", *write_files(folder, 500)))
        for count in 500, 50_000:
            w("add_followers", count)
            for call in "page", "like":
                w("each", call, [0] * 3)
                found[call].append(statistics.median(side.cost(w, ("each", call, [0] * 100)) for _ in range(options.rounds)) * 1e4)
    heads = ["CPU time, µs", "500 followers", "50,000 followers", "Ratio"]
    print_table(heads, [[f"a {call}", small, large, large / small] for call, (small, large) in found.items()])


def find_pauses(folder: str, options: argparse.Namespace) -> None:
    count, rows = options.articles, []
    with side_of("dunlin", folder) as side:
        w = side.worker()

        def probe(row: str, *calls: tuple[object, ...]) -> None:
            side.cost(w, BEGIN, ("begin_probe",), *calls)
            time.sleep(2)  # the probe keeps the process from settling
            rows.append([row, w("end_probe") * 1e3])

        probe("an import", ("fill", *write_files(folder, count)))
        side.cost(w, ("add_children", count // 10), CHECKPOINT)
        probe("a cascade", ("erase_parent",))
        probe("an index build", ("add_index",))
        probe("a backup", ("backup", f"{side.folder}/backup"))
        w("each", "view", list(range(0, count, 10)))
        w.kill()
        w = side.worker()
        probe("the recovery after `kill -9`", ("page", 0))
        probe("saving an indexed set that grows to 50,000 elements", ("like", 0), ("add_followers", 50_000), ("add_children", 15_000))
    print_table(["Work in the background", "Longest hold of the node, ms"], rows)


PARTS = {"calls": compare_calls, "sizes": compare_sizes, "pauses": find_pauses, "blog": blog_load.compare, "workers": many_workers.compare}


def main() -> int:
    parser = argparse.ArgumentParser(prog="./run bench application", description=__doc__, allow_abbrev=False)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--articles", type=int, default=5000, help="at least 2,500; the blog has a fifth of them")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--rate", type=int, default=60, help="requests a second to the blog")
    parser.add_argument("--seconds", type=float, default=12, help="of each round of the blog")
    options = parser.parse_args()
    if options.articles < 2500 or min(options.rounds, options.rate, options.seconds) < 1:
        parser.error("--articles is at least 2500, and the other numbers are at least 1")

    def measure(folder: str) -> None:
        for part in options.only:
            PARTS[part](folder, options)

    return int(servers.run_in_folder("application-", HERE.parents[1] / "build", measure))


if __name__ == "__main__":
    sys.exit(main())
