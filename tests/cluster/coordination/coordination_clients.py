"""The programs that coordination_faults_test.py runs on its mounts.

  coordination_clients.py count|transfer|work DIRECTORY [SUCCESSES SEED]
"""

import json
import pathlib
import random
import sys
import time

from python_module import cairn

ACCOUNTS = [f"account{number}" for number in range(10)]
TOTAL = 1000


def recorded(history, record, action):
    """Returns what the action returns, or None. A refusal must have had no effect."""
    record["invoked"], value = time.monotonic_ns(), None
    try:
        value, record["outcome"] = action(), "ok"
    except cairn.ConditionFailed:
        record["outcome"] = "failed"
    except cairn.OutcomeUnknown:
        record["outcome"] = "unknown"
    except OSError as error:
        record["outcome"] = f"refused: {error.strerror}"
    record["returned"] = time.monotonic_ns()
    history.append(record)
    return value


def add_one(history, directory, chance):
    """No two swaps write the same value."""
    read = {"kind": "get"}
    old = recorded(history, read, lambda: cairn.get(directory / "counter"))
    if not old:
        return None
    read["old"] = old.data.decode()
    new = f"{int(old.data.split()[0]) + 1} {chance.getrandbits(64):x}"
    return recorded(history, {"kind": "swap", "old": read["old"], "new": new},
                    lambda: cairn.put(directory / "counter", new, if_tag=old.tag))


def transfer(history, directory, chance):
    read = {"kind": "get"}
    files = recorded(history, read, lambda: cairn.get_all(directory, ACCOUNTS))
    if files is None:
        return None
    read["sum"] = sum(int(files[name].data) for name in ACCOUNTS)
    change, amount = cairn.transaction(directory), chance.randint(1, 50)
    for name, gain in zip(chance.sample(ACCOUNTS, 2), (amount, -amount)):
        change.if_tag(name, files[name].tag).put(name, str(int(files[name].data) + gain))
    return recorded(history, {"kind": "swap"}, change.commit)


def repeat(operation, directory, successes, seed):
    history, chance = [], random.Random(seed)
    while successes > 0:
        successes -= bool(operation(history, directory, chance))
    json.dump(history, sys.stdout)


def work(directory):
    """Each result gets a name of its own, so a second one would show. It ends with its mount."""
    queue, job = cairn.Queue(directory / "jobs", base=directory), None
    while True:
        try:
            job = queue.take(acknowledge=job)
            if job.data.startswith(b"poison"):
                job = job.release()
            else:
                job.result.put(f"results/{job.data.decode()}-", "", sequential=True)
        except (cairn.LockLost, cairn.OutcomeUnknown):
            job = queue.close()
        except OSError:
            return


if __name__ == "__main__":
    mode, place, *numbers = sys.argv[1:]
    if mode == "work":
        work(pathlib.Path(place))
    else:
        repeat({"count": add_one, "transfer": transfer}[mode], pathlib.Path(place),
               *map(int, numbers))
