"""Places to install Cairn into, all of which disappear with the test."""

import atexit
import contextlib
import os
import pathlib
import shutil
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
from harness import SOURCE, binaries, cluster, main, run, wait_until  # noqa: E402, F401

BUILD = binaries().resolve().parent
SKIPPED = 77

# The main job, for a shell that has `cairn` in its PATH.
WRITE_AND_READ = """
mkdir /tmp/one /tmp/two
cairn dev up --dir /tmp/dev --meta 1 --chunk 1 --copies 1 --mount /tmp/one --mount /tmp/two
cp /usr/bin/bash /tmp/one/file
cmp /usr/bin/bash /tmp/two/file
cairn dev down --dir /tmp/dev --wipe
"""


def scratch():
    directory = tempfile.mkdtemp(prefix="cairn-", dir=os.environ.get("CAIRN_TEST_ROOT", "/tmp"))
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    return pathlib.Path(directory)


def install(prefix, *options):
    run("cmake", "--install", BUILD, "--prefix", prefix, *options)
    return prefix


def require_root():
    if os.geteuid() != 0:
        print("skipped: only root can make the namespaces of this test")
        sys.exit(SKIPPED)


@contextlib.contextmanager
def bare_debian():
    """Yields the root directory of a minimal Debian, and a function that runs a script in it.
    Mounts and processes end with each script. $CAIRN_BARE_DEBIAN may name a root to copy."""
    with tempfile.TemporaryDirectory(dir=scratch()) as directory:
        root = pathlib.Path(directory) / "root"
        if "CAIRN_BARE_DEBIAN" in os.environ:
            run("cp", "-aT", os.environ["CAIRN_BARE_DEBIAN"], root)
        else:
            run(SOURCE / "tests/hosts/bare_debian.sh", root, timeout=1800)
        enter = """mount --bind "$0" "$0"; mount -t proc proc "$0/proc"
                   touch "$0/dev/fuse"; mount --bind /dev/fuse "$0/dev/fuse"
                   exec chroot "$0" bash -exo pipefail -c "$1" """
        environment = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/root",
                       "DEBIAN_FRONTEND": "noninteractive"}

        def shell(script, timeout=1200):
            return run("unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", enter, root,
                       script, env=environment, timeout=timeout, input="").stdout
        yield root, shell
