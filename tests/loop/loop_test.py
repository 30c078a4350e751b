"""Tests the scripts of the working loop in small trees: nothing is done twice, and no old result is used."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
SCRIPTS = ["tests/count.sh", "tests/clang_tidy.sh", "tests/one_unit.sh", "cmake/batches.cmake", ".clang-tidy", ".gitignore"]


class InTree(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.enter("first")

    def enter(self, name):
        self.tree = self.folder / name
        shutil.copytree(TOP / "tests/loop", self.tree / "tests/loop")
        self.write({script: (TOP / script).read_text() for script in SCRIPTS} | self.files())
        self.shell("git init -q")

    def files(self):
        return {}

    def write(self, files):
        for name, text in files.items():
            (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
            (self.tree / name).write_text(text)

    def shell(self, script, fails=False, **settings):
        settings = os.environ | {"DUNLIN_CACHE": str(self.folder / "cache"), "CI": "false"} | settings
        command = ["bash", "-euo", "pipefail", "-c", f"exec 2>&1; {script}"]
        done = subprocess.run(command, cwd=self.tree, env=settings, stdout=subprocess.PIPE, text=True, check=False)
        self.assertEqual(done.returncode != 0, fails, done.stdout)
        return done.stdout


class CompilerCache(InTree):
    def files(self):
        return {
            "CMakeLists.txt": """
                cmake_minimum_required(VERSION 3.25)
                project(small CXX)
                set(DUNLIN_UNITY ON)
                include(cmake/batches.cmake)
                file(GLOB sources CONFIGURE_DEPENDS a/*.cpp b/*.cpp)
                add_executable(small ${sources})
                target_include_directories(small PRIVATE a)
                target_precompile_headers(small PRIVATE <ahead.hpp>)
                dunlin_batches(small a=^a/)""",
            "a/ahead.hpp": "#pragma once\n#define AHEAD 1\n",
            "a/main.cpp": 'int other();\nint main() { __builtin_printf("%d %d", AHEAD, other()); }\n',
            "b/other.hpp": "#define OTHER 1\n",
            "b/other.cpp": '#include "other.hpp"\nint other() { return OTHER; }\n',
        }

    def build(self, **settings):
        """Returns what the program prints, and how many files were really compiled."""
        self.shell("cmake -G Ninja -B build -DCMAKE_CXX_COMPILER=g++ -DCMAKE_CXX_COMPILER_LAUNCHER=$PWD/tests/loop/cached.sh")
        log = self.folder / "log"
        log.write_text("")
        self.shell("cmake --build build -j 1", CCACHE_STATSLOG=str(log), **settings)
        return self.shell("build/small"), log.read_text().split().count("cache_miss")

    def test_another_clone_compiles_only_what_differs(self):
        self.assertEqual(self.build(), ("1 1", 3))
        self.enter("second")
        self.assertEqual(self.build(), ("1 1", 0))
        self.write({"b/other.hpp": "#define OTHER 2\n"})
        self.assertEqual(self.build(), ("1 2", 1))
        self.write({"a/ahead.hpp": "#pragma once\n#define AHEAD 2\n"})
        self.assertEqual(self.build(), ("2 2", 3))
        self.write({"a/added.cpp": ""})
        self.assertEqual(self.build(), ("2 2", 1))

    def test_it_builds_without_the_cache(self):
        for cache in ("off", "/dev/null/cache"):
            self.assertEqual(self.build(DUNLIN_CACHE=cache), ("1 1", 0))
            shutil.rmtree(self.tree / "build")


class RememberedChecks(InTree):
    def files(self):
        return {"input": "good", "a/a.hpp": "inline void f() { int unused; } // NOLINT\n", "a/a.cpp": '#include "a.hpp"\n'}

    def check(self, meanwhile="true", fails=False):
        functions = f"inputs() {{ cat input; }}; check() {{ {meanwhile}; grep -c good input; }}"
        return self.shell(f". tests/loop/cache.sh; {functions}; unless_passed inputs check", fails)

    def test_only_a_pass_with_unchanged_inputs_is_remembered(self):
        self.assertEqual([self.check(), self.check()], ["1\n", ""])
        self.write({"input": "bad"})
        self.check(fails=True)
        self.assertEqual(self.check(meanwhile="echo good >input"), "1\n")
        self.write({"input": "bad"})
        self.check(fails=True)

    def test_clang_tidy_sees_an_edited_comment_of_a_header(self):
        self.shell("bash tests/clang_tidy.sh . a/a.cpp")
        self.enter("second")
        self.shell("bash tests/clang_tidy.sh . a/a.cpp")
        self.assertEqual(len(list(self.folder.glob("cache/passed/*"))), 1)
        self.write({"a/a.hpp": "inline void f() { int unused; }\n"})
        self.assertIn("unused variable", self.shell("bash tests/clang_tidy.sh . a/a.cpp", fails=True))

    def test_only_the_oldest_entries_are_deleted(self):
        names = ["notes", "c" * 32, "a" * 32, "b" * 32]
        for time, name in enumerate(names):
            self.write({f"kept/{name}": ""})
            os.utime(self.tree / "kept" / name, (time, time))
        self.shell(". tests/loop/cache.sh; keep_newest kept 2")
        self.assertEqual(set(os.listdir(self.tree / "kept")), set(names) - {"c" * 32})


class LongTests(InTree):
    def series(self, second, fails=False, **settings):
        script = f""". tests/count.sh; . tests/loop/resume.sh
            one() {{ echo '2 passed, 0 failed, 1 skipped'; }}; two() {{ {second}; }}
            remembered_part one one; remembered_part two two; result"""
        lines = self.shell(script, fails, **settings).splitlines()
        return [line[3:] for line in lines if line.startswith("== ")], lines[-1]

    def test_they_go_on_until_a_file_changes(self):
        all_passed = "3 passed, 0 failed, 1 skipped"
        self.assertEqual(self.series("kill $$", fails=True)[0], ["one", "two"])
        self.assertEqual(self.series("false", fails=True), (["two"], "2 passed, 1 failed, 1 skipped"))
        self.assertEqual(self.series("true"), (["two"], all_passed))
        self.assertEqual(self.series("true"), ([], all_passed))
        self.write({"new.cpp": "1"})
        self.assertEqual(self.series("echo 2 >new.cpp"), (["one", "two"], all_passed))
        self.write({"new.cpp": "1"})
        self.assertEqual(self.series("true"), (["two"], all_passed))

    def test_a_run_that_tested_less_does_not_count(self):
        self.series("true", DUNLIN_HISTORIES="1")
        self.assertEqual(self.series("echo Skipped: install chromium")[0], ["one", "two"])
        self.assertEqual(self.series("true")[0], ["two"])

    def test_a_missing_tool_fails_only_in_ci(self):
        script = '. tests/count.sh; name_skips <<<"$REASON"; result'
        self.assertIn("Skipped: install nginx", self.shell(script, REASON="skipped install nginx"))
        self.assertIn("1 failed", self.shell(script, fails=True, REASON="skipped install nginx", CI="true"))
        self.assertIn("Skipped: only root", self.shell(script, REASON="only root can do this", CI="true"))


class Choice(InTree):
    def files(self):
        return {
            "build/tests.txt": "batched sim_tests a_test.cpp b_test.cpp\ncommand tutorial quick service dunlin tests/t.sh\n",
            "a_test.cpp": "TEST(sets, merge) {}\nTEST_P(sets, merge_twice) {}\nTEST(heavy_sets, merge_all) {}\n",
            "b_test.cpp": '#include "tests/sim/history.hpp"\nTEST_F(maps,\n       nest) {}\n',
            "tests/sim/history.hpp": 'auto tool = beside("/proc/self/exe") / "dunlin";\n',
            "tests/python/test_c.py": "def test_lists(): pass\n",
        }

    def choose(self, pattern, kind):
        lines = self.shell(f"python3 -B tests/loop/choose.py build '{pattern}'").splitlines()
        return [line.split()[-1] for line in lines if line.startswith(kind)]

    def test_names_paths_and_reported_failures_select_tests(self):
        self.assertEqual(self.choose("sets.merge", "gtest"), ["sets.merge"])
        self.assertEqual(self.choose("./a_test.cpp", "gtest"), ["sets.merge", "sets.merge_twice"])
        self.assertEqual(self.choose("heavy_*all", "gtest"), ["heavy_sets.merge_all"])
        self.assertEqual(self.choose("sim_tests/all/sets.merge_twice/0", "gtest"), ["sets.merge_twice"])
        self.assertEqual(self.choose("test_c.py::test_lists[1]", "python"), ["tests/python/test_c.py::test_lists"])
        self.assertEqual(self.choose("tests/t.sh", "command"), ["tutorial"])
        self.shell("python3 -B tests/loop/choose.py build elsewhere/a_test.cpp", fails=True)
        self.assertIn("'nothing('", self.shell("python3 -B tests/loop/choose.py build sets 'nothing('", fails=True))

    def test_a_pasted_remark_is_ignored_but_no_other_part_of_a_pattern(self):
        self.assertEqual(self.choose("sim_tests/sets.merge (Failed)", "gtest")[0], "sets.merge")
        self.assertEqual(self.choose("a_test.cpp:5", "gtest"), ["sets.merge", "sets.merge_twice"])
        self.assertEqual(self.choose("test_c.py::test_lists[1] - assert 0", "python"), ["tests/python/test_c.py::test_lists"])
        for pattern in "", "s[ae]ts":
            self.shell(f"python3 -B tests/loop/choose.py build '{pattern}'", fails=True)

    def test_only_what_they_need_is_built(self):
        self.assertEqual(self.choose("sets", ("source", "target")), ["a_test.cpp", "chosen_sim_tests"])
        self.assertEqual(self.choose("nest", ("source", "target")), ["b_test.cpp", "sim_parts", "chosen_sim_tests", "dunlin"])
        self.assertEqual(self.choose("tutorial", ("source", "target")), ["service", "dunlin"])


if __name__ == "__main__":
    if missing := [tool for tool in ("ccache", "clang-tidy-19", "git") if not shutil.which(tool)]:
        print("skipped the working loop: install", *missing)
        sys.exit(77)
    unittest.main()
