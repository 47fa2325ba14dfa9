"""Snapshots as programs on real mounts see them (docs/operations/snapshots.md)."""

import concurrent.futures
import contextlib
import errno
import fcntl
import json
import os
import random
import re
import stat
import subprocess
import time

from accounting.books_test import CAIRN, SMALL, USER, assert_fails
from accounting.quota_test import refused
from caching.frozen_test import make_data_set, paused
from harness import SOURCE, cluster, main, run, scaled, wait_until

BLOCK = 4096


def snapshot(*words, **options):
    return run(CAIRN, "snapshot", *words, **options)


def take(directory, name):
    snapshot("create", directory, name)
    return directory / ".snapshots" / name


def listed(directory):
    return json.loads(snapshot("ls", directory, "--json").stdout)


def seeded():
    seed = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 32)))
    print(f"     CAIRN_SEED={seed}", flush=True)
    return random.Random(seed)


def describe(top):
    """Returns the mode and the contents of all that lies below a directory, by path."""
    found = {}
    for directory, directories, files in os.walk(top):
        for path in (top / directory / name for name in directories + files):
            mode = path.lstat().st_mode
            contents = os.readlink(path) if stat.S_ISLNK(mode) else \
                path.read_bytes() if stat.S_ISREG(mode) else None
            found[str(path.relative_to(top))] = (mode, contents)
    return found


def read_anew(file, length, offset):
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    return os.pread(file, length, offset)


def is_stale(file, data):
    """Until then, the file must show its data."""
    try:
        assert read_anew(file.fileno(), BLOCK, BLOCK) == data[BLOCK:2 * BLOCK], "other bytes"
        return False
    except OSError as error:
        assert error.errno == errno.ESTALE, error
        return True


def assert_unchangeable(kept, live):
    for change in (lambda: (kept / "new").touch(), (kept / "new").mkdir, (kept / "small").unlink,
                   lambda: open(kept / "large", "r+b"), lambda: os.truncate(kept / "large", 0),
                   lambda: (kept / "small").rename(live / "out"),
                   lambda: (live / "large").rename(kept / "in"),
                   lambda: (kept / "large").chmod(0o777), lambda: os.utime(kept),
                   lambda: os.setxattr(kept / "small", "user.label", b"dog"),
                   lambda: os.open(kept, os.O_TMPFILE | os.O_RDWR), (kept.parent / "new").mkdir,
                   kept.rmdir, kept.parent.rmdir, lambda: kept.parent.rename(live / "out")):
        with refused(errno.EROFS):
            change()
    with refused(errno.EXDEV):
        os.link(kept / "small", live / "out")


def a_snapshot_has_what_was_buffered_and_nothing_changes_it():
    with cluster(mounts=2, **SMALL) as c:
        top, other = (mount / "top" for mount in c.mounts)
        top.mkdir()
        (top / "small").write_bytes(b"small")
        data = os.urandom(64 * BLOCK)
        file = os.open(other / "large", os.O_RDWR | os.O_CREAT)
        try:
            assert not (top / ".snapshots").exists() and not (other / ".snapshots").exists()
            os.write(file, data)
            kept = take(top, "one")
            os.pwrite(file, b"new", BLOCK + 1)
            os.fsync(file)
            assert read_anew(file, 5, BLOCK) == data[BLOCK:][:1] + b"new" + data[BLOCK + 4:][:1]
        finally:
            os.close(file)
        (top / "small").unlink()
        assert os.listdir(other) == ["large"] and os.listdir(other / ".snapshots") == ["one"]
        assert (kept / "large").read_bytes() == data and (kept / "small").read_bytes() == b"small"
        assert (kept / "large").stat().st_ino != (top / "large").stat().st_ino
        assert_unchangeable(kept, top)
        assert sorted(snapshot("diff", top, "one").stdout.splitlines())[-2:] == [
            "modified large", "removed small"]
        snapshot("rm", top, "one")
        assert not (top / ".snapshots").exists() and not (other / ".snapshots").exists()


