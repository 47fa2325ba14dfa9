"""scripts/test.sh on a small project that has a test of every label and compiles nothing."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "scripts"

# Each test leaves its name in the file "ran", and exits with the code in outcomes/NAME, if any.
PROJECT = """
cmake_minimum_required(VERSION 3.25)
project(small NONE)
enable_testing()
foreach(target ci_tests unit_tests fuzzers simulator_tests full_tests cairn_proto_sources)
  add_custom_target(${target} COMMAND test ! -e ${CMAKE_SOURCE_DIR}/build/broken_${target})
endforeach()
function(suite name label)
  add_test(NAME ${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/build COMMAND sh -c
    "echo ${name} >>ran; echo 'FAIL the cause'; exit $(cat outcomes/${name} || echo 0)")
  set_tests_properties(${name} PROPERTIES LABELS ${label} SKIP_RETURN_CODE 77)
endfunction()
suite(plain unit)
suite(mounting unit_as_root)
suite(quick ci)
suite(fuzzer fuzz)
suite(seeds simulator)
suite(warnings warnings)
suite(long_one full)
suite(long_two full)
"""
CI = ["fuzzer", "lint", "mounting", "plain", "quick", "warnings", "warnings"]


class RunnerTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(SCRIPTS, self.root / "scripts")
        (self.root / "build/outcomes").mkdir(parents=True)
        (self.root / "CMakeLists.txt").write_text(PROJECT)
        names = ["release", "asan"]
        (self.root / "CMakePresets.json").write_text(json.dumps({
            "version": 6,
            "configurePresets": [{"name": name, "generator": "Ninja", "binaryDir": f"build/{name}"}
                                 for name in names],
            "buildPresets": [{"name": name, "configurePreset": name} for name in names]}))
        self.write_script("scripts/install_packages.sh", 'echo "$*" >build/installed')
        self.write_script("scripts/lint.sh", "echo lint >>build/ran")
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
        (self.root / "build/outcomes" / name).write_text(str(code))

    def test_the_ci_tier_runs_whole_every_time_and_times_each_phase(self):
        for _ in range(2):
            self.assertEqual(self.run_tests(), CI)
        self.assertTrue(self.said.endswith("\n7 passed, 0 failed\n"), self.said)
        for phase in ["install", "lint", "build: clusters and simulators", "all"]:
            self.assertRegex(self.said, rf"\n{phase} +\d+:\d\d +\d+:\d\d\n")

    def test_the_unit_tier_installs_its_own_packages_and_runs_nothing_as_root(self):
        self.assertEqual(self.run_tests("--unit"), ["plain"])
        self.assertEqual((self.root / "build/installed").read_text(), "--unit\n")
        self.assertFalse((self.root / "build/sudone").exists())

    def test_a_failure_is_repeated_at_the_end_and_does_not_stop_the_others(self):
        self.set_outcome("quick", 1)
        self.assertEqual(self.run_tests(code=1), CI)
        self.assertIn("== failed: release/quick (Failed)\nFAIL the cause\n", self.said)
        self.assertIn("6 passed, 1 failed", self.said)

    def test_a_failed_lint_or_build_fails_the_run(self):
        self.write_script("scripts/lint.sh", "echo 'lint: flake8 found faults'; exit 1")
        self.run_tests("lint", code=1)
        self.assertIn("== failed: lint (Failed)\nlint: flake8 found faults", self.said)
        (self.root / "build/broken_fuzzers").touch()
        for words, ran in [(["fuzzer"], []), (["quick", "fuzzer"], ["quick"])]:
            self.assertEqual(self.run_tests(*words, code=1), ran)
            self.assertIn("the build of build/asan failed", self.said)

    def test_the_full_tier_goes_on_where_it_stopped(self):
        self.assertEqual(self.run_tests("--full", "--minutes", "0"),
                         sorted(CI + ["mounting", "plain", "seeds"]))
        self.assertIn("2 of 12 suites have not passed", self.said)
        self.assertEqual(self.run_tests("--full", "long_two"), ["long_two"])
        self.assertEqual(self.run_tests("--full", "--status", code=1), [])
        self.assertTrue(self.said.endswith("sources\nrelease/long_one\n"), self.said)
        self.assertEqual(self.run_tests("--full"), ["long_one"])
        self.run_tests("--full", "--status")
        self.assertIn("all 12 suites have passed", self.said)

    def test_a_suite_that_failed_or_was_skipped_has_not_passed(self):
        self.run_tests("--full", "long")
        self.set_outcome("long_one", 1)
        self.set_outcome("long_two", 77)
        for words in [["--again"], []]:
            self.assertEqual(self.run_tests("--full", "long", *words, code=1),
                             ["long_one", "long_two"])
            self.assertIn("0 passed, 1 failed, 1 skipped", self.said)

    def test_a_changed_source_makes_every_suite_due_again(self):
        self.assertEqual(self.run_tests("--full", "long_one"), ["long_one"])
        self.assertEqual(self.run_tests("--full", "long_one"), [])
        (self.root / "new.cc").write_text("int answer;\n")
        self.assertEqual(self.run_tests("--full", "long_one"), ["long_one"])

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
                         b"new.cc\n")


if __name__ == "__main__":
    unittest.main()
