"""All metaservers are lost, and the cluster is restored from a backup that is out of date."""

import errno
import json
import os
import re
import shutil
import subprocess

from hand_made import free_ports, hand_made_cluster
from harness import binaries, main, run, sha256, wait_until
from replication.repair_test import is_whole, server_id

MIB = 1 << 20


def backup(c, *words, code=0):
    result = c.cairn("meta", "backup", *words, check=False)
    assert result.returncode == code, result
    return result


def restore(c, file, *words, code=0):
    meta = ",".join(f"{c.frames[number]}/{c.grpc[number].split(':')[1]}" for number in c.grpc)
    result = run(binaries() / "cairn", "meta", "backup", "restore", file, "--meta", meta,
                 "--tls-dir", c.directory / "tls", *words, check=False)
    assert result.returncode == code, result
    return result


def verify(*words):
    return run(binaries() / "cairn", "meta", "backup", "verify", *words, check=False)


def swap_metaservers(c, keep_as, take=None):
    """Restarts all metaservers on empty directories, or on those that were kept as `take`."""
    for number in c.grpc:
        c.kill("meta", number)
    for number in c.grpc:
        place = c.directory / f"meta{number}"
        (place / "data").rename(place / keep_as)
        if take:
            (place / take).rename(place / "data")
        starts = log_of(c, f"meta{number}").count("metaserver started")
        c.start("meta", number)
        wait_until(lambda: log_of(c, f"meta{number}").count("metaserver started") > starts, 30,
                   "the metaserver to listen")


def restart_chunkservers(c, numbers):
    for number in numbers:
        c.kill("chunk", number)
        c.start("chunk", number)


def add_chunkserver(c, host="127.0.0.1", listen=None):
    """Writes the configuration of one more; answers its number."""
    number = len(c.chunks) + 1
    c.chunks[number] = listen or f"127.0.0.1:{free_ports(1)[0]}"
    for kind in ("crt", "key"):
        shutil.copy(c.directory / f"tls/chunk1.{kind}", c.directory / f"tls/chunk{number}.{kind}")
    c.write_config(f"chunk{number}", f'listen = "{c.chunks[number]}"\nhost = "{host}"\n'
                   f"metaservers = {c.addresses(c.grpc)}\n")
    return number


def log_of(c, name):
    return (c.directory / "log" / f"{name}.log").read_text()


def wait_for_disks(c, count):
    def all_up():
        result = c.cairn("status", "--json", check=False)
        servers = json.loads(result.stdout)["chunkservers"] if result.returncode == 0 else []
        return sum(s["up"] and int(s["total_bytes"]) > 0 for s in servers) == count
    wait_until(all_up, 60, f"{count} disks to be up")


def mount_again(c, check=True):
    place = c.root / f"mnt{len(c.mounts) + 1}"
    place.mkdir()
    c.mounts.append(place)
    result = c.cairn("mount", place, "-o", f"log={c.directory}/log/{place.name}.log", check=check)
    return place if check else result


def write_at(path, offset, data):
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT)
    try:
        assert os.pwrite(descriptor, data, offset) == len(data)
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def errno_of_reading(path):
    try:
        path.read_bytes()
    except OSError as problem:
        return problem.errno
    return 0


def stored(c):
    return {path: sha256(path) for number in c.chunks for path in c.chunk_files(number)}


def is_stored(c, inode):
    return any(path.name.startswith(f"{inode:016x}") for number in c.chunks
               for path in c.chunk_files(number))


