"""Makes sanitized programs write their reports to files, and collects those."""

import os
import pathlib
import re
import shutil
import tempfile

from harness import binaries, run

SUPPRESSIONS = pathlib.Path(__file__).parent / "tsan.supp"


def is_sanitized() -> bool:
    program = (binaries() / "cairn-chunkserver").read_bytes()
    return b"__asan_init" in program or b"__tsan_init" in program


def report_into(directory: pathlib.Path) -> None:
    """Applies to all programs that are started later, by any user."""
    directory.mkdir()
    directory.chmod(0o1777)
    public = tempfile.mkdtemp()  # The users may have no access to the directory's parents.
    run("mount", "-n", "--bind", directory, public)
    common = f"log_path={public}/report:log_exe_name=1"
    if symbolizer := shutil.which("llvm-symbolizer-22"):
        common += f":external_symbolizer_path={symbolizer}"
    # A race is reported at the end, and must not change the exit code of a user's command.
    tsan = f"exitcode=0:suppressions={shutil.copy(SUPPRESSIONS, public)}"
    os.environ.update(ASAN_OPTIONS=f"{common}:malloc_context_size=12",
                      UBSAN_OPTIONS=f"{common}:print_stacktrace=1", TSAN_OPTIONS=f"{common}:{tsan}")


def findings(directory: pathlib.Path) -> list[str]:
    """One line for each distinct report, with a file that has its stacks."""
    files = {}
    for file in sorted(directory.glob("report.*")):
        text = file.read_text(errors="replace")
        for summary in re.findall(r"SUMMARY: (.*)", text) or [text[:300]]:
            files.setdefault(summary[:300], file.name)
    return [f"{summary} ({name})" for summary, name in files.items()]
