#!/usr/bin/env python3
"""docs/operations/health.md explains exactly the health codes that the sources can report."""
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The header row of the table that `cairn health` prints.
COLUMN_TITLES = {"SEVERITY", "CODE", "SUBJECT", "WHAT"}


def codes_in_sources():
    """Every upper-case string literal of a source file that makes health items."""
    codes = set()
    for folder in ("chunkserver", "cli", "metaserver"):
        for path in (ROOT / folder).rglob("*.cc"):
            text = path.read_text(encoding="utf-8")
            if "HealthItem" in text:
                codes.update(re.findall(r'"([A-Z][A-Z_]{3,})"', text))
    return codes - COLUMN_TITLES


class HealthCodesTest(unittest.TestCase):
    def test_the_manual_has_one_row_with_advice_for_each_code(self):
        page = (ROOT / "docs/operations/health.md").read_text(encoding="utf-8")
        rows = re.findall(r"^\| ([A-Z_]+) \| [^|]+ \| [^|]+ \|$", page, re.MULTILINE)
        self.assertIn("UNDER_REPLICATED", rows)
        self.assertCountEqual(rows, codes_in_sources())


if __name__ == "__main__":
    unittest.main()