def a_restore_lists_a_deleted_file_and_brings_back_the_rest():
    with hand_made_cluster(metaservers=1) as c:
        data, file = os.urandom(50000), c.root / "saved"
        for name in ("kept", "deleted"):
            write_at(c.mount / name, 0, data)
        old, inode = c.status()["cluster_id"], (c.mount / "deleted").stat().st_ino
        line = backup(c, "save", file).stdout
        assert re.fullmatch(rf"{file}: backup of cluster {old} at [-\d]+ [:\d]+, 3 inodes, "
                            r"[.\d]+ \w+\n", line), line
        assert verify(file).stdout == line and file.stat().st_mode & 0o777 == 0o600
        assert run(binaries() / "cairn", "meta", "snapshot", "verify", file).stdout == line
        (c.mount / "deleted").unlink()
        c.empty_trash()
        wait_until(lambda: not is_stored(c, inode), 30, "the chunk to be removed")
        run("umount", c.mount)
        assert "requires empty metaservers" in restore(c, file, code=6).stderr
        assert "no restore is awaiting" in backup(c, "confirm", code=3).stderr
        refuse_bad_files(c, file)

        swap_metaservers(c, "old")
        restart_chunkservers(c, [1])
        printed = restore(c, file, code=7).stdout
        new = c.status()["cluster_id"]
        table = ("INODE  CHUNKS  MISSING  TRUNCATED  CHANGED  UNVERIFIED  PATH\n"
                 f"{inode:<5}  1       1        0          0        0           /deleted\n"
                 "MISSING and TRUNCATED chunks read as EIO. CHANGED chunks hold later writes.\n"
                 "UNVERIFIED chunks may be outdated or incomplete.\n"
                 "files checked: 2; affected: 1; "
                 "chunks of files that the backup does not have: 0\n")
        checked = table + "next: cairn meta backup confirm --accept 1\n"
        assert new != old and printed == f"{line}loaded as cluster {new}\n{checked}", printed
        assert backup(c, "check", code=7).stdout == checked
        assert c.health_codes() == {"RESTORE_PENDING"}, c.health()
        for refused in (mount_again(c, check=False), c.cairn("fsck", "--repair", check=False)):
            assert refused.returncode != 0 and "backup confirm" in refused.stderr, refused
        assert "--accept 1" in backup(c, "confirm", code=6).stderr
        assert backup(c, "confirm", "--accept", 1).stdout == table + (
            "copies of chunks set aside for a day: 0\n"
            "the cluster is in service; mount it again and save a new backup\n")
        mount = mount_again(c)
        assert (mount / "kept").read_bytes() == data
        assert errno_of_reading(mount / "deleted") == errno.EIO


def refuse_bad_files(c, file):
    whole, bad = file.read_bytes(), c.root / "bad"
    for contents, words in ((whole[:-1], "is truncated"), (whole + b"\n", "after the end"),
                            (whole[:99] + bytes([whole[99] ^ 1]) + whole[100:], "is corrupt"),
                            (b"", "not a metadata"), (b"my notes\n", "not a metadata")):
        bad.write_bytes(contents)
        assert words in verify(bad).stderr and words in restore(c, bad, code=1).stderr, words
    backup(c, "save", bad, code=6)
    assert bad.read_bytes() == b"my notes\n"
    backup(c, "save", c.root, code=6)
    backup(c, "save", c.root / "no/such/directory", code=3)
    assert [verify(*w).returncode for w in ([c.root / "none"], [c.root], [])] == [3, 2, 2]
    for words in (["save"], ["check", "--without", "x"], ["confirm", "--accept", "-1"]):
        backup(c, *words, code=2)
    restore(c, file, "--timeout", "soon", code=2)


def make_files(c):
    c.cairn("layout", "set", c.mount, "--chunk-size", "1M")
    files = {f"same{number}": os.urandom(20000 + number) for number in range(60)}
    files |= {f"overwritten{number}": os.urandom(20000) for number in range(12)}
    files |= {f"inline{number}": os.urandom(4000) for number in range(300)}
    files |= {name: os.urandom(2 * MIB + 999)
              for name in ("large", "appended", "truncated", "rewritten", "deleted")}
    for name, data in files.items():
        write_at(c.mount / name, 0, data)
    write_at(c.mount / "holed", 2 * MIB, b"end")
    os.setxattr(c.mount / "large", "user.note", b"kept")
    return files | {"holed": bytes(2 * MIB) + b"end"}


def move_on(c, files):
    """What a cluster goes through after a backup. Answers the id of the disk that is removed."""
    inode = (c.mount / "deleted").stat().st_ino
    (c.mount / "deleted").unlink()
    os.truncate(c.mount / "truncated", 5000)
    (c.mount / "rewritten").write_bytes(os.urandom(9000))
    write_at(c.mount / "appended", len(files["appended"]), os.urandom(2 * MIB))
    for _ in range(3):  # Each cut raises the generation, which the next write stamps on its chunk.
        write_at(c.mount / "overwritten0", 30000, b"tail")
        os.truncate(c.mount / "overwritten0", 25000)
    write_at(c.mount / "holed", 0, os.urandom(9000))
    write_at(c.mount / "inline0", 4000, os.urandom(9000))
    (c.mount / "same0").rename(c.mount / "renamed")
    (c.mount / "later").mkdir()
    c.cairn("layout", "set", c.mount / "later", "--copies", 1)
    write_at(c.mount / "later/file", 0, os.urandom(9000))
    c.empty_trash()
    wait_until(lambda: not is_stored(c, inode), 30, "the chunks to be removed")
    c.start("chunk", add_chunkserver(c))
    wait_for_disks(c, 4)
    removed = server_id(c, 1)
    c.cairn("server", "drain", removed, "--wait", timeout=300)
    c.cairn("server", "remove", removed)
    wait_until(lambda: is_whole(c), 120, "all copies")
    # It misses the last writes, and comes back to the restored cluster with outdated chunks.
    c.kill("chunk", 2)
    for name in [name for name in files if name.startswith("overwritten")]:
        write_at(c.mount / name, 0, b"new")
        files[name] = b"new" + files[name][3:]
    return removed


