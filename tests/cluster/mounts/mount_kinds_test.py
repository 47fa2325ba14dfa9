"""How a mount is made and what it is: by mount(8), of a directory, for whom, over a dead one."""

import errno
import os
import signal
import stat
import subprocess

from hand_made import mount_processes
from harness import binaries, cluster, is_running, kill_outright, main, run, wait_until
from mounts.mount_test import source, tls_options

SMALL = {"chunkservers": 1, "copies": 1}

# mount(8) looks for helpers in /sbin: in a mount namespace of its own there is one for us.
WITH_HELPER = """
set -e
mkdir -p "$1/sbin"; mount --bind /usr/sbin "$1/sbin"; mount -t tmpfs none /usr/sbin
ln -s "$1"/sbin/* /usr/sbin; ln -s "$2/cairn" /usr/sbin/umount.fuse.cairn
ln -s "$2/cairn-fuse" /usr/sbin/mount.cairn; ln -s "$2/cairn-fuse" /usr/sbin/mount.fuse.cairn
shift 2
sh -ec "$@"
"""


def with_mount_helper(c, script, *words, check=True):
    return run("unshare", "-m", "--propagation", "private", "sh", "-c", WITH_HELPER, "sh", c.root,
               binaries(), script, "sh", *words, check=check)


def point_of(c, name):
    point = c.root / name
    point.mkdir(exist_ok=True)
    return point


def mount(c, what, point, *options, check=True):
    words = ["-o", ",".join(options)] if options else []
    return c.cairn("mount", what, point, *words, check=check)


def error_of(call, *arguments):
    try:
        call(*arguments)
        return 0
    except OSError as error:
        return error.errno


def an_fstab_line_is_mounted_by_mount_8():
    with cluster(**SMALL) as c:
        (c.mount / "a b").mkdir()
        (c.mount / "a b" / "file").write_text("text")
        point = point_of(c, "point")
        table = c.root / "fstab"
        table.write_text(c.cairn("mount", "--print-fstab", ":/a b", point).stdout)
        result = with_mount_helper(c, """
            mount -T "$1" "$2"; cat "$2/file"; echo; findmnt -n -o FSTYPE "$2"
            mount -T "$1" -a
            mount -o remount,ro "$2"; touch "$2/file" 2>&1 || true
            mount -o remount,rw "$2"; touch "$2/new"
            umount "$2"; ls "$2"
            """, table, point)
        lines = result.stdout.splitlines()
        assert lines[:2] == ["text", "fuse.cairn"], result.stdout + result.stderr
        assert "Read-only file system" in lines[2] and len(lines) == 3, result.stdout
        assert (c.mount / "a b" / "new").exists()


def mount_8_is_told_what_is_wrong():
    with cluster(mounts=0, **SMALL) as c:
        point = point_of(c, "point")
        line = f'mount -t cairn "$1" "{point}" -o "$2"; exit $?'
        unknown = with_mount_helper(c, line, source(c), "frobnicate", check=False)
        assert unknown.returncode == 1 and "frobnicate" in unknown.stderr, unknown
        absent = with_mount_helper(c, line, source(c) + ":/no/such", tls_options(c), check=False)
        assert absent.returncode == 32 and "no directory /no" in absent.stderr, absent


def a_directory_of_the_cluster_is_a_mount_of_its_own():
    with cluster(**SMALL) as c:
        (c.mount / "sub" / "inner").mkdir(parents=True)
        point = point_of(c, "point")
        mount(c, ":/sub", point)
        assert os.listdir(point) == ["inner"]
        assert os.path.samefile(point / "..", c.root)
        (point / "top").write_text("text")
        os.rename(point / "top", point / "inner" / "moved")
        os.rename(point / "inner" / "moved", point / "again")
        assert (c.mount / "sub" / "again").read_text() == "text"
        assert os.stat(point).st_mode == os.stat(c.mount / "sub").st_mode
        assert "inode" in c.cairn("where", point / "again").stdout
        os.chmod(point, 0o750)
        assert stat.S_IMODE(os.stat(c.mount / "sub").st_mode) == 0o750
        refused = mount(c, ":/sub", point, check=False)
        assert refused.returncode == 6 and "already" in refused.stderr, refused


def a_mount_of_root_is_open_to_users_by_mode_bits():
    with cluster(**SMALL) as c:
        os.chmod(c.root, 0o755)
        (c.mount / "open").write_text("text")
        (c.mount / "closed").write_text("text")
        os.chmod(c.mount / "closed", 0o600)

        def reads(name):
            return subprocess.run(["cat", c.mount / name], user=1000, group=1000, extra_groups=[],
                                  capture_output=True, timeout=60, check=False).returncode == 0
        assert reads("open") and not reads("closed")
        only = point_of(c, "only")
        mount(c, source(c), only, tls_options(c, "no_allow_other"))
        ls = subprocess.run(["ls", only], user=1000, capture_output=True, timeout=60, check=False)
        assert ls.returncode != 0


