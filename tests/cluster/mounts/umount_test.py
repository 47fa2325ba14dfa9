"""How a mount ends: who waits for what, and which of several mounts it is."""

import contextlib
import os
import subprocess
import time

from hand_made import mount_processes
from harness import binaries, cluster, is_running, kill_outright, main, run, wait_until
from mounts.mount_kinds_test import SMALL, mount, point_of, with_mount_helper
from mounts.mount_test import source, tls_options

CAIRN = binaries() / "cairn"


@contextlib.contextmanager
def other_namespace():
    """As a container has it: with copies of all mounts there are, and of no later change."""
    with subprocess.Popen(["unshare", "-m", "--propagation", "private", "sh", "-c",
                           "echo; exec sleep 600"], stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        try:
            yield holder.pid
        finally:
            holder.kill()


def umount_8_waits_for_the_write_back_of_a_mount_made_by_cairn():
    with cluster(**SMALL) as c:
        result = with_mount_helper(c, """
            "$1" mount --dir "$2" :/ "$3"
            "$1" dev pause --dir "$2" chunk 1 > /dev/null
            head -c 8M /dev/zero > "$3/file"
            umount "$3" & umount=$!
            timeout 2 tail --pid=$umount -f /dev/null && echo returned || echo waits
            "$1" dev resume --dir "$2" chunk 1 > /dev/null
            wait $umount
            grep -c "$3" /run/mount/utab || true
            """, CAIRN, c.directory, point_of(c, "point"))
        assert result.stdout.split() == ["waits", "0"], result
        assert (c.mount / "file").stat().st_size == 8 << 20


def a_mount_that_others_keep_is_written_back_and_goes_on():
    with cluster(**SMALL) as c:
        point = point_of(c, "point")
        before = set(mount_processes(c.directory))
        mount(c, source(c), point, tls_options(c))
        [server] = set(mount_processes(c.directory)) - before
        data = os.urandom(32 << 20)
        with other_namespace() as other:
            (point / "file").write_bytes(data)
            started = time.monotonic()
            result = run(CAIRN, "umount", point)
            took = time.monotonic() - started
            assert took < 10, took
            assert not os.path.ismount(point)
            assert f"still mounted at {point} for process {other}" in result.stderr, result
            # What is mounted anew there ends without waiting for the old one.
            mount(c, source(c), point, tls_options(c))
            assert run(CAIRN, "umount", point).stderr == ""
            assert is_running(server)
            kill_outright(server)
            wait_until(lambda: not is_running(server), 10, "the mount process to die")
        assert (c.mount / "file").read_bytes() == data


def a_reused_device_number_is_not_taken_for_the_mount():
    with cluster(**SMALL) as c:
        point = point_of(c, "point")
        mount(c, source(c), point, tls_options(c))
        device = point.stat().st_dev
        script = 'mount -t tmpfs none /sys/class/bdi; mkdir "/sys/class/bdi/$0"'
        try:
            run("sh", "-ec", script, f"{os.major(device)}:{os.minor(device)}")
            said = run(CAIRN, "umount", point).stderr
        finally:
            run("umount", "/sys/class/bdi")
        assert said == "", said


def a_bind_mount_is_written_back_before_it_is_gone():
    with cluster(**SMALL) as c:
        point, beside = point_of(c, "point"), point_of(c, "beside")
        mount(c, source(c), point, tls_options(c))
        run("mount", "--bind", point, beside)
        assert f"still mounted at {beside}" in run(CAIRN, "umount", point).stderr
        c.pause("chunk", 1)
        (beside / "file").write_bytes(bytes(8 << 20))
        with subprocess.Popen([CAIRN, "umount", beside]) as umount:
            with contextlib.suppress(subprocess.TimeoutExpired):
                raise AssertionError(f"it returned {umount.wait(timeout=2)} with bytes unwritten")
            c.resume("chunk", 1)
            assert umount.wait(timeout=60) == 0
        assert (c.mount / "file").stat().st_size == 8 << 20


def mount_8_and_umount_8_act_in_the_namespace_that_is_named():
    with cluster(**SMALL) as c:
        (c.mount / "file").write_text("text")
        with other_namespace() as other:
            result = with_mount_helper(c, """
                other=$1; point=$2; shift 2
                there() { nsenter -t $other -m "$@"; }
                tell() {
                  mountpoint -q "$point" && echo here || true
                  there mountpoint -q "$point" && echo there || true
                }
                mount -N $other -t cairn "$@" "$point"; tell
                there cat "$point/file"; echo
                mount -t cairn "$@" "$point"; umount -N $other "$point"; tell
                umount "$point"; tell
                """, other, point_of(c, "point"), "-o", tls_options(c), source(c))
        assert result.stdout.split() == ["there", "text", "here"], result


if __name__ == "__main__":
    main(umount_8_waits_for_the_write_back_of_a_mount_made_by_cairn,
         a_mount_that_others_keep_is_written_back_and_goes_on,
         a_reused_device_number_is_not_taken_for_the_mount,
         a_bind_mount_is_written_back_before_it_is_gone,
         mount_8_and_umount_8_act_in_the_namespace_that_is_named)
