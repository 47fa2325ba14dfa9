"""The group of metaservers is rebuilt from one directory (docs/operations/rebuild.md)."""

import errno
import json
import os
import shutil
import signal
import subprocess

from hand_made import hand_made_cluster
from harness import binaries, cluster, main, run, sha256, wait_until
from metaservers import a_follower, leader_and_term, wait_whole
from recovery.backup_test import (errno_of_reading, is_stored, log_of, mount_again,
                                  restart_chunkservers, stored, write_at)

MIB = 1 << 20


def place(c, number, name="data"):
    return c.directory / f"meta{number}" / name


def rebuild_command(c, directory, *words):
    meta = ",".join(f"{c.frames[number]}/{c.grpc[number].split(':')[1]}" for number in c.grpc)
    return [binaries() / "cairn", "meta", "rebuild", directory, "--meta", meta,
            "--tls-dir", c.directory / "tls", *words]


def rebuild(c, directory, *words, code=0):
    result = run(*rebuild_command(c, directory, *words), check=False)
    assert result.returncode == code, result
    return result


def describe(directory, *words, code=0):
    result = run(binaries() / "cairn", "meta", "rebuild", directory, *words, check=False)
    assert result.returncode == code, result
    return result


def newest_of(directories):
    def position(directory):
        source = json.loads(describe(directory, "--json").stdout)["source"]
        return int(source["term"]), int(source["entry"])
    return max(directories, key=position)


def kill_metaservers(c, numbers=None):
    for number in numbers or c.grpc:
        if c.processes[f"meta{number}"].poll() is None:
            c.kill("meta", number)


def start_metaserver(c, number):
    starts = log_of(c, f"meta{number}").count("metaserver started")
    c.start("meta", number)
    wait_until(lambda: log_of(c, f"meta{number}").count("metaserver started") > starts, 30,
               "the metaserver to listen")


def start_empty(c):
    """Keeps each directory as `old`, and restarts the chunkservers as the manual says."""
    kill_metaservers(c)
    for number in c.grpc:
        place(c, number).rename(place(c, number, "old"))
        start_metaserver(c, number)
    # A start writes the journal back, so the chunk files stand still only once the server listens.
    for number in c.chunks:
        c.kill("chunk", number)
        starts = log_of(c, f"chunk{number}").count("chunkserver listening")
        c.start("chunk", number)
        wait_until(lambda: log_of(c, f"chunk{number}").count("chunkserver listening") > starts, 30,
                   "the chunkserver to listen")


def put_old_back(c, number):
    place(c, number).rename(place(c, number, "new"))
    place(c, number, "old").rename(place(c, number))


def contents_of(directory):
    return {path: sha256(path) for path in directory.rglob("*") if path.is_file()}


def make_files(c):
    """Files of every shape, of which none may be reported as affected."""
    c.cairn("layout", "set", c.mount, "--chunk-size", "1M")
    files = {name: os.urandom(size) for name, size in
             {"inline": 100, "one": 20000, "large": 2 * MIB + 999, "cut": MIB + 9000,
              "allocated": 9000, "replaced": 50000}.items()}
    for name, data in files.items():
        write_at(c.mount / name, 0, data)
    write_at(c.mount / "holed", 2 * MIB + 50000, b"end")
    write_at(c.mount / "holed", 2 * MIB + 9000, b"middle")
    os.truncate(c.mount / "cut", 5000)
    os.truncate(c.mount / "replaced", 0)
    write_at(c.mount / "replaced", 0, files["one"])
    run("fallocate", "--keep-size", "-l", 2 * MIB, c.mount / "allocated")
    return {name: (c.mount / name).read_bytes() for name in [*files, "holed"]}


def assert_serves(c, files):
    mount = mount_again(c)
    assert {path.name for path in mount.iterdir()} == set(files)
    for name, data in files.items():
        assert (mount / name).read_bytes() == data, name
    write_at(mount / "after", 0, bytes(30000))
    wait_whole(c)
    c.wait_healthy()
    c.meta_hash()
    return mount


def assert_retired(c, number):
    assert c.processes[f"meta{number}"].wait(30) == 1
    assert "is retired, because cluster" in log_of(c, f"meta{number}").splitlines()[-1]