def grow_files(mount, files):
    for name in ("appended", "inline0"):
        write_at(mount / name, 4 * MIB, b"x")
        files[name] = files[name].ljust(4 * MIB, b"\0") + b"x"
    write_at(mount / "holed", 0, b"x")
    files["holed"] = b"x" + files["holed"][1:]
    for number in range(20):
        files[f"new{number}"] = bytes(8000) + b"x"
        write_at(mount / f"new{number}", 8000, b"x")


def assert_contents(mount, files):
    wrong = [name for name, data in files.items() if (mount / name).read_bytes() != data]
    assert not wrong, wrong


def a_cluster_that_moved_on_is_restored_without_a_silent_wrong_byte():
    with hand_made_cluster(chunkservers=3, copies=2) as c:
        files, file = make_files(c), c.root / "saved"
        saved = json.loads(backup(c, "save", file, "--json").stdout)
        assert saved == json.loads(verify(file, "--json").stdout)
        assert int(saved["inodes"]) == len(files) + 1 and int(saved["bytes"]) > MIB, saved
        removed = move_on(c, files)

        swap_metaservers(c, "old")
        restored = json.loads(restore(c, file, "--timeout", 0, "--json", code=7).stdout)
        assert restored["snapshot"] == saved and len(restored["check"]["absent_disks"]) == 3
        for name in ("chunk3", "chunk4"):
            assert c.processes[name].wait(30) != 0
            assert "restart this chunkserver" in log_of(c, name)
        restart_chunkservers(c, [2, 3, 4])
        wait_for_disks(c, 3)
        before = stored(c)
        leader = c.leader()
        c.kill("meta", leader)
        c.start("meta", leader)
        wait_for_disks(c, 3)
        assert f"joined: {removed} on" in backup(c, "confirm", code=6).stderr
        report = json.loads(backup(c, "check", "--without", removed, "--json", code=7).stdout)
        listed = {kind: {f["path"][1:] for f in report["affected_files"] if f[kind] != "0"}
                  for kind in ("missing", "truncated", "changed")}
        assert listed == {"missing": {"deleted", "truncated", "rewritten"},
                          "truncated": {"truncated", "rewritten"},
                          "changed": {n for n in files if n.startswith(("over", "app"))}}, listed
        assert stored(c) == before
        done = json.loads(backup(c, "confirm", "--without", removed, "--json", "--accept",
                                 len(report["affected_files"])).stdout)
        assert done == report, done
        print(f"{len(report['affected_files'])} of {len(files)} files are listed, "
              f"{report['set_aside_copies']} copies are set aside")

        mount = mount_again(c)
        assert set(os.listdir(mount)) == set(files)
        assert os.getxattr(mount / "large", "user.note") == b"kept"
        for name in listed["missing"]:
            assert errno_of_reading(mount / name) == errno.EIO, name
            (mount / name).unlink()
            del files[name]
        assert_contents(mount, files)
        c.empty_trash(mount)
        grow_files(mount, files)
        assert subprocess.run(["touch", c.mount / "from-the-old-mount"], timeout=200,
                              capture_output=True).returncode != 0
        wait_until(lambda: is_whole(c), 180, "all copies")
        c.wait_healthy()
        c.meta_hash()
        findings = json.loads(c.cairn("fsck", "--json", check=False).stdout)["findings"]
        assert {f["code"] for f in findings} - {"SURPLUS"} == {"ORPHAN"}, findings
        c.kill("chunk", 3)
        assert_contents(mount_again(c), files)


def the_old_metaservers_get_their_disks_back_only_before_the_confirmation():
    with hand_made_cluster(metaservers=1) as c:
        data, file = os.urandom(50000), c.root / "saved"
        backup(c, "save", file)
        write_at(c.mount / "later", 0, data)
        run("umount", c.mount)
        swap_metaservers(c, "old")
        restart_chunkservers(c, [1])
        restore(c, file)
        swap_metaservers(c, "abandoned", take="old")
        restart_chunkservers(c, [1])
        mount = mount_again(c)
        assert (mount / "later").read_bytes() == data
        run("umount", mount)

        swap_metaservers(c, "old")
        restart_chunkservers(c, [1])
        restore(c, file)
        backup(c, "confirm")
        swap_metaservers(c, "restored", take="old")
        restart_chunkservers(c, [1])
        assert c.processes["chunk1"].wait(30) != 0
        assert "the disk belongs to" in log_of(c, "chunk1")


if __name__ == "__main__":
    main(a_restore_lists_a_deleted_file_and_brings_back_the_rest,
         a_cluster_that_moved_on_is_restored_without_a_silent_wrong_byte,
         the_old_metaservers_get_their_disks_back_only_before_the_confirmation)
