"""What a workload is, and how it runs programs as a user."""

import concurrent.futures
import contextlib
import dataclasses
import hashlib
import os
import pathlib
import random
import signal
import subprocess
from collections.abc import Iterator

from team_cluster import MOUNTS, Mount, TeamCluster

ROOT, ADA, BEN, CHO, DEV = 0, 2001, 2002, 2003, 2004
TEAM_GROUP = 2000

HOME = "/home"  # Has a snapshot schedule.
PROJECTS = "/projects"  # Has a quota and a snapshot schedule, and is exported.
DATA = "/data"
SCRATCH = "/scratch"  # Has one copy.

KIB, MIB = 1 << 10, 1 << 20
HANG_SECONDS = 600
# It skips the snapshots from above, which are named by date or mirror and may go at any time.
EVICT_PAGES = b"""import os
snapshots = next(os.walk(".snapshots"), ("", []))[1]
tops = [".", *(f".snapshots/{name}" for name in snapshots
               if not name[0].isdigit() and not name.startswith("mirror-"))]
for directory, _, names in [each for top in tops for each in os.walk(top)]:
    for name in names:
        path = f"{directory}/{name}"
        if os.path.isfile(path) and os.access(path, os.R_OK):
            with open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
"""


class ProgramError(Exception):
    """A program has reported an error. Unlike a failed assertion, a fault may explain it."""

    def __init__(self, script: str, code: int, message: str) -> None:
        super().__init__(f"`{' '.join(script.split())[:200]}` exited with {code}: {message[-900:]}")
        self.message = message


@dataclasses.dataclass(frozen=True)
class Shell:
    """A user who is logged in on one host. Calling it runs a bash script and returns the output."""

    user: int
    directory: pathlib.Path
    environment: dict[str, str]

    def __call__(self, script: str, stdin: bytes = b"") -> str:
        with self.background(script, stdin=subprocess.PIPE) as process:
            return finish(process, stdin)

    @contextlib.contextmanager
    def background(self, script: str,
                   stdin: int = subprocess.DEVNULL) -> Iterator[subprocess.Popen[bytes]]:
        """Kills the script at the end of the block, unless `finish` has waited for it."""
        become = ["setpriv", f"--reuid={self.user}", f"--regid={self.user}",
                  f"--groups={TEAM_GROUP}", "env", f"--chdir={self.directory}"]
        process = subprocess.Popen([*become, "bash", "-euo", "pipefail", "-c", script],
                                   stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   env=self.environment, umask=0o002, process_group=0)
        try:
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.communicate(timeout=HANG_SECONDS)

    def write(self, name: str, data: bytes) -> str:
        """Writes and syncs a file, and returns its SHA-256."""
        self(f"dd of={name} bs=1M iflag=fullblock conv=fsync status=none", data)
        return hashlib.sha256(data).hexdigest()

    def sha256(self, name: str) -> str:
        return self(f"sha256sum {name}").split()[0]

    def manifest(self, tree: object) -> list[str]:
        """The names, types, modes, link targets and contents below a directory."""
        return sorted(self(f"""cd {tree}; find . -mindepth 1 -printf '%M %p %l\\n'
                               find . -type f -exec sha256sum {{}} +""").splitlines())


def finish(process: subprocess.Popen[bytes], stdin: bytes | None = None) -> str:
    output, errors = process.communicate(stdin, timeout=HANG_SECONDS)
    if process.returncode != 0:
        raise ProgramError(process.args[-1], process.returncode,
                           (errors or output).decode(errors="replace").strip())
    return output.decode(errors="replace")


def together(*jobs: tuple[Shell, str]) -> None:
    """Runs scripts at the same time. The error of each is judged separately."""
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        runs = [pool.submit(shell, script) for shell, script in jobs]
    if errors := [error for run in runs if (error := run.exception())]:
        raise BaseExceptionGroup("scripts have failed", errors)


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted and isinstance(found, list) and isinstance(wanted, list):
        raise AssertionError(f"{what}: {len(found)} items for {len(wanted)}, "
                             f"missing {[item for item in wanted if item not in found][:4]}, "
                             f"surplus {[item for item in found if item not in wanted][:4]}")
    assert found == wanted, f"{what}: found {found!r:.200}, wanted {wanted!r:.200}"


class Workload:
    """One user's job in a directory of its own. Each file in workloads/ defines a subclass."""

    area = DATA
    owner = ADA
    pause_seconds = 5.0  # The mean time between two steps.

    def __init__(self, cluster: TeamCluster, seed: int) -> None:
        self.name = type(self).__module__.rpartition(".")[2]
        self.cluster = cluster
        self.directory = f"{self.area}/{self.name}"
        self.local = cluster.root / "local" / self.name  # Outside Cairn; $HOME in scripts.
        self.random = random.Random(f"{seed} {self.name}")

    def set_up(self) -> None:
        """Runs before the first fault."""

    def step(self, number: int) -> None:
        """Does some work, syncs it, and remembers what was acknowledged. The previous step may
        have failed halfway."""
        raise NotImplementedError

    def verify(self) -> None:
        """Checks all that was acknowledged, from another mount. Only an outage beyond the
        mounts' timeout excuses an error here."""

    def tear_down(self) -> None:
        """Undoes what would keep its files from being deleted."""

    def evict_pages(self) -> None:
        """Makes the next reads of this workload's files go to the servers."""
        for mount in MOUNTS:
            if self.directory.startswith(mount.export):
                self.shell(mount, ROOT)("python3 -IS -", EVICT_PAGES)

    def shell(self, mount: Mount, user: int | None = None) -> Shell:
        environment = {name: value for name, value in os.environ.items() if "SAN_OPTIONS" in name}
        environment |= {"PATH": f"{self.cluster.bin}:/usr/sbin:/usr/bin", "LC_ALL": "C",
                        "HOME": str(self.local), "TMPDIR": str(self.local)}
        return Shell(self.owner if user is None else user,
                     self.cluster.path(mount, self.directory), environment)

    def generate_tree(self, name: str, files: int, sizes: tuple[int, ...]) -> None:
        """Creates ~/NAME, or rewrites about a third of its files."""
        for number in range(files):
            path = self.local / name / f"part {number % 4}" / f"é-{number}"
            if not path.exists() or self.random.random() < 1 / 3:
                path.parent.mkdir(parents=True, exist_ok=True)
                # The cp -a of Debian 13 drops the set-group-ID bit if it cannot keep the owner.
                os.chown(path.parent, self.owner, -1)
                path.write_bytes(self.random.randbytes(self.random.choice(sizes)))
        if not (link := self.local / name / "link").is_symlink():
            link.symlink_to("part 0/é-0")