def one_metaserver_of_three_is_enough():
    with hand_made_cluster(chunkservers=3, copies=3) as c:
        files, old = make_files(c), c.status()["cluster_id"]
        run("umount", c.mount)
        c.meta_hash()
        kill_metaservers(c, [2, 3])
        wait_until(lambda: "META_NO_QUORUM" in c.health_codes(), 30, "the quorum to be lost")
        assert "cairn meta rebuild" in " ".join(c.cairn("health", "--advice").stdout.split())
        assert "stop its server first" in rebuild(c, place(c, 1), code=6).stderr
        start_empty(c)
        source = place(c, 1, "old")
        before = contents_of(source), stored(c)
        printed = rebuild(c, source).stdout
        assert f"metaserver 1 of cluster {old}" in printed and "affected: 0" in printed, printed
        assert "committed after entry" in printed and printed.endswith("--accept 0\n"), printed
        assert (contents_of(source), stored(c)) == before
        assert c.health_codes() == {"RESTORE_PENDING"}
        assert "cannot fence the old" not in printed, printed
        assert "is in service" in rebuild(c, source, "--accept", 0).stdout
        assert_serves(c, files)
        c.cairn("fsck")
        # This is also what a run finds that was interrupted just before its end.
        assert "nothing was loaded" in rebuild(c, source, "--accept", 0).stdout
        described = run(binaries() / "cairn", "meta", "rebuild", source, check=False)
        assert described.returncode == 6 and "is retired" in described.stderr, described
        assert "nothing was loaded" in rebuild(c, place(c, 2, "old")).stdout
        assert (place(c, 2, "old") / "retired").exists()


def a_survivor_that_is_behind_names_what_is_lost():
    with hand_made_cluster() as c:
        files = make_files(c)
        for name in ("deleted", "appended", "overwritten"):
            files[name] = os.urandom(20000)
            write_at(c.mount / name, 0, files[name])
        c.meta_hash()
        survivor = a_follower(c)
        c.kill("meta", survivor)
        deleted = (c.mount / "deleted").stat().st_ino
        (c.mount / "deleted").unlink()
        c.empty_trash()
        write_at(c.mount / "appended", 20000, bytes(MIB))
        write_at(c.mount / "overwritten", 0, b"newer")
        write_at(c.mount / "inline", 100, bytes(9000))
        write_at(c.mount / "later", 0, os.urandom(MIB + 1))
        later = (c.mount / "later").stat().st_ino
        wait_until(lambda: not is_stored(c, deleted), 30, "the chunk to be removed")
        run("umount", c.mount)
        start_empty(c)
        source, chunks = place(c, survivor, "old"), stored(c)
        answer = json.loads(rebuild(c, source, "--json", code=7).stdout)
        listed = {file["path"]: (file["missing"], file["grown"])
                  for file in answer["check"]["affected_files"]}
        assert listed == {"/deleted": ("1", "0"), "/appended": ("0", "2"),
                          "/inline": ("0", "1")}, answer
        assert (answer["check"]["unknown_files"], answer["accept"]) == ("1", 4), answer
        refused = rebuild(c, source, "--accept", 3, code=6)
        assert "GROWN" in refused.stdout and "unknown files: 1" in refused.stdout, refused
        assert "--accept 4" in refused.stderr
        assert "--accept 4" in c.cairn("meta", "backup", "confirm", check=False).stderr
        assert stored(c) == chunks
        rebuild(c, source, "--accept", 4)
        mount = mount_again(c)
        assert errno_of_reading(mount / "deleted") == errno.EIO
        (mount / "deleted").unlink()
        c.empty_trash(mount)
        del files["deleted"]
        files["overwritten"] = b"newer" + files["overwritten"][5:]
        assert (assert_serves(c, files) / "after").stat().st_ino > later
        assert is_stored(c, later) and "ORPHAN" in c.cairn("fsck", check=False).stdout


def old_members_that_return_serve_nothing_and_retire():
    with hand_made_cluster(mount_timeout=8) as c:
        files = make_files(c)
        run("sync", c.mount)
        c.meta_hash()
        start_empty(c)
        rebuild(c, place(c, 1, "old"), "--accept", 0)
        run("umount", assert_serves(c, files))
        # After a kill, the next start would write the journal back into the chunk files.
        c.processes["chunk1"].terminate()
        assert c.processes["chunk1"].wait(60) == 0
        chunks = stored(c)
        # Two old members make a majority, and nobody is there to tell them of the rebuild.
        kill_metaservers(c)
        for number in (2, 3):
            put_old_back(c, number)
            start_metaserver(c, number)
        wait_until(lambda: leader_and_term(c), 30, "the old members to elect a leader")
        c.start("chunk", 1)
        assert c.processes["chunk1"].wait(30) != 0 and stored(c) == chunks
        (c.root / "second").mkdir()
        c.mounts.append(c.root / "second")
        refused = c.cairn("mount", c.mounts[-1], "-o", "timeout=8", check=False)
        assert refused.returncode != 0 and "may have been rebuilt" in refused.stderr, refused
        still_mounted = run("sh", "-c", "mkdir $0/split && sync $0", c.mount, check=False)
        assert still_mounted.returncode != 0
        # One member of the new group is enough to tell them, and they do not forget it.
        start_metaserver(c, 1)
        for number in (2, 3):
            assert_retired(c, number)
        c.kill("meta", 1)
        put_old_back(c, 1)
        for number in c.grpc:
            c.start("meta", number)
            assert_retired(c, number)