def squashed_users_are_nobody():
    with cluster(**SMALL) as c:
        os.chmod(c.mount, 0o777)
        (c.mount / "roots").write_text("text")
        os.chmod(c.mount / "roots", 0o600)
        point = point_of(c, "point")
        mount(c, source(c), point, tls_options(c, "root_squash", "anonuid=99"))
        (point / "made").write_text("text")
        made = os.stat(c.mount / "made")
        assert (made.st_uid, made.st_gid) == (99, 65534), made
        assert error_of(open, point / "roots") == errno.EACCES


def a_directory_of_any_name_is_mounted_on_without_a_word():
    with cluster(**SMALL) as c:
        point = point_of(c, os.fsdecode(b"caf\xe9"))
        said = mount(c, source(c), point, tls_options(c))
        assert said.stdout + said.stderr == "", said
        assert f"{c.root}/caf?" in c.cairn("session", "ls").stdout
        run(binaries() / "cairn", "umount", point)


def a_dead_mount_is_taken_over():
    with cluster(**SMALL) as c:
        point = point_of(c, "point")
        for _ in range(2):
            before = set(mount_processes(c.directory))
            mount(c, source(c), point, tls_options(c))
            [pid] = set(mount_processes(c.directory)) - before
            kill_outright(pid)
            # A process is a zombie while its last threads still end.
            wait_until(lambda pid=pid: not is_running(pid) and
                       error_of(os.statvfs, point) == errno.ENOTCONN, 10, "the mount to be dead")
        # Programs must not see the directory below while the cluster cannot be reached.
        nobody = f"unix:{c.root}/nobody"
        refused = mount(c, nobody, point, tls_options(c, "timeout=1s"), check=False)
        assert refused.returncode == 5, refused.stderr
        assert error_of(os.statvfs, point) == errno.ENOTCONN
        mount(c, source(c), point, tls_options(c))
        (point / "file").write_text("text")
        run("umount", point)
        assert not os.path.ismount(point), "a dead mount lies below"


def umount_8_waits_until_all_is_written_back():
    with cluster(**SMALL) as c:
        point = point_of(c, "point")
        before = set(mount_processes(c.directory))
        with_mount_helper(c, """
            mount -t cairn -o "$1" "$2" "$3"
            head -c 64M /dev/zero > "$3/file"
            umount "$3"
            """, tls_options(c), source(c), point)
        assert set(mount_processes(c.directory)) == before, "it goes on"
        assert (c.mount / "file").stat().st_size == 64 << 20


def a_mount_ends_without_the_one_that_took_its_place():
    with cluster(**SMALL) as c:
        point = point_of(c, "point")
        (c.mount / "file").write_text("text")
        before = set(mount_processes(c.directory))
        mount(c, source(c), point, tls_options(c))
        [pid] = set(mount_processes(c.directory)) - before
        old = os.open(point / "file", os.O_RDONLY)
        run("umount", "-l", point)
        mount(c, source(c), point, tls_options(c))
        with open(point / "file", "rb", 0) as file:
            os.kill(pid, signal.SIGTERM)
            wait_until(lambda: not is_running(pid), 20, "the first mount to end")
            assert file.read() == b"text"
        assert error_of(os.close, old) == errno.ENOTCONN
        run("umount", point)


def two_who_mount_the_same_get_one_mount():
    with cluster(**SMALL) as c:
        point = point_of(c, "point")
        command = [binaries() / "cairn-fuse", source(c), point, "-o", tls_options(c)]
        both = [subprocess.Popen(command, stderr=subprocess.DEVNULL) for _ in range(2)]
        assert sorted(one.wait(60) for one in both) == [0, 6]
        run("umount", point)
        assert not os.path.ismount(point)


if __name__ == "__main__":
    main(an_fstab_line_is_mounted_by_mount_8, mount_8_is_told_what_is_wrong,
         a_directory_of_the_cluster_is_a_mount_of_its_own,
         a_mount_of_root_is_open_to_users_by_mode_bits, squashed_users_are_nobody,
         a_directory_of_any_name_is_mounted_on_without_a_word, a_dead_mount_is_taken_over,
         umount_8_waits_until_all_is_written_back,
         a_mount_ends_without_the_one_that_took_its_place, two_who_mount_the_same_get_one_mount)
