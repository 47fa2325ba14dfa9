"""One turn: a new cluster of one target runs the chosen groups inside a sandbox."""

import dataclasses
import json
import os
import pathlib
import resource
import sys
import time

from .file_systems import make_target
from .processes import Failure, settle
from .sandbox import run_isolated
from .workloads import GROUPS, Job

# The settings of the user and of the machine must not change what git, tar and grep do.
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C", "GIT_CONFIG_NOSYSTEM": "1",
               "GIT_CONFIG_GLOBAL": "/dev/null"}


@dataclasses.dataclass
class Turn:
    target: str
    groups: list[str]
    scale: float
    root: str
    programs: str
    archive: str

    @property
    def figures_file(self) -> pathlib.Path:
        """Each figure is a line of it, so that those before a failure are kept."""
        return pathlib.Path(self.root, "figures")

    @property
    def failure_file(self) -> pathlib.Path:
        return pathlib.Path(self.root, "failure")


def take_turn(turn: Turn, seconds: float) -> tuple[dict[str, float], str]:
    """Returns the figures and, if the turn did not reach its end, the reason."""
    environment = dict(ENVIRONMENT, HOME=turn.root,
                       PYTHONPATH=str(pathlib.Path(__file__).resolve().parents[1]))
    command = [sys.executable, "-m", __name__, json.dumps(dataclasses.asdict(turn))]
    turn.figures_file.touch()
    turn.failure_file.touch()
    try:
        code = run_isolated(command, environment, seconds)
        failure = turn.failure_file.read_text() or (f"exited with {code}" if code else "")
    except Failure as error:
        failure = str(error)
    return dict(map(json.loads, turn.figures_file.read_text().splitlines())), failure


def work(turn: Turn) -> None:
    """This half runs inside the sandbox."""
    target = make_target(turn.target, pathlib.Path(turn.root), pathlib.Path(turn.programs))
    stage = "cannot start"
    try:
        started = time.monotonic()
        target.start()
        settle(10)
        print(f"  started in {time.monotonic() - started:.0f} s", flush=True)
        for group in turn.groups:
            stage = f"failed in the group {group}"
            job = Job(target, target.mount_point / group, turn.scale, pathlib.Path(turn.archive))
            job.directory.mkdir()
            for figure in GROUPS[group](job):
                target.check_mounted()
                with open(turn.figures_file, "a", encoding="utf-8") as file:
                    print(json.dumps(figure), file=file)
    except (Failure, OSError) as error:
        turn.failure_file.write_text(f"{stage}: {error}")


if __name__ == "__main__":
    os.umask(0o022)
    # The pass-through keeps a descriptor open for every inode that the kernel knows.
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    work(Turn(**json.loads(sys.argv[1])))