def an_interrupted_rebuild_goes_on_and_can_be_abandoned():
    with hand_made_cluster() as c:
        files = make_files(c)
        run("umount", c.mount)
        c.meta_hash()
        start_empty(c)
        c.kill("chunk", 1)
        source = place(c, 1, "old")
        with subprocess.Popen(list(map(str, rebuild_command(c, source, "--accept", 0))),
                              stdout=subprocess.PIPE, text=True) as verb:
            assert any(line.startswith("loaded as") for line in verb.stdout)
            verb.send_signal(signal.SIGKILL)
        assert "have not joined" in rebuild(c, source, "--timeout", 0, code=7).stdout
        c.start("chunk", 1)
        rebuild(c, source)
        # An old member that is started now is not retired, and stops the verb.
        c.kill("meta", 3)
        put_old_back(c, 3)
        start_metaserver(c, 3)
        assert "is still running at" in rebuild(c, source, "--accept", 0, code=6).stderr
        for number in (1, 2):
            c.kill("meta", number)
            put_old_back(c, number)
            start_metaserver(c, number)
        restart_chunkservers(c, c.chunks)
        assert_serves(c, files)


def move_to_other_addresses(c):
    for file in c.directory.rglob("*.toml"):
        file.write_text(file.read_text().replace("127.0.0.1", "127.0.0.2"))
    for addresses in (c.frames, c.grpc, c.chunks):
        for number, address in addresses.items():
            addresses[number] = address.replace("127.0.0.1", "127.0.0.2")


def a_cluster_at_new_addresses_loses_nothing_and_keeps_its_certificates():
    with hand_made_cluster(chunkservers=3, copies=3) as c:
        behind = a_follower(c)
        c.kill("meta", behind)
        files = make_files(c)
        c.down()
        move_to_other_addresses(c)
        for number in c.chunks:
            c.start("chunk", number)
        start_empty(c)
        source = newest_of(place(c, number, "old") for number in c.grpc)
        assert source != place(c, behind, "old")
        rebuild(c, source, "--accept", 0)
        assert_serves(c, files)
        c.cairn("fsck")
        assert {server["host"] for server in c.status()["chunkservers"]} == {"127.0.0.2"}


def a_directory_that_cannot_be_used_is_refused_before_anything_is_loaded():
    with hand_made_cluster(metaservers=1) as c:
        run("umount", c.mount)
        start_empty(c)
        source, damaged = place(c, 1, "old"), c.root / "damaged"
        shutil.copytree(source, damaged)
        (damaged / "state/CURRENT").write_text("nonsense")
        shutil.copytree(c.directory / "chunk1/data", c.root / "disk")
        for directory, code, words in ((damaged, 1, "is corrupt"),
                                       (c.root / "disk", 2, "of a chunkserver"),
                                       (c.root, 2, "'identity' is missing"),
                                       (c.root / "none", 3, "No such file")):
            assert words in rebuild(c, directory, code=code).stderr, words
        describe(source, "--accept", 0, code=2)
        assert "META_UNBORN" in c.health_codes()
        shutil.rmtree(source / "log")
        assert "its log is missing" in describe(source).stdout


def a_dev_cluster_comes_up_again_after_a_rebuild():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        (c.mount / "file").write_bytes(b"x" * MIB)
        member, = json.loads(c.cairn("meta", "ls", "--json").stdout)["members"]
        c.cairn("dev", "down")
        survivor = (c.directory / "meta1").rename(c.root / "survivor")
        c.cairn("dev", "start", "meta", 1)
        c.cairn("dev", "start", "chunk", 1)
        run(binaries() / "cairn", "meta", "rebuild", survivor, "--tls-dir", c.directory / "tls",
            "--meta", f"{member['address']}/{member['grpc'].split(':')[1]}", "--accept", 0)
        c.cairn("dev", "down")
        started = json.loads(c.cairn("dev", "up", "--json").stdout)
        assert started["cluster_id"] == c.status()["cluster_id"]
        assert (c.mount / "file").read_bytes() == b"x" * MIB


if __name__ == "__main__":
    main(one_metaserver_of_three_is_enough,
         a_survivor_that_is_behind_names_what_is_lost,
         old_members_that_return_serve_nothing_and_retire,
         an_interrupted_rebuild_goes_on_and_can_be_abandoned,
         a_cluster_at_new_addresses_loses_nothing_and_keeps_its_certificates,
         a_directory_that_cannot_be_used_is_refused_before_anything_is_loaded,
         a_dev_cluster_comes_up_again_after_a_rebuild)
