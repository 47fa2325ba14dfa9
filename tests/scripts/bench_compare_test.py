#!/usr/bin/env python3
"""bench/compare merges saved figures into the right table. Nothing here starts a file system."""
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

COMPARE = pathlib.Path(__file__).resolve().parents[2] / "bench/compare"
PAGE = "before\n<!-- table begin -->\nstale\n<!-- table end -->\nafter\n"


class CompareTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.page = self.directory / "page.md"
        self.loads: list[str] = []

    def save(self, scale: float = 1, **figures: dict[str, list[float]]) -> None:
        path = self.directory / f"{len(self.loads)}.json"
        path.write_text(json.dumps({"scale": scale, "figures": figures}))
        self.loads.append(f"--load={path}")

    def report(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([sys.executable, COMPARE, "--rounds=0", *self.loads, *words],
                              capture_output=True, text=True, timeout=30, check=False)

    def assert_refused(self, cause: str, *words: str) -> None:
        result = self.report(*words)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(cause, result.stderr)
        self.assertNotIn("Traceback", result.stderr)

    def test_a_cell_is_the_median_of_all_files(self) -> None:
        self.save(cairn={"rename": [100, 9000]})
        self.save(cairn={"rename": [2000]})
        self.assertIn("| rename | op/s | 2,000 | - |", self.report().stdout)

    def test_a_ratio_above_one_is_better_for_rates_and_for_costs(self) -> None:
        self.save(cairn={"rename": [400], "untar": [2], "create_cpu": [400]},
                  fuse={"rename": [200], "untar": [4], "create_cpu": [100]})
        table = self.report().stdout
        self.assertIn("| rename | op/s | 400 | 200 | 2.00 |", table)
        self.assertIn("| untar 3,000 files | s | 2.00 | 4.00 | 2.00 |", table)
        self.assertIn("| 400 | 100 | 0.25 |", table)

    def test_the_table_names_the_scaled_number_of_files(self) -> None:
        self.save(scale=0.5, cairn={"untar": [2]})
        self.assertIn("untar 1,500 files", self.report().stdout)

    def test_saved_figures_give_the_same_table_again(self) -> None:
        self.save(scale=0.5, cairn={"untar": [2, 3]})
        table = self.report(f"--json={self.directory}/merged.json").stdout
        self.loads = [f"--load={self.directory}/merged.json"]
        self.assertIn("| 2.50 |", table)
        self.assertEqual(self.report().stdout, table)

    def test_writing_replaces_only_the_table(self) -> None:
        self.save(cairn={"rename": [1]})
        self.page.write_text(PAGE)
        for _ in range(2):
            table = self.report(f"--write={self.page}").stdout
            self.assertEqual(self.page.read_text(), PAGE.replace("stale", "\n" + table))

    def test_a_page_without_both_markers_is_left_alone(self) -> None:
        self.save(cairn={"rename": [1]})
        self.page.write_text("<!-- table begin -->\ntext\n")
        self.assert_refused("<!-- table end -->", f"--write={self.page}")
        self.assertEqual(self.page.read_text(), "<!-- table begin -->\ntext\n")

    def test_different_scales_do_not_mix(self) -> None:
        self.save(scale=1)
        self.save(scale=0.5)
        self.assert_refused("do not mix")

    def test_bad_arguments_are_named(self) -> None:
        self.page.write_text(PAGE)
        self.assert_refused("was not written by --json", f"--load={self.page}")
        self.assert_refused("'nfs'", "--targets=nfs")
        self.assert_refused("needs --before", "--targets=cairn-before")


if __name__ == "__main__":
    unittest.main()
