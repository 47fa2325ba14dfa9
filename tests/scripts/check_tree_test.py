#!/usr/bin/env python3
"""Breaks each rule of scripts/check_tree.py in a small tree, and expects it to be reported."""
import os
import pathlib
import re
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))

from check_tree import OLDER_FILES, SAFETY_RULES, check  # noqa: E402
from dependency_rules import MAY_INCLUDE, REPLICATION  # noqa: E402


def architecture() -> str:
    rows = []
    for folder, allowed in MAY_INCLUDE.items():
        names = {re.sub(r"/[^/]+\.h$", "", a) for a in allowed}
        rows.append(f"| `{folder}` | " + ", ".join(f"`{n}`" for n in sorted(names)) + " |")
    return "## Include rules\n| folder | may include |\n|---|---|\n" + "\n".join(rows) + "\n"


GOOD = {"ARCHITECTURE.md": architecture(),
        "common/a.cc": '#include "common/a.h"\n', "tests/common/a_test.cc": "\n",
        "rpc/b.h": '#include "common/a.h"\n#include "cairn/v1/c.pb.h"\n',
        "rpc/one.h": "inline constexpr int kOne = 1;\n",
        SAFETY_RULES: "### M1 A rule\n`tests/common/a_test.cc`\n",
        "common/class.h": "// Rule M1.\nclass A {\n" + "  void F() {\n  }\n" * 300 + "};\n",
        "metaserver/server.h": '#include "metaserver/api/a.h"\n',
        "metaserver/api/a.h": '#include "metaserver/machine/x/a.h"\n',
        "metaserver/leader/a.h": "absl::Mutex mu_;\n",
        "metaserver/machine/x/a.h": 'WallTime F(c.time(), "atomic");  // No Clock.\n',
        "client/a.h": '#include "client/read/file_reader.h"\n',
        "client/read/file_reader.h": '#include "client/window.h"\n',
        REPLICATION + "read/a.h": f'#include "{REPLICATION}parts.h"\n',
        "cli/x/a.h": '#include "cli/y/a.h"\n', "cli/y/a.h": '#include "cli/z/a.h"\n',
        "scripts/good.sh": "#!/bin/bash\ntrue\n"}