def ordinary_tools_work_in_a_snapshot():
    with cluster(**SMALL) as c:
        top, copies = c.mount / "top", c.root / "copies"
        make_data_set(top)
        os.link(top / "part/1", top / "twin")
        before = describe(top)
        kept = take(top, "one")
        assert run("diff", "-r", top, kept).stdout == ""
        run("sh", "-ec", "rm -r part; truncate -s 5 twin; chmod 600 empty; echo >> sparse", cwd=top)
        assert describe(kept) == before
        assert run("sh", "-c", "cd -P part/..; /bin/pwd -P", cwd=kept).stdout == f"{kept}\n"
        assert (kept / "../..").stat().st_ino == top.stat().st_ino
        assert len(run("find", kept.parent).stdout.splitlines()) == len(before) + 2
        assert ".snapshots" not in run("find", top).stdout
        assert os.getxattr(kept / "part/0", "user.label") == b"cat"
        assert (kept / "twin").samefile(kept / "part/1") and os.statvfs(kept).f_blocks > 0
        with open(kept / "sparse", "rb") as sparse:
            assert os.lseek(sparse.fileno(), 0, os.SEEK_DATA) == 40 << 20
            fcntl.flock(sparse, fcntl.LOCK_SH)
            os.fsync(sparse)
        (copies / "tar").mkdir(parents=True)
        run("bash", "-eo", "pipefail", "-c", f"tar -c . | tar -xpC {copies}/tar", cwd=kept)
        run("rsync", "-aHX", f"{kept}/", copies / "rsync")
        run("cp", "-a", kept, c.mount / "cp")
        for copy in (copies / "tar", copies / "rsync", c.mount / "cp"):
            assert describe(copy) == before, copy


def bad_names_and_retentions_are_refused_with_their_cause():
    with cluster(**SMALL) as c:
        top = c.mount / "top"
        top.mkdir()
        take(top, "one")
        for code, cause, *words in (
                (1, "already", "create", top, "one"), (2, "empty", "create", top, ""),
                (2, "slash", "create", top, "a/b"), (2, "..", "create", top, ".."),
                (2, "not on a Cairn mount", "create", c.root), (3, "absent", "ls", top / "absent"),
                (3, "two", "rm", top, "two"), (3, "two", "diff", top, "two"),
                (1, "snapshot cannot", "create", top / ".snapshots/one"),
                (2, "keep nothing", "schedule", top, "--every", "1h", "--keep", "0h"),
                (2, "keep nothing", "schedule", top, "--every", "1h", "--keep", ""),
                (2, "invalid interval", "schedule", top, "--every", "0s", "--keep", "1h"),
                (2, "--keep", "schedule", top, "--every", "1h")):
            assert_fails(snapshot(*words, check=False), code, cause)
        assert snapshot("create", top, "x" * 256, check=False).returncode != 0
        with refused(errno.ENOTEMPTY):
            top.rmdir()

        odd = os.fsdecode(b"two\nlines\xff")
        assert snapshot("create", top, odd).stdout == f"$'{top}/.snapshots/two\\x0alines\\xff'\n"
        assert listed(top)["snapshots"][1]["name_base64"] == "dHdvCmxpbmVz/w=="
        (top / odd).touch()
        assert "created $'two\\x0alines\\xff'" in snapshot("diff", top, odd).stdout.splitlines()
        snapshot("rm", top, odd)


def only_its_owner_on_a_writable_mount_takes_or_removes_one():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        top, mine, bound = c.mount / "top", c.mount / "mine", c.root / "bound"
        for directory in (top, mine, bound):
            directory.mkdir()
        os.chown(mine, USER, USER)
        (top / "secret").touch(0o600)
        kept = take(top, "one")
        program = os.open(CAIRN, os.O_RDONLY)

        def as_user(*words):
            return run(f"/proc/self/fd/{program}", "snapshot", *words, user=USER, group=USER,
                       extra_groups=[], pass_fds=[program], cwd="/", check=False)

        assert as_user("create", mine, "one").returncode == 0
        assert as_user("create", top).returncode == as_user("rm", top, "one").returncode == 4
        assert "denied" in run("cat", kept / "secret", user=USER, check=False).stderr
        os.close(program)
        script = 'mount -o bind,ro "$1" "$2"; shift 2; "$@"'
        for code, *words in ((1, "create", bound), (1, "rm", bound, "one"), (0, "ls", bound),
                             (0, "rm", bound, "one", "--dry-run")):
            result = run("unshare", "-m", "--propagation", "private", "sh", "-ec", script, "sh",
                         top, bound, CAIRN, "snapshot", *words, check=False)
            assert result.returncode == code and ("Read-only" in result.stderr) == code, result


