#!/usr/bin/env python3
"""health/codes.toml is the only place that defines health codes."""
import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts"))
import make_health_codes  # noqa: E402

CODES = make_health_codes.load_codes()
NAMES = {code.name for code in CODES}
# These words only look like health codes. Events are stored, so their codes must never change.
OTHER_MEANINGS = {
    ("cli/repair/scrub_status.cc", "LOST"),  # the title of a column
    ("dashboard/src/api.ts", "FULL"),  # the state of a quota
    ("dashboard/src/pages/room.ts", "FULL"),  # the same
    ("metaserver/reports/fsck/chunk_check.cc", "LOST"),  # a finding of fsck
    ("metaserver/reports/health/timeline.cc", "SERVER_SLOW"),  # an event
    ("metaserver/machine/cluster/join_server.cc", "DISK_DAMAGED"),  # an event
    ("metaserver/machine/cluster/note_fault.cc", "META_OUTDATED"),  # an event
    ("metaserver/leader/sessions/loss_reports.h", "WRITES_LOST"),  # an event
}


def sources():
    for folder in ("chunkserver", "cli", "client", "dashboard/src", "health", "metaserver"):
        for path in (ROOT / folder).rglob("*"):
            if path.suffix in (".cc", ".h", ".ts"):
                yield str(path.relative_to(ROOT)), path.read_text(encoding="utf-8")


class HealthCodesTest(unittest.TestCase):
    def test_what_is_made_from_the_table_is_current(self):
        stale = [name for name, contents in make_health_codes.make_files().items()
                 if (ROOT / name).read_text(encoding="utf-8") != contents]
        self.assertEqual(stale, [], "run scripts/make_health_codes.py")

    def test_no_source_spells_out_a_code(self):
        found = {(name, word) for name, text in sources()
                 for word in re.findall(r"""["']([A-Z_]+)["']""", text) if word in NAMES}
        self.assertEqual(found, OTHER_MEANINGS)

    def test_every_code_is_reported_somewhere(self):
        used = {word for _, text in sources() for word in re.findall(r"HealthCode::k(\w+)", text)}
        self.assertEqual([code.name for code in CODES if code.camel_name not in used], [])

    def test_the_playbooks_wait_for_codes_that_exist(self):
        text = (ROOT / "ansible/roles/common/vars/main.yml").read_text(encoding="utf-8")
        lists = " ".join(re.findall(r"^cairn_\w+_codes:(.*)", text, re.MULTILINE))
        self.assertIn("LAST_COPY", lists)
        self.assertEqual(set(re.findall(r"[A-Z][A-Z_]+", lists)) - NAMES, set())


if __name__ == "__main__":
    unittest.main()
