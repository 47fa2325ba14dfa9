"""What a new operator does, rightly or wrongly, and what the servers say about it."""

import json
import os
import re

from hand_made import hand_made_cluster
from harness import main, wait_until
from recovery.backup_test import add_chunkserver, log_of, wait_for_disks, write_at
from replication.repair_test import server_id


def wait_for_output(c, words, pattern):
    wait_until(lambda: re.search(pattern, c.cairn(*words, check=False).stdout), 60,
               f"cairn {' '.join(words)} to print {pattern}")


def refusal_of(c, number):
    c.start("chunk", number)
    assert c.processes[f"chunk{number}"].wait(30) != 0
    return log_of(c, f"chunk{number}").splitlines()[-1]


def the_life_of_a_server_is_told():
    with hand_made_cluster(chunkservers=2, copies=2) as c:
        for number in range(8):
            write_at(c.mount / str(number), 0, os.urandom(50000))
            (c.mount / str(number)).read_bytes()
        with open(c.mount / "0", "rb"):
            wait_until(lambda: c.status()["sessions"][0]["open_files"] == "1", 60, "one open file")

        server = server_id(c, 2)
        c.cairn("server", "drain", server)
        assert "DRAIN_STUCK" in c.health_codes(), c.health()
        c.cairn("server", "undrain", server)
        assert "DRAIN_STUCK" not in c.health_codes()
        wait_for_output(c, ["events"], rf"SERVER_DRAINING +chunkserver {server} +drain requested "
                        r"by admin-test from \S*127.0.0.1")

        c.kill("chunk", 2)
        wait_for_output(c, ["events"], rf"SERVER_DOWN +chunkserver {server} ")
        wait_for_output(c, ["scrub", "status"], rf"\n{server} +down +- ")
        scrubs = json.loads(c.cairn("scrub", "status", "--json").stdout)["servers"]
        assert [each["server"] for each in scrubs if not each["up"]] == [server]
        c.cairn("meta", "transfer-leader", "--wait")
        c.start("chunk", 2)
        wait_for_output(c, ["events"], r"(?s)SERVER_DOWN.*LEADER_ELECTED.*SERVER_UP")
        c.wait_healthy()

        c.start("chunk", add_chunkserver(c))
        for words in (["status"], ["repair", "ls"]):
            wait_for_output(c, words, r"FILLING disk 3: \d+ %, \d+ of about \d+ placement groups")
        wait_until(lambda: "rebalance" not in c.status(), 180, "the new disk to be filled")

        c.cairn("server", "drain", server, "--wait", timeout=300)
        c.cairn("server", "remove", server)
        c.kill("chunk", 2)
        assert f"server {server} was removed from this cluster; give the" in refusal_of(c, 2)
        wait_for_output(c, ["events"], r"SERVER_REMOVED .* removed by admin-test")
        c.meta_hash()


def a_server_that_is_set_up_wrongly_says_what_to_do():
    with hand_made_cluster(metaservers=1, mounts=0) as c:
        assert "(see 'ss -lnp')" in refusal_of(c, add_chunkserver(c, listen=c.chunks[1]))

        used = add_chunkserver(c)
        (c.directory / f"chunk{used}/data/chunks").mkdir(parents=True)
        assert "Choose another directory, and keep this one" in refusal_of(c, used)
        assert "the directory of a new disk is not empty" in log_of(c, f"chunk{used}")

        # It listens on another address, as if on another machine, under the name of the first.
        c.start("chunk", add_chunkserver(c, listen=c.chunks[1].replace("127.0.0.1", "127.0.0.2")))
        wait_for_disks(c, 2)
        wait_for_output(c, ["health"], "HOST_CLASH")

        # A network namespace without interfaces keeps the lookup on this machine.
        nameless = add_chunkserver(c, host="nowhere.invalid", listen="0.0.0.0:7410")
        c.inside = lambda name: ["unshare", "--net"]
        c.start("chunk", nameless)
        wait_until(lambda: "a name in 'host' does not resolve" in log_of(c, f"chunk{nameless}"), 30,
                   "the warning")


if __name__ == "__main__":
    main(the_life_of_a_server_is_told, a_server_that_is_set_up_wrongly_says_what_to_do)