def a_real_entry_named_snapshots_wins():
    with cluster(mounts=2, **SMALL) as c:
        top, other = (mount / "top" for mount in c.mounts)
        top.mkdir()
        (top / ".snapshots").write_bytes(b"real")
        assert "hides the snapshots" in snapshot("create", top, "one").stderr
        assert (top / ".snapshots").read_bytes() == (other / ".snapshots").read_bytes() == b"real"
        assert [one["name"] for one in listed(top)["snapshots"]] == ["one"]
        (top / ".snapshots").rename(top / "aside")
        for place in (top, other):
            assert (place / ".snapshots/one/.snapshots").read_bytes() == b"real"


def an_open_file_of_a_removed_snapshot_becomes_stale():
    with cluster(**SMALL) as c:
        top, data = c.mount / "top", os.urandom(1 << 20)
        top.mkdir()
        (top / "file").write_bytes(data)
        kept = take(top, "one")
        (top / "file").write_bytes(os.urandom(1 << 20))
        with open(kept / "file", "rb") as file:
            freed = json.loads(snapshot("rm", top, "one", "--dry-run", "--json").stdout)
            assert int(freed["freed_bytes"]) == len(data), freed
            snapshot("rm", top, "one")
            wait_until(lambda: is_stale(file, data), 60, "ESTALE")


def a_directory_of_a_removed_snapshot_is_stale_and_never_empty():
    def errno_of(call):
        try:
            assert call()
        except OSError as error:
            return error.errno
        return 0

    with cluster(**SMALL) as c:
        top = c.mount / "top"
        (top / "below").mkdir(parents=True)
        (top / "below/file").touch()
        kept = os.open(take(top, "one"), os.O_RDONLY)
        try:
            assert errno_of(lambda: os.stat("absent", dir_fd=kept)) == errno.ENOENT
            os.stat("below/file", dir_fd=kept)
            snapshot("rm", top, "one")
            for call in (lambda: os.stat("below/file", dir_fd=kept), lambda: os.listdir(kept)):
                assert wait_until(lambda now=call: errno_of(now), 60, "an error") == errno.ESTALE
        finally:
            os.close(kept)


def a_late_reader_of_a_removed_snapshot_never_gets_live_bytes():
    """The file is unchanged until the removal, and no recall reaches a mount without leases."""
    with cluster(**SMALL) as c:
        top, lagging, data = c.mount / "top", c.root / "lagging", os.urandom(1 << 20)
        top.mkdir()
        (top / "file").write_bytes(data)
        take(top, "one")
        lagging.mkdir()
        c.mounts.append(lagging)
        c.cairn("mount", lagging, "-o", "consistency=bounded:10s")
        # The collector begins an era for this removal, and then none for a while.
        take(top, "two")
        with open(lagging / "top/.snapshots/one/file", "rb") as late:
            snapshot("rm", top, "two")
            wait_until(lambda: not listed(top)["removing"], 60, "the first removal")
            assert read_anew(late.fileno(), BLOCK, 0) == data[:BLOCK]
            snapshot("rm", top, "one")
            with open(top / "file", "r+b", buffering=0) as live:
                live.write(os.urandom(len(data)))
                os.fsync(live.fileno())
            wait_until(lambda: is_stale(late, data), 60, "ESTALE")


