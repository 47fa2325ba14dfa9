"""Runs commands on Debian's User-Mode Linux, which is a kernel that runs as a process."""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading

KERNEL = "linux.uml"
SYSTEM = ["/bin", "/etc", "/lib", "/lib64", "/sbin", "/usr"]
SOURCE = pathlib.Path(__file__).resolve().parents[2]
DISK_BYTES = 16 << 30  # The file is sparse.
RESULT = re.compile(r"guest: command (\d+) has ended with (-?\d+)")


def obstacle():
    """Returns why no guest can run here, or None."""
    if not shutil.which(KERNEL):
        return f"{KERNEL} is missing; Debian has it in user-mode-linux, for x86 only"
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
        return "only root can make the read-only view of this host that the guest gets"
    return None


def version():
    text = subprocess.run([KERNEL, "--version"], capture_output=True, text=True, check=True).stdout
    return tuple(int(number) for number in re.match(r"(\d+)\.(\d+)", text).groups())


def mount(*words):
    subprocess.run(["mount", "--no-mtab", *map(str, words)], check=True)


def runtime_of(programs):
    """Returns the folder of GCC's libstdc++, which may lie outside the system's."""
    libraries = subprocess.run(["ldd", programs / "cairn"], capture_output=True, text=True,
                               check=True).stdout
    return pathlib.Path(os.path.abspath(re.search(r"(/\S+)/libstdc\+\+", libraries)[1]))


def make_root(root, programs, commands):
    """The host's kernel keeps all of it read-only, whatever the guest mounts."""
    root.mkdir()
    mount("-t", "tmpfs", "-o", "mode=755", "tmpfs", root)
    for name in ("dev", "proc", "run", "sys", "tmp", "var"):
        (root / name).mkdir()
    shared = {"cairn/source": SOURCE, "cairn/bin": programs}
    for path in map(pathlib.Path, SYSTEM):
        if path.is_symlink():
            (root / path.name).symlink_to(os.readlink(path))
        elif path.exists():
            shared[path.name] = path
    runtime = runtime_of(programs)
    if not any(runtime.is_relative_to(path) for path in SYSTEM):
        shared[runtime.relative_to("/")] = runtime
    for name, path in shared.items():
        (root / name).mkdir(parents=True)
        mount("--bind", "-o", "ro", path, root / name)
    (root / "cairn/commands.json").write_text(json.dumps(commands))
    mount("-o", "remount,ro", root)
    for place in (root, *(root / name for name in shared)):
        assert os.statvfs(place).f_flag & os.ST_RDONLY, f"{place} is writable"


def build_preload(scratch):
    """Returns the library without which the kernel panics on a processor with AMX."""
    library = scratch / "whole_register_set.so"
    subprocess.run(["g++", "-O2", "-shared", "-fPIC", "-fno-threadsafe-statics", "-Wl,-z,now",
                    "-o", library, SOURCE / "tests/old_kernel/whole_register_set.cc"], check=True)
    return library


def boot(scratch, programs, commands):
    """Becomes the guest. REQUIRES: this process has a mount namespace of its own."""
    make_root(scratch / "root", programs, commands)
    with open(scratch / "disk", "wb") as disk:
        disk.truncate(DISK_BYTES)
    # Each system call of the guest is a switch between two processes, which is quicker on one CPU.
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    os.environ["LD_PRELOAD"] = str(build_preload(scratch))
    os.execvp(KERNEL, [
        KERNEL, "mem=1500M", f"hostfs={scratch}/root", "root=/dev/root", "rootfstype=hostfs", "ro",
        f"ubd0={scratch}/disk", f"uml_dir={scratch}", "con=null", "ssl=null", "con0=null,fd:1",
        "quiet", "init=/usr/bin/python3", "--", "-Bu", "/cairn/source/tests/old_kernel/init.py"])


def run_in_guest(programs, commands, seconds):
    """Prints what the guest prints, and returns {index of a command that has ended: exit code}."""
    codes = {}
    with tempfile.TemporaryDirectory(prefix="cairn-uml-") as scratch:
        # When the kernel ends, it signals its whole process group.
        guest = subprocess.Popen(
            ["unshare", "--mount", "--propagation", "private", sys.executable, "-B", __file__,
             scratch, programs, json.dumps(commands)],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace", start_new_session=True)
        limit = threading.Timer(seconds, end, (guest,))
        limit.start()
        try:
            for line in guest.stdout:
                print(line.rstrip(), flush=True)
                if result := RESULT.search(line):
                    codes[int(result[1])] = int(result[2])
        finally:
            limit.cancel()
            end(guest)
            guest.wait()
    return codes


def end(guest):
    """The guest has not been waited for, so its process group is still its own."""
    os.killpg(guest.pid, signal.SIGKILL)


if __name__ == "__main__":
    boot(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), json.loads(sys.argv[3]))
