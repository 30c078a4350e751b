"""Finds the tests that `./run test PATTERN` means, and what they need. It runs in the top folder.

choose.py BUILD PATTERN...    prints lines "KIND VALUE", which tests/loop/test.sh reads
"""

import re
import subprocess
import sys
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

# With more files than this, their batches compile sooner than the files alone.
ALONE_MAX = 6
SLOW_PROGRAMS = ("gateway_points_tests",)
HELPER_PROGRAMS = {"dunlin": ["dunlin"], "demo": ["demo", "lobby"], "note": ["note"], "chat": ["chat"]}


@dataclass(frozen=True)
class Test:
    kind: str  # batched or program (GoogleTest), command, or python
    name: str
    file: str = ""
    targets: tuple = ()
    is_slow: bool = False

    @property
    def title(self):
        return f"{self.file}::{self.name}" if self.file else self.name

    def matches(self, regex):
        is_gtest = self.kind in ("batched", "program")
        return regex.search(self.title) or (is_gtest and regex.search(f"{self.targets[0]}/{self.name}"))


def read(file):
    return Path(file).read_text(encoding="utf-8")


def all_tests(build):
    for kind, name, *rest in map(str.split, read(Path(build, "tests.txt")).splitlines()):
        if kind == "command":
            files, targets = [word for word in rest if "/" in word], [word for word in rest[1:] if "/" not in word]
            yield Test(kind, name, " ".join(files), tuple(targets), rest[0] not in ("quick", "extended"))
            continue
        for file in rest:
            for suite, case in re.findall(r"^ *(?:TYPED_)?TEST(?:_[FP])?\(\s*(\w+),\s*(\w+)\)", read(file), re.MULTILINE):
                yield Test(kind, f"{suite}.{case}", file, (name,), suite.startswith("heavy_") or name in SLOW_PROGRAMS)
    for file in sorted(Path("tests/python").rglob("test_*.py")):
        for name in re.findall(r"^(?:(?:async )?def (?=test)|(?:class )?(?=Test))(\w+)", read(file), re.MULTILINE):
            yield Test("python", name, str(file), is_slow="hosts" in file.parts or file.name == "test_upgrades.py")


def without_parameters(pattern):
    """A failure is reported as `test_x[2]` or `program/all/suite.name/2`, but the source has only the plain name."""
    gtest = re.match(r"(?:\w+/)*?([a-z]\w*)(?:/\d+)?\.(?!cpp$|py$)(\w+)(?:[/<]|$)", pattern)
    return f"{gtest[1]}.{gtest[2]}" if gtest else re.sub(r"(test\w*[^\W_])\[.*\]$", r"\1", pattern)


def without_remarks(pattern):
    """A pasted failure may have a whole path, a line number, or its cause."""
    return re.sub(r"( \([\w ]+\)| - .*|:\d+:?)$", "", pattern).removeprefix(f"{Path.cwd()}/").removeprefix("./")


def matching(tests, pattern):
    plain = without_remarks(pattern)
    for text in filter(None, (plain, without_parameters(plain))):
        regex = re.compile(".*".join(map(re.escape, text.split("*"))))
        found = [test for test in tests if test.name == text] or [test for test in tests if test.matches(regex)]
        if found:
            return found
    sys.exit(f"No test matches {pattern!r}. Give a part of its name or of its path; * stands for any text.")


def with_own_headers(file):
    """The file, and all that it includes with quotes."""
    found = [Path(file).resolve()]
    for one in found:
        for name in re.findall(r'^#include "(.+)"', read(one), re.MULTILINE):
            header = (one.parent / name).resolve()
            if header.exists() and header not in found:
                found.append(header)
    return found


def started_programs(file):
    """Some tests start a program that lies beside their own."""
    text = "".join(map(read, with_own_headers(file)))
    if "/proc/self/exe" not in text:
        return []
    return [target for name, targets in HELPER_PROGRAMS.items() if f'"{name}"' in text for target in targets]


def gtest_needs(program, tests):
    files = sorted({test.file for test in tests})
    if tests[0].kind == "batched" and len(files) <= ALONE_MAX:
        program = f"chosen_{program}"
        yield from (("source", file) for file in files)
        if any(Path("tests/sim/history.hpp").resolve() in with_own_headers(file) for file in files):
            yield "source", "sim_parts"
    yield "target", program
    yield from (("target", target) for file in files for target in started_programs(file))
    yield from (("gtest", f"{program} {test.name}") for test in tests)


def needs(tests):
    programs = defaultdict(list)
    for test in tests:
        if test.kind == "command":
            yield "command", test.name
            yield from (("target", target) for target in test.targets)
        elif test.kind == "python":
            yield "python", test.title
            yield "target", "dunlin"
            if "python_peer" in read(test.file):
                yield "target", "python_peer"
        else:
            programs[test.targets[0]].append(test)
    for program, of_program in programs.items():
        yield from gtest_needs(program, of_program)


def edited_sources():
    """The sources that differ from the last commit; of many, those that were edited last. Without git, none."""
    command = "git diff --name-only --relative HEAD && git ls-files --others --exclude-standard"
    names = subprocess.run(command, shell=True, capture_output=True, text=True, check=False).stdout.splitlines()
    files = [Path(name) for name in names if name.endswith(".cpp") and not name.endswith("_test.cpp")]
    return sorted(sorted(filter(Path.exists, files), key=lambda file: file.stat().st_mtime)[-ALONE_MAX:])


def main(build, *patterns):
    tests = list(all_tests(build))
    found, chosen = set(), set()
    for pattern in patterns:
        matches = matching(tests, pattern)
        found.update(matches)
        chosen.update([test for test in matches if not test.is_slow] or matches)
    if slow := sorted(test.name for test in found - chosen):
        print(f"Long tests and upgrades run only if no other matches. Left out: {len(slow)}, such as {slow[0]}", file=sys.stderr)
    lines = [*needs([test for test in tests if test in chosen]), *(("edited", file) for file in edited_sources())]
    for kind, value in dict.fromkeys(lines):
        print(kind, value)


if __name__ == "__main__":
    main(*sys.argv[1:])
