"""Mirrors as an administrator sets them up: commands, exports, the service and the drill."""

import os
import re
import shlex
import signal
import subprocess
import time

from access.export_test import mount
from hand_made import hand_made_cluster
from harness import SOURCE, binaries, cluster, main, run, wait_until
from mirrors.copy_test import SMALL
from mirrors.mirror_test import add_rows, snapshots_of, two_sites
from mirrors.trees import (ADA, BEN, assert_described, assert_equal, cairn, describe, fails,
                           make_awkward_tree, result_of)


def scripts_of(page):
    return re.findall(r"```sh\n(.*?)```", (SOURCE / "docs/operations" / page).read_text(), re.S)


def run_script(script, places, environment=None):
    for written, real in places.items():
        script = script.replace(written, str(real))
    path = {"PATH": f"{binaries()}:{os.environ['PATH']}"}
    return run("sh", "-ec", script, env=os.environ | path | (environment or {}))


def status_of(directory):
    return result_of("mirror", "ls", directory)["mirrors"][0]


def a_command_sees_a_fixed_path_and_stable_inode_numbers():
    with cluster(mounts=2, **SMALL) as c:
        top = c.mount / "data"
        (top / "below").mkdir(parents=True)
        (top / "below/file").write_text("one")
        cairn("mirror", "add", top, "m")
        look = ("--", "sh", "-ec", "cat below/file; pwd -P; echo $CAIRN_MIRROR_SNAPSHOT; "
                "find . -printf '%i\n'; stat -c %i . below below/file")
        first = cairn("mirror", "run", top, "m", *look).stdout
        path, variable, *inodes = first.removeprefix("one").split()
        assert path == variable == f"{top}/.snapshots/mirror-m" and inodes[:3] == inodes[3:]
        assert int(inodes[2]) != (top / "below/file").stat().st_ino
        (top / "below/file").write_text("two")
        second = cairn("mirror", "run", c.mounts[1] / "data", "m", *look).stdout
        assert second.startswith("two") and second.split()[2:] == inodes
        assert snapshots_of(top) == [] and status_of(top)["state"] == "ok"


def only_a_command_that_succeeds_undisturbed_counts():
    with cluster(**SMALL) as c:
        words = ("mirror", "run", c.mount, "m", "--")
        cairn("mirror", "add", c.mount, "m")
        fails(3, "exited with code 3", *words, "sh", "-c", "exit 3")
        fails(3, "cannot run", *words, "no-such-program")
        fails(3, "removed during the pass", *words, binaries() / "cairn", "snapshot", "rm", c.mount,
              "mirror-m", "--force")
        for ending in (signal.SIGTERM, signal.SIGKILL):
            process = subprocess.Popen([binaries() / "cairn", *words, "bash", "-c",
                                        "trap 'exit 0' TERM; echo; until read -t 0.1; do :; done"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            process.stdout.readline()
            process.send_signal(ending)
            assert process.wait(30) != 0
            if ending == signal.SIGKILL:
                fails(6, "already running", *words, "true")
                process.communicate(b"\n")
        assert status_of(c.mount)["backup_time"] is None
        wait_until(lambda: cairn(*words, "true", check=False).returncode == 0, 30, "the next pass")
        assert snapshots_of(c.mount) == [] and status_of(c.mount)["error"] == ""


def the_service_runs_on_a_read_only_export():
    with hand_made_cluster(metaservers=1) as c:
        top, target = c.mount / "data", c.root / "the copy"
        make_awkward_tree(top)
        os.chown(top, ADA, ADA)
        c.root.chmod(0o755)
        for name in ("site2", "other"):
            c.cairn("export", "set", name, "--path", "/data", "--ro")
        fails(4, "only the administrator", "mirror", "add", top, "m", "--export", "site2", user=ADA)
        cairn("mirror", "add", top, "m", "--export", "site2", "--every", "1s")
        allowed, other = mount(c, "site2", "/data"), mount(c, "other", "/data")
        fails(1, "--export other", "mirror", "run", other, "m", "--", "true")
        fails(4, "only root or", "mirror", "run", allowed, "m", "--", "true", user=BEN)
        fails(1, "ead-only", "mirror", "rm", allowed, "m")

        unit = (SOURCE / "packaging/systemd/cairn-mirror@.service.in").read_text()
        line = re.search(r"^ExecStart=(.*)", unit, re.M)[1]
        for written, real in {"@program@": binaries() / "cairn", "%i": "m", "$OPTIONS": "-j4",
                              "${DIRECTORY}": allowed, "${TARGET}": target}.items():
            line = line.replace(written, shlex.quote(str(real)))
        service = subprocess.Popen(shlex.split(line), stdout=subprocess.DEVNULL)
        try:
            wait_until(lambda: status_of(top)["backup_time"], 60, "the first pass")
            (top / "later").write_text("text")
            changed = time.time()
            wait_until(lambda: status_of(top)["backup_time"] > changed, 60, "a later pass")
        finally:
            service.kill()
            service.wait()
        assert_equal(top, target)


def the_disaster_drill_works():
    with two_sites() as (first, second):
        old, new = first.mount / "projects", second.mount / "projects"
        steps = iter(scripts_of("disaster_drill.md"))

        def next_step():
            run_script(next(steps), {"/mnt/site1": first.mount, "/mnt/site2": second.mount})

        make_awkward_tree(old)
        add_rows(old / "db", 10)
        next_step()
        arrived = describe(old)
        add_rows(old / "db", 1)
        first.cairn("dev", "down")
        next_step()
        assert_described(arrived, new)
        assert add_rows(new / "db", 2) == 12
        first.up()
        next_step()
        (new / "last change").write_text("text")
        next_step()
        assert_equal(new, old)
        assert (old / "last change").exists() and add_rows(old / "db", 0) == 12
        assert next(steps, None) is None and status_of(old)["state"] == "ok"


if __name__ == "__main__":
    main(a_command_sees_a_fixed_path_and_stable_inode_numbers,
         only_a_command_that_succeeds_undisturbed_counts, the_service_runs_on_a_read_only_export,
         the_disaster_drill_works)