# A file to put into the good tree, its text, and a part of the expected report.
BAD = [
    ("common/b.h", '#include "rpc/b.h"\n', "common/b.h:1: common may not include rpc/b.h"),
    ("client/b.h", '\n#include "metaserver/b.h"\n', "client/b.h:2: client may not"),
    ("raft/core/b.h", '#include "common/file.h"\n', "raft/core may not include common/file.h"),
    ("client/cache/b.h", '#include "client/write/file_writer.h"\n', "may not use client/write"),
    ("client/read/b.h", '#include "client/write/write_buffer.h"\n', "private to client/write"),
    ("client/read/b.h", '#include "client/file_table.h"\n', "file_table.h is private"),
    ("client/b.h", "struct B {\n" + "  int a = F(), b;\n" * 7 + "};\n", "14 public fields"),
    ("client/b.h", "class B {\n public:\n  absl::Mutex mu;\n};\n", "B has a public mutex"),
    (REPLICATION + "read/b.h", f'#include "{REPLICATION}write/b.h"\n', "may not use write"),
    (REPLICATION + "core/b.h", f'#include "{REPLICATION}parts.h"\n', "may not use parts"),
    (REPLICATION + "core/b.h", "SystemClock clock_;\n", "may not use a clock: SystemClock"),
    ("metaserver/machine/x/b.h", '#include "metaserver/leader/a.h"\n', "may not use leader"),
    ("metaserver/api/b.h", '#include "metaserver/server.h"\n', "api may not use server.h"),
    ("metaserver/other/b.h", "\n", "metaserver/other is not in FOLDER_ORDER"),
    ("cli/y/b.h", '#include "cli/x/b.h"\n', "cli/x/a.h -> cli/y/a.h, cli/y/b.h -> cli/x/b.h"),
    ("cli/z/b.h", '#include "cli/x/b.h"\n', "cli/y/a.h -> cli/z/a.h, cli/z/b.h -> cli/x/b.h"),
    ("client/window.h", '#include "client/read/file_reader.h"\n', "include cycle"),
    ("metaserver/machine/x/b.h", "\nconst Clock& c;\n", "b.h:2: pure code may not use a clock"),
    ("metaserver/machine/b.h", "auto now = time(nullptr);\n", "may not use a clock"),
    ("metaserver/machine/b.h", "absl::MutexLock lock(&mu_);\n", "may not use a lock"),
    ("metaserver/machine/b.h", "std::thread worker;\n", "may not use a thread"),
    ("metaserver/machine/b.h", "#include <atomic>\n", "may not use an atomic"),
    ("metaserver/placement/b.h", "std::mt19937_64 bits;\n", "may not use randomness"),
    ("namespace/b.h", 'LOG_INFO("applied");\n', "may not use logging"),
    (REPLICATION + "core/b.h", "ChunkStore& store_;\n", "may not use the disk"),
    ("tests/twice.h", "struct A {\n};\n", "A is also defined in common/class.h"),
    ("metaserver/b.h", '#include "tests/b.h"\n', "may not include tests/b.h"),
    ("common/long.h", "void F() {\n" + '  G("}");\n' * 59 + "}\n", "1: a function of 61 lines"),
    ("scripts/long.py", "def f():\n" + "    g()\n" * 60, "1: a function of 61 lines"),
    ("README.md", "x" * 121 + "\n", "README.md:1: 121 columns"),
    ("README.md", f"| a | {'x' * 121} |\n", "README.md:1: 121 columns"),
    ("rpc/cites.h", "// See rule M2.\n", "rpc/cites.h:1: rule M2 is not in"),
    ("tests/cites.h", "TEST(A, RuleC10Holds);\n", "tests/cites.h:1: rule C10 is not in"),
    ("CONTRIBUTING.md", "`rpc/gone.h`\n", "rpc/gone.h does not exist"),
    (OLDER_FILES, "# Old.\nrpc/b.h\nrpc/gone.h\n", "files.txt:3: rpc/gone.h does not exist"),
    ("common/wide.h", "x" * 101 + "\n", "common/wide.h:1: 101 columns"),
    ("proto/wide.proto", "x" * 141 + "\n", "proto/wide.proto:1: 141 columns"),
    ("common/blank.h", "x \n", "common/blank.h:1: trailing whitespace"),
    ("rpc/later.h", "// TO" "DO: more\n", "rpc/later.h:1: unfinished"),
    ("client/untested.cc", "\n", "tests/client/untested_test.cc is missing"),
    ("rpc/hides.cc", "constexpr int kOne{1};\n", "rpc/hides.cc:1: kOne is also in rpc/one.h"),
    ("rpc/waits.h", "  mu_.AwaitWithTimeout(done, wait);\n", "rpc/waits.h:1: AwaitWithTimeout"),
    ("client/waits.h", "std::chrono::system_clock::now();\n", "client/waits.h:1: chrono"),
    ("scripts/broken.sh", "#!/bin/bash\nif true\n", "scripts/broken.sh:1: bash -n"),
    ("rpc/README.md", "short\n", "rpc/README.md:1: 1 lines"),
    ("ARCHITECTURE.md", architecture().replace("| `rpc` | `common`", "| `rpc` | `client`"),
     "include table of `rpc`"),
]


def run_on(files: dict[str, str]) -> list[str]:
    with tempfile.TemporaryDirectory() as root:
        for path, text in files.items():
            os.makedirs(os.path.join(root, os.path.dirname(path)), exist_ok=True)
            with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                file.write(text)
        return check(root)


def main() -> int:
    failures = []
    if run_on(GOOD):
        failures.append(f"good tree: {run_on(GOOD)}")
    for path, text, expected in BAD:
        found = run_on({**GOOD, path: text})
        if not any(expected in line for line in found):
            failures.append(f"{path}: expected '{expected}', found {found}")
    three = {f"rpc/{name}.h": "\n" for name in "xyz"}
    if not any("rpc/README.md:1: missing" in line for line in run_on({**GOOD, **three})):
        failures.append("three files without a README are not reported")
    print("\n".join(failures) or f"{len(BAD) + 2} cases as expected")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
