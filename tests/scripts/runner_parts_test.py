"""How scripts/test.sh schedules suites, and what it takes for their inputs."""

import dataclasses
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))

from test_runner.inputs import Inputs  # noqa: E402
from test_runner.schedule import in_starting_order, next_suite  # noqa: E402
from test_runner.suite import Suite  # noqa: E402


def suite(**properties):
    return Suite("release/any", [], properties)


class ScheduleTest(unittest.TestCase):
    def test_the_weights_add_up_to_four_for_each_core(self):
        heavy, light = suite(PROCESSORS=4), suite()
        self.assertIs(next_suite([heavy, light], [heavy], cores=2), heavy)
        self.assertIs(next_suite([heavy, light], [heavy, light], cores=2), light)
        self.assertIsNone(next_suite([light], [heavy, heavy], cores=2))

    def test_a_serial_or_oversized_suite_runs_alone(self):
        for alone in [suite(RUN_SERIAL=True), suite(PROCESSORS=9)]:
            self.assertIs(next_suite([alone], [], cores=2), alone)
            self.assertIsNone(next_suite([alone], [suite()], cores=2))
            self.assertIsNone(next_suite([suite()], [alone], cores=2))

    def test_no_suite_overtakes_a_serial_one(self):
        self.assertIsNone(next_suite([suite(RUN_SERIAL=True), suite()], [suite()], cores=2))

    def test_a_resource_has_one_user(self):
        npm, other = suite(RESOURCE_LOCK=["npm"]), suite(RESOURCE_LOCK=["other"])
        self.assertIs(next_suite([npm, other], [npm], cores=2), other)

    def test_serial_suites_start_first_and_then_the_longest(self):
        order = [suite(RUN_SERIAL=True), suite(COST=9), suite(COST=1), suite(TIMEOUT=60), suite()]
        self.assertEqual(in_starting_order(order[::-1]), order)


FILES = {
    "README.md": "",
    "docs/a.md": "",
    "docs/b.md": "",
    "tool.sh": 'cd "$(dirname "$0")"',
    "tests/harness.py": "SOURCE = pathlib.Path(__file__).resolve().parents[1]",
    "tests/loads/git.py": "import harness; (harness.SOURCE / 'docs/b.md').read_text()",
    "tests/one/golden.txt": "",
    "tests/one/one_test.py": "",
    "build/bin/cairn-fuse": "",
    "build/bin/bench": "",
}
ALWAYS = {"tests/one/one_test.py", "tests/harness.py", "build/bin/cairn-fuse"}
EVERYTHING = set(FILES) - {"build/bin/bench"}


class InputsTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in FILES.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
        self.script = self.root / "tests/one/one_test.py"
        self.suite = Suite("release/one", ["python3", str(self.script)], {
            "ENVIRONMENT": [f"CAIRN_BIN={self.root}/build/bin", f"PYTHONPATH={self.root}/tests"]})

    def expect_inputs(self, code, names):
        """Edits each file in turn, and compares those that matter."""
        self.script.write_text(f"from harness import SOURCE\n{code}")
        inputs, found = Inputs(self.root), set()
        for name in FILES:
            before = inputs.fingerprint(self.suite)
            with open(self.root / name, "a") as file:
                file.write("\n")
            if inputs.fingerprint(self.suite) != before:
                found.add(name)
        self.assertEqual(found, ALWAYS | names, code)

    def test_a_suite_depends_on_its_programs_and_imports(self):
        self.expect_inputs("sys.path.insert(0, str(SOURCE / 'tests'))", set())
        self.expect_inputs("run(binaries() / 'bench')", {"build/bin/bench"})
        for code in ["def f(): import loads.git", "from loads import git",
                     "run(python, SOURCE / 'tests/loads/git.py')"]:
            self.expect_inputs(code, {"tests/loads/git.py", "docs/b.md"})

    def test_a_path_counts_as_far_as_it_is_constant(self):
        for code in ["PAGE = SOURCE / 'docs' / 'a.md'",
                     "from harness import SOURCE as TOP; open(TOP / 'docs/a.md')",
                     "def f(): open(UP / '../docs/a.md')\nUP = Path(__file__).parent.parent"]:
            self.expect_inputs(code, {"docs/a.md"})
        for code in ["open(SOURCE / 'docs' / name)", "SOURCE.glob('docs/*.md')"]:
            self.expect_inputs(code, {"docs/a.md", "docs/b.md"})
        for code in ["Path(__file__).with_name('golden.txt')", "Path(__file__).with_name(name)",
                     "import importlib"]:
            self.expect_inputs(code, {"tests/one/golden.txt"})

    def test_in_doubt_the_whole_checkout_counts(self):
        for code in ["run('git', '-C', SOURCE)", "open(f'{SOURCE}/{name}')", "not python at all",
                     "run(SOURCE / 'tool.sh')", "run('cmake', '--install', build)",
                     "Path(__file__).parents[level]", "me = Path(__file__); me.parents[2]",
                     "os.path.join(os.path.dirname(__file__), '../../docs')"]:
            self.expect_inputs(code, EVERYTHING)

    def test_a_suite_can_declare_further_inputs(self):
        self.suite.properties["REQUIRED_FILES"] = [f"{self.root}/docs"]
        self.expect_inputs("", {"docs/a.md", "docs/b.md"})

    def test_the_command_and_the_environment_count_but_not_the_weight(self):
        def fingerprint(**changes):
            return Inputs(self.root).fingerprint(dataclasses.replace(self.suite, **changes))

        properties = self.suite.properties
        seeded = {"ENVIRONMENT": [*properties["ENVIRONMENT"], "SEED=1"]}
        self.assertNotEqual(fingerprint(command=[*self.suite.command, "case"]), fingerprint())
        self.assertNotEqual(fingerprint(properties=seeded), fingerprint())
        self.assertEqual(fingerprint(properties={**properties, "PROCESSORS": 3}), fingerprint())


if __name__ == "__main__":
    unittest.main()
