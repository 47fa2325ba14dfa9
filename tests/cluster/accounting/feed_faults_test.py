"""The change feed while metaservers are killed, paused and cut off, and catch up by snapshots."""

import errno
import json
import os
import random
import threading

from accounting.books_test import watcher
from caching.delegation_test import assert_same_outcomes
from hand_made import hand_made_cluster
from harness import SOURCE, main, run, scaled, wait_until
from linearizability_network import Network
from metaservers import leader_and_term, wait_whole

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
OPERATIONS = scaled(3000, 100_000, "CAIRN_OPERATIONS")
SHORT_LOG = {"segment_bytes": 65536, "kept_log_bytes": 65536}
DEEPEST = 4
# The place does not suit the change, or the other mount has just changed it.
REFUSALS = {errno.ENOENT, errno.EEXIST, errno.ENOTDIR, errno.EISDIR, errno.ENOTEMPTY, errno.EINVAL,
            errno.EPERM, errno.ESTALE}


def replay(tree, change):
    """`tree` maps each name to an inode, or to such a tree."""
    def entry(path):
        *above, name = path.split("/")[1:]
        directory = tree
        for step in above:
            directory = directory[step]
        return directory, name

    if change["kind"] not in ("created", "removed", "renamed"):
        return
    directory, name = entry(change["path"])
    if change["kind"] == "created":
        assert name not in directory, change
        directory[name] = {} if change["type"] == "directory" else int(change["inode"])
    elif change["kind"] == "removed":
        del directory[name]
    else:
        source, old_name = entry(change["from"])
        directory[name] = source.pop(old_name)


def tree_of(path):
    return {entry.name: tree_of(entry.path) if entry.is_dir() else entry.inode()
            for entry in os.scandir(path)}


def change_something(top, chance):
    """Makes one change at a place that it finds by a random walk, or raises OSError."""
    def descend():
        path = top
        for _ in range(DEEPEST):
            path = path / chance.choice("abcd")
            if chance.random() < 0.2 or not path.is_dir():
                break
        return path

    path = descend()
    if not path.exists():
        return path.mkdir() if chance.random() < 0.4 else path.write_bytes(b"x" * 99)
    choice = chance.random()
    if choice < 0.3:
        new = descend()
        # Otherwise trees would sink deeper and deeper, out of the reach of these walks.
        if len(new.parts) > len(path.parts) and path.is_dir():
            raise OSError(errno.EISDIR, "too deep")
        return path.rename(new)
    if choice < 0.4:
        return path.chmod(0o750)
    if path.is_dir():
        return path.rmdir()
    if choice < 0.41:
        return os.link(path, descend())
    return path.write_bytes(b"y" * chance.randrange(99)) if choice < 0.55 else path.unlink()


def work_at_random(mount, own, chance, failures, has_had_faults):
    """It mostly stays in its own tree, where it has a delegation."""
    left = OPERATIONS // 2
    try:
        while left > 0 or not has_had_faults.is_set():
            top = own if chance.random() < 0.998 else chance.choice("AB")
            try:
                change_something(mount / top, chance)
                left -= 1
            except OSError as error:
                if error.errno not in REFUSALS:
                    raise
    except Exception as error:  # The main thread tells it.
        failures.append(error)


def break_something(c, network, chance, turn):
    """Each kind of fault has its turn, and mostly strikes the leader. Returns what mends it."""
    number = c.leader(60) if turn < 3 or chance.random() < 0.7 else chance.randint(1, 3)
    strike, mend = [(lambda: c.kill("meta", number), lambda: c.start("meta", number)),
                    (lambda: network.isolate(number), network.heal),
                    (lambda: c.pause("meta", number), lambda: c.resume("meta", number))][turn % 3]
    strike()
    wait_until(lambda: leader_and_term(c, but=number), 60, "another leader")
    return mend


def a_tree_rebuilt_from_the_feed_equals_find_and_all_metaservers_agree():
    chance = random.Random(SEED)
    with Network(3) as network, \
            hand_made_cluster(network=network, mounts=2, raft=SHORT_LOG) as c, \
            watcher(c.mounts[1], "--json") as watch:
        lines, failures, faults = [], [], 0
        has_had_faults = threading.Event()
        threading.Thread(target=lambda: lines.extend(watch.stdout), daemon=True).start()
        for top in "AB":
            (c.mount / top).mkdir()
        workers = [threading.Thread(target=work_at_random, daemon=True, args=(
            mount, top, random.Random(chance.random()), failures, has_had_faults))
            for mount, top in zip(c.mounts, "AB")]
        for worker in workers:
            worker.start()
        while workers[0].is_alive():
            mend = break_something(c, network, chance, faults)
            faults += 1
            workers[0].join(3)
            mend()
            wait_whole(c)
            if faults >= 3 and list(c.directory.glob("meta*/data/state-current")):
                has_had_faults.set()
            assert has_had_faults.is_set() or faults < 30, "no snapshot was sent"
            workers[0].join(3)
        assert not failures, failures
        workers[1].join()
        assert not failures, failures
        found = tree_of(c.mount)
        (c.mount / "end").mkdir()
        wait_until(lambda: lines and "/end" in lines[-1], 60, "the watcher to see the end")
        live = [json.loads(line.replace(str(c.mounts[1]), "")) for line in lines]
        rebuilt = {}
        for change in live[:-1]:
            replay(rebuilt, change)
        assert rebuilt == found
        assert [int(change["revision"]) for change in live] == list(range(1, len(live) + 1))
        client = SOURCE / "tests/cluster/feed_client.py"
        streams = {run(*c.inside("hub"), "/usr/bin/python3", client, address, c.directory / "tls",
                       "/", 0, len(live)).stdout for address in c.grpc.values()}
        assert len(streams) == 1 and len(streams.pop().splitlines()) == len(live)
        kept, walked = (json.loads(c.cairn("du", "-s", "--json", c.mount, *more).stdout)
                        for more in ([], ["--walk"]))
        assert kept.pop("allocated_bytes") and kept == walked, (kept, walked)
        assert "all is well" in c.cairn("fsck").stdout
        assert_same_outcomes(c)
        print(f"{len(live)} events, {faults} faults")


if __name__ == "__main__":
    print(f"CAIRN_SEED={SEED}")
    main(a_tree_rebuilt_from_the_feed_equals_find_and_all_metaservers_agree)