def open_files_go_on_through_many_snapshots():
    """Two mounts change one file in every way, and read it and its past."""
    generator, size = seeded(), 3 << 20
    with cluster(mounts=2, meta=1) as c:
        tops = [mount / "top" for mount in c.mounts]
        tops[0].mkdir()
        c.cairn("layout", "set", tops[0], "--chunk-size", "1M")
        model = bytearray(generator.randbytes(size))
        (tops[0] / "file").write_bytes(model)
        files = [os.open(top / "file", os.O_RDWR) for top in tops]
        past, slowest = {}, 0.0
        try:
            for number in range(scaled(100, 300, "CAIRN_ROUNDS")):
                began = time.monotonic()
                change_at_random(generator, generator.choice(files), model)
                offset, length = generator.randrange(size), generator.randrange(size)
                found = read_anew(generator.choice(files), length, offset)
                assert found == model[offset:offset + length], (number, offset, length)
                slowest = max(slowest, time.monotonic() - began)
                if generator.random() < 0.25:
                    kept = take(generator.choice(tops), str(number))
                    past[kept] = (os.open(kept / "file", os.O_RDONLY), bytes(model))
                if len(past) > 5:
                    gone = generator.choice(list(past))
                    os.close(past.pop(gone)[0])
                    snapshot("rm", tops[0], gone.name)
                for kept, (file, contents) in past.items():
                    assert read_anew(file, length, offset) == contents[offset:][:length], kept
        finally:
            for file in files + [file for file, _ in past.values()]:
                os.close(file)
        assert slowest < 3, slowest


def change_at_random(generator, file, model):
    offset, length = generator.randrange(3 << 20), generator.choice([1, BLOCK, 300_000])
    kind = generator.choice(["write"] * 5 + ["sync", "cut", "punch", "copy"])
    if kind == "write":
        data = generator.randbytes(length)
        os.pwrite(file, data, offset)
        model.extend(bytes(max(0, offset - len(model))))
        model[offset:offset + length] = data
    elif kind == "sync":
        os.fsync(file)
    elif kind == "cut":
        os.ftruncate(file, offset)
        model[:] = model[:offset].ljust(offset, b"\0")
    elif kind == "punch":
        run("fallocate", "-p", "-o", offset, "-l", length, f"/proc/self/fd/{file}", pass_fds=[file])
        model[offset:offset + length] = bytes(len(model[offset:offset + length]))
    elif len(model) > 2 << 20:
        copied = os.copy_file_range(file, file, length, 0, 1 << 20)
        model[1 << 20:(1 << 20) + copied] = model[:copied]


def frozen_trees_and_mounts_that_lag_read_snapshots_and_layers():
    with cluster(mounts=2, **SMALL) as c:
        top, other, lagging = c.mount / "top", c.mounts[1] / "top", c.root / "lagging"
        contents = make_data_set(top)
        old = contents["part/1"]
        take(top, "one")
        with open(top / "part/1", "r+b") as file:
            file.write(b"new")
        (top / "sub").mkdir()
        lagging.mkdir()
        c.mounts.append(lagging)
        c.cairn("mount", lagging, "-o", "consistency=bounded:1s")
        run(CAIRN, "freeze", top)
        assert_fails(snapshot("create", lagging / "top", check=False), 1, "Read-only")
        with open(other / "part/1", "rb") as frozen, open(lagging / "top/part/1", "rb") as late:
            for number in range(3):
                for file in (frozen, late):
                    assert read_anew(file.fileno(), len(old), 0) == b"new" + old[3:]
                assert not (other / f"sub/.snapshots/{number}").exists()
                take(top / "sub", str(number))
                assert (other / f"sub/.snapshots/{number}").exists()
        for place in (other, lagging / "top"):
            assert (place / ".snapshots/one/part/1").read_bytes() == old
        snapshot("rm", top, "one")
        assert not (other / ".snapshots").exists()
        wait_until(lambda: not (lagging / "top/.snapshots").exists(), 5, "the lagging mount")


