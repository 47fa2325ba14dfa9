#!/usr/bin/env python3
"""No message, manual page or playbook advises destroying a disk's contents without saying what
would be lost, or naming the command that knows."""
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ["chunkserver", "cli", "client", "common", "fuse_client", "health", "metaserver",
            "monitoring", "raft", "rpc"]

PLACE = r"(?:\w+ ){0,2}?(?:disks?|director(?:y|ies)|ones?|metaservers?|servers?)\b"
ADVICE = re.compile(
    rf"(?<!not )(?<!never )(?<!an )\b(?:empty|wipe|erase|discard|reformat|replace) "
    rf"(?:it\b|them\b|(?:the|this|that|its|their|these) {PLACE})"
    rf"|\bgive (?:it|them|the {PLACE}) up\b|\bgive up what\b|(?<!not use `)(?<!without `)--give-up "
    r"|\brun wipe\.yml|--wipe' removes|lost disks with --without"
    r"|accept the loss for each disk", re.IGNORECASE)
STORAGE = re.compile(r"disk|director|server|wipe", re.IGNORECASE)
CERTIFICATES = re.compile(r"certificate|cairn tls|--ca-dir")
# The first is for a chunkserver's disk, the second for a metaserver's, the third for a restore.
COMMANDS = re.compile(r"--dry-run|cairn meta ls|cairn meta backup check")
TOTAL_LOSS = re.compile(r"deletes every file")
# A link to one of these is as good as its command.
PROCEDURES = {"replace-a-disk": "chunkservers.md", "give-up-the-last-copies": "chunkservers.md",
              "replace-a-metaserver": "metaservers.md"}


def is_reckless(text):
    text = " ".join(text.split())
    if not ADVICE.search(text) or not STORAGE.search(text) or CERTIFICATES.search(text):
        return False
    is_linked = any(f"#{anchor}" in text for anchor in PROCEDURES)
    return not (COMMANDS.search(text) or TOTAL_LOSS.search(text) or is_linked)


def messages_of(source):
    """String literals, with those joined that follow each other."""
    literal = r'"(?:[^"\\\n]|\\.)*"'
    for found in re.finditer(rf"//[^\n]*|'(?:[^'\\]|\\.)'|((?:{literal}\s*)+)", source):
        if found[1]:
            yield "".join(part[1:-1] for part in re.findall(literal, found[1]))


def sections_of(page):
    return re.split(r"^(?=##+ )", page, flags=re.MULTILINE)


def passages_of(page):
    """Each row of a table, which is read alone, and the rest of each section."""
    for section in sections_of(page):
        lines = section.splitlines()
        yield from (line for line in lines if line.startswith("|"))
        yield "\n".join(line for line in lines if not line.startswith("|"))


def tasks_of(playbook):
    """A task's name tells what it does, and is no advice."""
    return re.split(r"^\s*- name:.*", playbook, flags=re.MULTILINE)


def reckless_texts(patterns, split):
    paths = [path for pattern in patterns for path in sorted(ROOT.glob(pattern))]
    assert paths, patterns
    return [f"{path.relative_to(ROOT)}: {text}" for path in paths
            for text in split(path.read_text(encoding="utf-8")) if is_reckless(text)]


class AdviceTest(unittest.TestCase):
    maxDiff = None

    def test_reckless_advice_is_recognised(self):
        source = '''// It is "not this".
                    Fail("server {} was removed; empty "
                         "the directory");'''
        self.assertEqual(list(messages_of(source)), ["server {} was removed; empty the directory"])
        for text in (*messages_of('F("it has failed: empty " "its directory");'),
                     "the disk has failed; replace it", "Then give the disk up.",
                     "if the server is gone, --give-up 3 accepts that", "Just run wipe.yml."):
            self.assertTrue(is_reckless(text), text)
        for text in ("Do not empty the directory.", "it is not an empty directory",
                     "wipe the disk if 'cairn disk remove 4 --dry-run' lists no file"):
            self.assertFalse(is_reckless(text), text)

    def test_no_program_gives_it(self):
        patterns = [f"{folder}/**/*.{kind}" for folder in PROGRAMS for kind in ("cc", "h", "inc")]
        self.assertEqual(reckless_texts([*patterns, "dashboard/src/**/*.ts"], messages_of), [])

    def test_the_manual_does_not_give_it(self):
        patterns = ["README.md", "ansible/README.md", "docs/limits.md", "docs/consistency.md",
                    "docs/operations/*.md", "packaging/man/*"]
        self.assertEqual(reckless_texts(patterns, passages_of), [])

    def test_no_playbook_gives_it(self):
        self.assertEqual(reckless_texts(["ansible/**/*.yml"], tasks_of), [])

    def test_each_procedure_names_the_command_that_knows(self):
        for anchor, page in PROCEDURES.items():
            title = anchor.replace("-", " ")
            text = (ROOT / "docs/operations" / page).read_text(encoding="utf-8")
            found = [part for part in sections_of(text)
                     if part.splitlines()[0].lstrip("# ").lower() == title]
            self.assertRegex("".join(found), COMMANDS, anchor)


if __name__ == "__main__":
    unittest.main()
