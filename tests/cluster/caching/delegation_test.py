"""A mount answers changes of names by itself, and what reaches the metaservers is a prefix of them
(rules L11, L12)."""

import io
import os
import random
import signal
import subprocess
import tarfile
import time

from harness import cluster, is_keeper, kill_outright, main, run, wait_until

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
SMALL_BYTES = 4096


def make_archive(path, files):
    """Returns {name: contents} in the order of the archive. A directory's contents are None."""
    chance = random.Random(SEED)
    members = {}
    for number in range(files):
        directory = f"d{number // 20}"
        members.setdefault(directory, None)
        size = chance.randint(5000, 60_000) if number % 5 == 0 else chance.randint(1, SMALL_BYTES)
        members[f"{directory}/f{number}"] = chance.randbytes(size)
    with tarfile.open(path, "w") as archive:
        for name, contents in members.items():
            member = tarfile.TarInfo(name)
            member.type = tarfile.DIRTYPE if contents is None else tarfile.REGTYPE
            member.mode, member.size = 0o755, len(contents or b"")
            archive.addfile(member, io.BytesIO(contents or b""))
    return members


def start_untar(c, members):
    """Returns when tar is in the middle. It tells each name before it makes it."""
    tar = subprocess.Popen(["tar", "xvf", c.root / "tree.tar", "-C", c.mount], text=True,
                           stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    for _ in range(len(members) // 2):
        assert tar.stdout.readline(), "tar has ended early"
    return tar


def assert_prefix(mount, members):
    """Returns how many names there are. As on a local disk, large files may lack their bytes."""
    found = {str(path.relative_to(mount)) for path in mount.rglob("*")}
    prefix = list(members)[:len(found)]
    assert found == set(prefix), f"no prefix: {sorted(found ^ set(prefix))[:5]}"
    for name in prefix:
        if members[name] is None:
            continue
        contents = (mount / name).read_bytes()
        assert members[name].startswith(contents), f"{name} has other bytes"
        may_lack = len(members[name]) > SMALL_BYTES or name == prefix[-1]
        assert may_lack or contents == members[name], f"{name} is short"
    return len(found)


def assert_same_outcomes(c):
    for log in (c.directory / "log").glob("*.log"):
        text = log.read_text(errors="replace")
        for words in ("different outcomes", "change differs", "cannot apply the"):
            assert words not in text, log.name


def fsync(path):
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def a_mount_that_is_killed_in_an_untar_leaves_a_prefix_and_no_garbage():
    with cluster(mounts=2) as c:
        members = make_archive(c.root / "tree.tar", 2000)
        tar = start_untar(c, members)
        kill_outright(c.pid("client1"))
        tar.communicate(timeout=60)
        left = assert_prefix(c.mounts[1], members)
        print(f"     {left} of {len(members)} names are left; tar had told {len(members) // 2}")
        assert 0 < left < len(members)
        assert c.cairn("fsck", check=False).returncode == 0
        run("rm", "-rf", *c.mounts[1].iterdir())
        c.empty_trash(c.mounts[1])
        wait_until(lambda: not any(c.chunk_files(number) for number in (1, 2, 3)), 120,
                   "every chunk to be removed")
        wait_until(lambda: int(c.status()["inodes"]) == 1, 60, "every inode to be removed")
        assert_same_outcomes(c)


def nothing_fsynced_is_missing_when_the_mount_and_all_metaservers_are_killed():
    with cluster(mounts=2) as c:
        members = make_archive(c.root / "tree.tar", 2000)
        tar = start_untar(c, members)
        synced = next(name for name in reversed(list(members)[:len(members) // 2 - 1])
                      if len(members[name] or b"") > SMALL_BYTES)
        fsync(c.mount / synced)
        for name in ("meta1", "meta2", "meta3", "client1"):
            kill_outright(c.pid(name))
        tar.communicate(timeout=60)
        for number in (1, 2, 3):
            c.start("meta", number)
        assert (c.mounts[1] / synced).read_bytes() == members[synced]
        assert assert_prefix(c.mounts[1], members) > list(members).index(synced)
        assert c.cairn("fsck", check=False).returncode == 0


def an_untar_is_whole_although_the_leader_dies():
    with cluster(mounts=2) as c:
        members = make_archive(c.root / "tree.tar", 1000)
        leader = c.pid(f"meta{c.leader()}")
        tar = start_untar(c, members)
        os.kill(leader, signal.SIGKILL)
        tar.communicate(timeout=120)
        assert tar.returncode == 0
        assert assert_prefix(c.mounts[1], members) == len(members)
        for name, contents in members.items():
            assert contents is None or (c.mounts[1] / name).read_bytes() == contents, name
        assert_same_outcomes(c)


def names_survive_a_kill(c, point, process, patience):
    made = point / f"made-{time.monotonic_ns()}"
    made.mkdir()
    for number in range(50):
        (made / str(number)).mkdir()
    time.sleep(patience)  # This is the promise under test.
    kill_outright(process)
    run("umount", "-l", point)
    assert len(os.listdir(c.mount / made.name)) == 50


def process_of(point):
    found = run("pgrep", "-f", f"cairn-fuse.* {point}( |$)").stdout.split()
    found = [pid for pid in found if not is_keeper(pid)]
    assert len(found) == 1, found
    return int(found[0])


def names_are_safe_after_a_second_and_at_once_where_the_mount_asks_for_that():
    with cluster(mounts=1) as c:
        for options, patience in (("rw", 1), ("sync", 0), ("dirsync", 0), ("sync=all", 0)):
            point = c.root / options.replace("=", "-")
            point.mkdir()
            c.cairn("mount", point, "-o", options)
            names_survive_a_kill(c, point, process_of(point), patience)
        point = c.root / "remounted"
        point.mkdir()
        c.cairn("mount", point)
        process = process_of(point)
        c.cairn("mount", point, "-o", "remount,sync")
        names_survive_a_kill(c, point, process, 0)


if __name__ == "__main__":
    print(f"CAIRN_SEED={SEED}")
    main(a_mount_that_is_killed_in_an_untar_leaves_a_prefix_and_no_garbage,
         nothing_fsynced_is_missing_when_the_mount_and_all_metaservers_are_killed,
         an_untar_is_whole_although_the_leader_dies,
         names_are_safe_after_a_second_and_at_once_where_the_mount_asks_for_that)