def a_silent_writer_is_named_and_keeps_its_session():
    with cluster(mounts=2, **SMALL) as c:
        top = c.mount / "top"
        top.mkdir()
        # A descriptor of the paused mount in this process would hold up its commands.
        script = "exec 3>file; head -c 1M /dev/zero >&3; echo; read; printf more >&3; echo; read"
        with subprocess.Popen(["bash", "-c", script], cwd=c.mounts[1] / "top", bufsize=0,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
            writer.stdout.readline()
            sessions = {one["session"] for one in c.status()["sessions"]}
            with paused(c.mounts[1]):
                assert_fails(snapshot("create", top, "one", check=False), 1, str(c.mounts[1]))
            writer.stdin.write(b"\n")
            writer.stdout.readline()
            assert (take(top, "one") / "file").read_bytes() == bytes(1 << 20) + b"more"
        assert {one["session"] for one in c.status()["sessions"]} == sessions


def all_that_needs_a_flush_names_the_group_that_does_not_serve():
    with cluster(meta=1, chunkservers=2, copies=1) as c:
        top = c.mount / "top"
        (top / "removed").mkdir(parents=True)
        (top / "removed").rmdir()
        c.cairn("layout", "set", top, "--chunk-size", "1M")
        (top / "file").write_bytes(b"x" * (32 << 20))  # It lies on both servers.
        run(CAIRN, "sync", c.mount)
        c.kill("chunk", 2)
        run(CAIRN, "trash", "restore", top / "removed")  # It needs neither.
        verbs = (("snapshot", "create", top), ("clone", top, c.mount / "tree"),
                 ("clone", top / "file", c.mount / "twin"))
        with concurrent.futures.ThreadPoolExecutor(len(verbs)) as pool:
            results = list(pool.map(lambda words: run(CAIRN, *words, check=False), verbs))
        for result in results:
            assert re.search(r"group \d+ is unavailable.*cairn health", result.stderr), result
            assert result.returncode == 1 and "may have succeeded" not in result.stderr, result
        c.start("chunk", 2)
        for words in verbs:
            run(CAIRN, *words)


def change_tree_at_random(generator, top):
    paths = [top / path for path in sorted(describe(top))]
    directories = [top] + [path for path in paths if path.is_dir() and not path.is_symlink()]
    fresh = generator.choice(directories) / generator.choice("abcdef")
    path = generator.choice(paths or [fresh])
    change = generator.choice([
        fresh.mkdir, fresh.mkdir, lambda: fresh.symlink_to("absent/" + path.name),
        lambda: fresh.write_bytes(generator.randbytes(generator.choice([1, 9000]))),
        lambda: fresh.write_bytes(generator.randbytes(10)), lambda: path.rename(fresh),
        lambda: path.rename(fresh), lambda: os.link(path, fresh, follow_symlinks=False),
        lambda: os.truncate(path, 5), lambda: path.chmod(generator.choice([0o700, 0o755])),
        lambda: path.rename(top.parent / "outside"), lambda: (top.parent / "outside").rename(fresh),
        path.unlink, path.rmdir])
    try:
        change()
    except OSError as error:
        assert error.errno not in (errno.EIO, errno.ETIMEDOUT, errno.ESTALE), error


def apply_differences(older, differences, newer):
    """Takes from `newer` only the paths that are told, as a backup tool would."""
    told = {kind: {one["path"]: one for one in differences if one["kind"] == kind}
            for kind in ("removed", "renamed", "created", "modified", "changed")}
    moved = {one["from"]: path for path, one in told["renamed"].items()}

    def place_of(path):
        parent, _, name = path.rpartition("/")
        return moved.get(path) or (f"{place_of(parent)}/{name}" if parent else name)

    result = {place_of(path): older[path] for path in older if path not in told["removed"]}
    result |= {path: older[origin] for origin, path in moved.items()}
    result |= {path: newer[path] for path in told["created"] | told["modified"]}
    return result | {path: (newer[path][0], result[path][1])
                     for path in told["changed"] if path not in ("", ".")}


def applying_the_diff_to_the_older_snapshot_gives_the_newer():
    generator = seeded()
    with cluster(**SMALL) as c:
        top, trees = c.mount / "top", []
        top.mkdir()
        for number in range(int(os.environ.get("CAIRN_ROUNDS", 30))):
            for _ in range(generator.choice([3, 40])):
                change_tree_at_random(generator, top)
            trees.append(describe(top))
            older = generator.randrange(max(0, number - 3), number) if number else None
            live = number and snapshot("diff", top, older, "--json").stdout
            assert describe(take(top, str(number))) == trees[number]
            for text in (live, snapshot("diff", top, older, number, "--json").stdout) \
                    if number else ():
                differences = [json.loads(line) for line in text.splitlines()]
                found = apply_differences(trees[older], differences, trees[number])
                wrong = {path for path in found | trees[number]
                         if found.get(path) != trees[number].get(path)}
                assert not wrong, (older, number, wrong, text)


def a_schedule_prunes_only_its_own_and_the_manual_is_true():
    with cluster(**SMALL) as c:
        manual = (SOURCE / "docs/operations/snapshots.md").read_text()
        (c.mount / "projects/report").mkdir(parents=True)
        (c.mount / "projects/report/draft.txt").write_text("draft")
        (c.mount / "base.img").write_bytes(bytes(16 << 20))
        environment = {**os.environ, "PATH": f"{CAIRN.parent}:{os.environ['PATH']}"}
        for block in re.findall(r"```sh\n(.*?)```", manual, re.S):
            run("sh", "-ec", block.replace("/mnt/cairn", str(c.mount)), env=environment)
        top = c.mount / "top"
        top.mkdir()
        take(top, "by hand")
        snapshot("schedule", top, "--every", "1s", "--keep", "2s")
        seen = set()

        def has_pruned():
            names = [one["name"] for one in listed(top)["snapshots"]]
            seen.update(names)
            return len(seen) > 4 and len(names) == 3 and names[0] == "by hand"

        wait_until(has_pruned, 60, "the schedule to take and prune", backs_off=False)
        changed = snapshot("schedule", top, "--every", "daily", "--at", "02:00", "--keep", "1y",
                           env={**os.environ, "TZ": "Europe/Berlin"}).stdout
        assert re.search(r"at 02:00 Europe/Berlin.*at most 1 snapshot.*prunes \d existing.*until",
                         changed, re.S), changed
        assert "minutes" in snapshot("schedule", top, "--every", "1h", "--keep", "4w,12m").stderr
        assert "has no schedule" in snapshot("schedule", top, "--off").stdout


def commands_wait_for_the_metaserver_as_system_calls_do():
    with cluster(mounts=2, **SMALL) as c:
        (c.mount / "top").mkdir()
        run("sync", c.mount)
        top = c.mounts[1] / "top"
        c.pause("meta", 1)
        commands = [subprocess.Popen([CAIRN, *words], stdout=subprocess.DEVNULL)
                    for words in (["snapshot", "create", top], ["du", top], ["trash", "ls", top],
                                  ["clone", top, top.with_name("clone")])]
        with contextlib.suppress(subprocess.TimeoutExpired):
            commands[0].wait(timeout=4)
        c.resume("meta", 1)
        assert [command.wait(timeout=60) for command in commands] == [0] * 4


if __name__ == "__main__":
    main(a_snapshot_has_what_was_buffered_and_nothing_changes_it,
         ordinary_tools_work_in_a_snapshot, bad_names_and_retentions_are_refused_with_their_cause,
         only_its_owner_on_a_writable_mount_takes_or_removes_one, a_real_entry_named_snapshots_wins,
         an_open_file_of_a_removed_snapshot_becomes_stale, open_files_go_on_through_many_snapshots,
         a_directory_of_a_removed_snapshot_is_stale_and_never_empty,
         a_late_reader_of_a_removed_snapshot_never_gets_live_bytes,
         frozen_trees_and_mounts_that_lag_read_snapshots_and_layers,
         a_silent_writer_is_named_and_keeps_its_session,
         all_that_needs_a_flush_names_the_group_that_does_not_serve,
         applying_the_diff_to_the_older_snapshot_gives_the_newer,
         commands_wait_for_the_metaserver_as_system_calls_do,
         a_schedule_prunes_only_its_own_and_the_manual_is_true)
