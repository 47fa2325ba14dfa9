"""The package reads the same durations as the commands."""

import datetime
import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "python"))

from cairn._duration import seconds_of  # noqa: E402


class DurationTest(unittest.TestCase):
    def test_shared_examples(self) -> None:
        lines = (ROOT / "tests/common/durations.txt").read_text().splitlines()[1:]
        self.assertTrue(lines)
        for text, expected in (line.split("=") for line in lines):
            with self.subTest(text):
                if expected == "invalid":
                    self.assertRaisesRegex(ValueError, "invalid duration", seconds_of, text)
                else:
                    self.assertEqual(seconds_of(text), int(expected) / 1000)

    def test_numbers_and_timedeltas(self) -> None:
        self.assertEqual(seconds_of(1.5), 1.5)
        self.assertEqual(seconds_of(datetime.timedelta(hours=1)), 3600)


if __name__ == "__main__":
    unittest.main()
