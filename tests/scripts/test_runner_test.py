"""scripts/test.sh on a small project that has a test of every label and compiles nothing."""

import json
import os
import pathlib
import select
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "scripts"

# Each test leaves its name in the file "ran", and then runs actions/NAME, if there is one. Each
# build runs actions/TARGET.
PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(small NONE)
enable_testing()
set(act ${CMAKE_SOURCE_DIR}/build/act)
foreach(target ci_tests unit_tests fuzzers simulator_tests nightly_tests programs
               cairn_proto_sources)
  add_custom_target(${target} COMMAND ${act} ${target})
endforeach()
add_custom_target(compile ALL COMMAND cp ${CMAKE_SOURCE_DIR}/program.cc program)
function(suite name label)
  add_test(NAME ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/build COMMAND sh -c
    "echo ${name} >>ran; echo 'FAIL the cause'; ./act ${name}" ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} SKIP_RETURN_CODE 77 TIMEOUT 60)
endfunction()
suite(plain unit)
suite(mounting unit_as_root)
suite(quick ci)
suite(fuzzer fuzz)
suite(seeds simulator)
suite(warnings warnings)
suite(more_warnings unit_warnings)
suite(long_one full ${CMAKE_BINARY_DIR}/program)
suite(long_two full)
suite(soak sanitized_cluster)
suite(night sanitized_cluster_nightly)
suite(slow_seeds sanitized_simulator)
suite(gcc gcc_warnings)
suite(measurement nightly)
"""
CI = ["fuzzer", "lint", "mounting", "plain", "quick", "seeds", "warnings", "warnings"]


class RunnerTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(SCRIPTS, self.root / "scripts")
        (self.root / "build/actions").mkdir(parents=True)
        (self.root / "program.cc").touch()
        (self.root / "CMakeLists.txt").write_text(PROJECT)
        names = ["release", "asan", "tsan", "debug"]
        (self.root / "CMakePresets.json").write_text(json.dumps({
            "version": 6,
            "configurePresets": [{"name": name, "generator": "Ninja", "binaryDir": f"build/{name}"}
                                 for name in names],
            "buildPresets": [{"name": name, "configurePreset": name} for name in names]}))
        self.write_script("scripts/install_packages.sh", 'echo "$*" >build/installed')
        self.write_script("scripts/lint.sh", "echo lint >>build/ran")
        self.write_script("build/act", 'cd "${0%/*}"; [ ! -e actions/$1 ] || . actions/$1')
        # On a busy machine, idle priority would starve this test.
        self.write_script("build/chrt", 'echo "$*" >>build/idle; shift 2; exec setsid -w "$@"')
        (self.root / "build/python3").symlink_to(sys.executable)
        # An ordinary user's run must not depend on the real sudo.
        self.write_script("build/sudo", 'echo "$*" >>build/sudone; exec "$@"')

    def write_script(self, path, text):
        (self.root / path).write_text(f"#!/bin/sh\n{text}\n")
        (self.root / path).chmod(0o755)

    def run_tests(self, *words, code=0):
        """Returns the sorted names of the suites that ran, and keeps the output in self.said."""
        ran = self.root / "build/ran"
        ran.write_text("")
        path = f"{self.root}/build:{os.environ['PATH']}"
        result = subprocess.run([self.root / "scripts/test.sh", *words], text=True, timeout=120,
                                capture_output=True, env={**os.environ, "PATH": path})
        self.said = result.stdout + result.stderr
        self.assertEqual(result.returncode, code, self.said)
        return sorted(ran.read_text().split())

    def set_outcome(self, name, code):
        self.write_script(f"build/actions/{name}", f"exit {code}")

    def test_the_ci_tier_runs_whole_every_time_and_times_each_phase(self):
        for _ in range(2):
            self.assertEqual(self.run_tests(), CI)
        self.assertTrue(self.said.endswith("\n8 passed, 0 failed\n"), self.said)
        for phase in ["install", "lint", "build: programs", "test: fuzzers", "all"]:
            self.assertRegex(self.said, rf"\n{phase}( +\d+:\d\d){{3}}\n")

    def test_the_unit_tier_installs_its_own_packages_and_runs_nothing_as_root(self):
        self.assertEqual(self.run_tests("--unit"), ["plain"])
        self.assertEqual((self.root / "build/installed").read_text(), "--unit\n")
        self.assertFalse((self.root / "build/sudone").exists())

    def test_a_failure_is_repeated_at_the_end_and_does_not_stop_the_others(self):
        self.set_outcome("quick", 1)
        self.assertEqual(self.run_tests(code=1), CI)
        self.assertIn("== failed: release/quick (Failed)\nFAIL the cause\n", self.said)
        self.assertIn("7 passed, 1 failed", self.said)

    def test_a_failed_lint_or_build_fails_the_run(self):
        self.write_script("scripts/lint.sh", "echo 'lint: flake8 found faults'; exit 1")
        self.run_tests("lint", code=1)
        self.assertIn("== failed: lint (Failed)\nlint: flake8 found faults", self.said)
        self.set_outcome("fuzzers", 1)
        for words, ran in [(["fuzzer"], []), (["quick", "fuzzer"], ["quick"])]:
            self.assertEqual(self.run_tests(*words, code=1), ran)
            self.assertIn("the build of build/asan failed", self.said)

    def test_each_tier_goes_on_where_the_last_run_stopped(self):
        self.assertEqual(self.run_tests("--full", "--minutes", "0"), CI)
        self.assertIn("3 of 11 suites have not passed", self.said)
        self.assertEqual(self.run_tests("--full", "long_two", "san/"), ["long_two", "soak"])
        self.assertEqual(self.run_tests("--full", "--status", code=1), [])
        self.assertTrue(self.said.endswith("sources\nrelease/long_one\n"), self.said)
        self.assertEqual(self.run_tests("--nightly"),
                         ["gcc", "long_one", "measurement", "more_warnings", "mounting", "night",
                          "night", "plain", "plain", "slow_seeds"])
        self.run_tests("--full", "--status")
        self.assertIn("all 11 suites have passed", self.said)

    def test_suites_run_beside_each_other_and_beside_later_builds(self):
        for first, second in [("long_one", "long_two"), ("quick", "fuzzers")]:
            os.mkfifo(self.root / "build" / first)
            self.write_script(f"build/actions/{first}", f"timeout 50 tee {first} </dev/null")
            self.write_script(f"build/actions/{second}", f"timeout 50 cat {first}")
        self.run_tests("--full", "long", "quick", "fuzzer")
        idle = (self.root / "build/idle").read_text()
        self.assertIn("fuzzers", idle)
        self.assertNotIn("ci_tests", idle)

    def test_a_signal_to_the_runner_ends_its_idle_jobs(self):
        self.write_script("build/chrt", 'shift 2; exec "$@"')
        os.mkfifo(self.root / "build/alive")
        alive = os.open(self.root / "build/alive", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, alive)
        self.write_script("scripts/lint.sh", "exec >build/alive; : >build/begun; exec sleep 100")
        os.mkfifo(self.root / "build/begun")
        self.write_script("build/actions/quick", "cat begun; kill $(cat runner)")
        self.write_script("scripts/install_packages.sh", "echo $PPID >build/runner")
        self.run_tests("lint", "quick", code=130)
        self.assertTrue(select.select([alive], [], [], 50)[0], "the pipe still has a writer")

    def test_a_suite_cannot_print_its_own_verdict(self):
        self.write_script("build/actions/quick", "echo '1/1 Test #3: quick ... Passed'; exit 1")
        self.run_tests("quick", code=1)

    def test_a_suite_that_failed_or_was_skipped_has_not_passed(self):
        self.run_tests("--full", "long")
        self.set_outcome("long_one", 1)
        self.set_outcome("long_two", 77)
        for words in [["--again"], []]:
            self.assertEqual(self.run_tests("--full", "long", *words, code=1),
                             ["long_one", "long_two"])
            self.assertIn("0 passed, 1 failed, 1 skipped", self.said)

    def test_an_edit_makes_only_the_suites_due_that_depend_on_it(self):
        self.run_tests("--full", "long")
        (self.root / "README.md").write_text("A corrected word.\n")
        self.run_tests("--full", "--status", code=1)
        self.assertNotIn("long_one", self.said)
        (self.root / "program.cc").write_text("int answer;\n")
        self.run_tests("--full", "--status", code=1)
        self.assertIn("long_one", self.said)
        self.assertEqual(self.run_tests("--full", "long"), ["long_one"])

    def test_a_pass_under_a_filter_or_across_an_edit_does_not_count(self):
        with mock.patch.dict(os.environ, GTEST_FILTER="One.Case"):
            self.assertEqual(self.run_tests("--full", "long_one"), ["long_one"])
        self.assertEqual(self.run_tests("--full", "long_one"), ["long_one"])
        self.write_script("scripts/lint.sh", "echo lint >>build/ran; touch edited.cc")
        for _ in range(2):
            self.assertEqual(self.run_tests("--full", "lint"), ["lint"])
            (self.root / "edited.cc").unlink()

    def test_a_name_that_matches_nothing_and_a_label_without_tests_are_errors(self):
        self.assertEqual(self.run_tests("long_one", code=1), [])
        self.assertIn("no suite of this tier has 'long_one' in its name", self.said)
        (self.root / "CMakeLists.txt").write_text(PROJECT.replace("suite(fuzzer fuzz)", ""))
        self.assertEqual(self.run_tests(code=1), [])
        self.assertIn("build/asan has no test with the label fuzz", self.said)

    def test_lint_finds_the_new_files_without_git(self):
        for name in ["old.cc", "new.cc", "build/generated.cc"]:
            (self.root / name).touch()
        (self.root / "scripts/older_files.txt").write_text("# Comment.\nold.cc\n")
        self.assertEqual(subprocess.check_output([self.root / "scripts/new_files.sh", "*.cc"]),
                         b"new.cc\nprogram.cc\n")


if __name__ == "__main__":
    unittest.main()
