"""What a new user is told on a dev cluster: each answer is true, and says how to go on."""

import json
import os
import re
import socket
import tomllib

from commands.command_tree import all_commands, help_of, verbs_below
from files.layout_test import where, write
from harness import SOURCE, binaries, cluster, main, run, wait_until
from replication.repair_test import server_id

SMALL = {"meta": 1, "chunkservers": 1, "copies": 1}
AS_USER = ["setpriv", "--reuid=1000", "--regid=1000", "--clear-groups"]
TAKE_A_TEXT = [("put",), ("register",), ("txn",), ("queue", "put")]


def cairn(*words, before=(), **options):
    return run(*before, binaries() / "cairn", *words, check=False, **options)


def assert_refused(result, exit_code, text):
    assert result.returncode == exit_code and text in result.stderr, result


def silent_chunkservers(c):
    return [item["subject"] for item in c.health() if item["code"] == "CHUNKSERVER_DOWN"]


def the_readme_kills_a_server_and_is_told_of_the_same_one():
    number = int(re.search(r"cairn dev kill chunk (\d)", (SOURCE / "README.md").read_text())[1])
    with cluster(meta=1, chunkservers=6) as c:
        assert [server_id(c, each) for each in range(1, 7)] == [1, 2, 3, 4, 5, 6]
        write(c.mount / "file", 1 << 20)
        assert c.cairn("dev", "kill", "chunk", number).stdout == f"chunk{number} is killed\n"
        silent = wait_until(lambda: silent_chunkservers(c), 30, "health to miss a server")
        assert silent == [f"chunkserver {number}"], silent


def a_server_with_another_number_is_called_by_both():
    with cluster(meta=1, chunkservers=2, disks=2, copies=1, mounts=0) as c:
        said = c.cairn("dev", "kill", "chunk", 2).stdout
        silent = wait_until(lambda: silent_chunkservers(c), 30, "health to miss a server")
        assert said == f"chunk2 ({silent[0]}) is killed\n", (said, silent)
        assert c.cairn("dev", "start", "chunk", 2).stdout == f"chunk2 ({silent[0]}) is running\n"


def a_restart_is_not_told_as_a_full_copy():
    with cluster(meta=1) as c:
        write(c.mount / "file", 4 << 20)
        c.stop("chunk", 2)
        wait_until(lambda: "COPIES_MISSING" in c.cairn("events").stdout, 60, "the repair to begin")
        c.start("chunk", 2)
        wait_until(lambda: "REPAIRED" in c.cairn("events").stdout, 120, "the repair to end")
        events = c.cairn("events").stdout
        assert re.search(r"COPIES_MISSING .*, at most [\d.]+ MiB to be copied", events), events
        for told in (events, c.cairn("repair", "ls").stdout):
            assert "4.0 MiB compared, 0 B copied" in told, told


def a_new_server_and_a_full_disk_leave_events():
    def told(code):
        return [event["subject"] for event in json.loads(c.cairn("events", "--json").stdout)
                if event["code"] == code]
    with cluster(**SMALL) as c:
        c.give_disks(256)
        write(c.mount / "file", 1 << 20)
        assert told("DISK_FULL") == []
        # Something else than Cairn fills the disk.
        filler = c.directory / "chunk1/filler"
        room = os.statvfs(filler.parent)
        run("fallocate", "--length", room.f_bavail * room.f_frsize - (1 << 20), filler)
        assert wait_until(lambda: told("DISK_FULL"), 30, "the event") == ["chunkserver 1"]
        assert "FULL: Delete files" in c.cairn("health", "--advice").stdout
        filler.unlink()
        wait_until(lambda: told("DISK_HAS_ROOM"), 60, "the room to be told")
        c.cairn("dev", "add", "chunk")
        assert told("SERVER_JOINED") == ["chunkserver 1", "chunkserver 2"]


def a_scrub_ends_with_its_verdict():
    with cluster(**SMALL) as c:
        write(c.mount / "file", 2 << 20)
        told = c.cairn("scrub", "start", "--wait").stdout
        assert told == "read 2.0 MiB on 1 server: all is well\n", told


def a_cluster_grows_as_it_is_advised():
    with cluster(**SMALL) as c:
        write(c.mount / "file", 1 << 20)
        refused = c.cairn("dev", "up", "--chunk", 2, check=False)
        assert_refused(refused, 2, f"'cairn dev add chunk --dir {c.directory}' adds one")
        assert "wipe" not in refused.stderr, refused
        c.cairn("dev", "add", "chunk")
        c.cairn("dev", "up", "--chunk", 2)


def a_pool_counts_the_groups_of_its_older_files():
    with cluster(**SMALL) as c:
        write(c.mount / "file", 1 << 20)
        c.cairn("dev", "add", "chunk")
        wait_until(lambda: c.status()["pools"][0]["earlier"], 60, "a new generation of groups")
        listed = c.cairn("pool", "ls").stdout
        head, row = listed.splitlines()[:2]
        assert row[head.index("GROUPS"):].split()[0] == str(c.status()["groups"]) != "0", listed


def status_tells_what_cairn_stores_and_that_the_cluster_is_down():
    with cluster(**SMALL) as c:
        assert "\n1 inode, " in c.cairn("status").stdout
        write(c.mount / "file", 1 << 20)
        wait_until(lambda: re.search(r"up +1.0 MiB ", c.cairn("status").stdout), 30, "CHUNKS")
        assert re.search(r"groups: \d+ complete, 0 reduced", c.cairn("status").stdout)
        c.down()
        for words in (["status"], ["server", "ls"], ["scrub", "start"]):
            assert_refused(c.cairn(*words, check=False), 5, "the dev cluster is down; "
                           f"start it with 'cairn dev up --dir {c.directory}'")


def a_server_in_use_is_drained_before_it_is_removed():
    with cluster(**SMALL) as c:
        write(c.mount / "file", 1 << 20)
        for kind in ("server", "disk"):
            assert_refused(c.cairn(kind, "remove", 1, check=False), 6,
                           f"placement groups; 'cairn {kind} drain 1 --wait' moves the copies")


def df_names_a_dev_mount_by_one_socket():
    with cluster(chunkservers=1, copies=1) as c:
        (c.mount / "sub").mkdir()
        part = c.root / "part"
        part.mkdir()
        c.cairn("mount", ":/sub", part)
        name = f"unix:{c.directory}/run/meta1.sock"
        assert run("df", "--output=source", c.mount, part).stdout.split()[1:] == \
            [name, f"{name}:/sub"]
        assert_refused(c.cairn("mount", ":/sub", part, check=False), 6, "already")
        # The mount still knows the other metaservers, and the verbs still know the mount.
        c.kill("meta", 1)
        write(part / "file", 1 << 20)
        assert "1 copy" in cairn("where", part / "file").stdout
        c.cairn("dev", "down")
        assert str(c.root) not in run("findmnt").stdout


def du_and_df_take_the_words_of_their_namesakes():
    with cluster(**SMALL) as c:
        write(c.mount / "file", 1 << 20)
        assert cairn("du", cwd=c.mount).stdout.split()[-5:] == ["1.0", "MiB", "1", "1", "."]
        assert cairn("du", "-sh", c.mount).stdout.startswith("SIZE ")
        assert cairn("layout", "show", cwd=c.mount).stdout.startswith(".: new files get 1 copy")
        assert c.cairn("df", "-h").stdout.startswith("DISK ")


def an_ordinary_user_is_told_to_use_sudo():
    with cluster(**SMALL) as c:
        os.chmod(c.root, 0o755)
        # First only the key is closed, and then the whole directory, as it is in root's home.
        for mode in (0o755, 0o700):
            os.chmod(c.directory, mode)
            for words in (["du", "--walk", c.mount], ["copies", c.mount],
                          ["status", "--dir", c.directory]):
                assert_refused(cairn(*words, before=AS_USER), 4,
                               "this command requires an administrator's certificate; use sudo")


def a_closed_fuse_device_is_named():
    with cluster(**SMALL, mounts=0) as c:
        closed = c.root / "closed"
        closed.touch(0o000)
        point = c.root / "point"
        point.mkdir()
        # In a mount namespace of its own, and without the right to ignore the modes of files.
        shut_out = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /dev/fuse && exec "$@"',
                    closed, "setpriv", "--bounding-set=-dac_override", "--inh-caps=-dac_override"]
        refused = cairn("dev", "up", "--dir", c.directory, "--mount", point, before=shut_out)
        assert_refused(refused, 4,
                       f"the servers are running, but {point} is not mounted: "
                       "no permission to open /dev/fuse")
        assert_refused(cairn("mount", "--dir", c.directory, point, before=shut_out), 4,
                       f"{point} cannot be mounted: no permission to open /dev/fuse")


def a_peer_that_leaves_during_the_handshake_is_logged_as_that():
    with cluster(**SMALL, mounts=0) as c:
        port = tomllib.loads((c.directory / "cluster.toml").read_text())["meta1"]["frames"]
        with socket.create_connection(("127.0.0.1", port), timeout=30) as peer:
            peer.sendall(b"\x16\x03\x01")  # This is how the first record of TLS begins.
        log = c.directory / "log/meta1.log"
        wait_until(lambda: "connection refused" in log.read_text(), 30, "the line in the log")
        assert "the peer closed the connection during the handshake" in log.read_text(), \
            log.read_text()


def mistakes_are_answered_with_what_was_meant():
    with cluster(**SMALL, mounts=0) as c:
        assert_refused(cairn("dev", "up", "--dir", c.root / "other", "--chunk", 2), 2,
                       "--copies 3 (the default) needs 3 chunkservers, not 2; add --copies 2")
        assert_refused(c.cairn("layout", "set", c.root, "--chunk-size", "64MB", check=False), 2,
                       "64MB: must be a power of two from 1M to 64M")
        for refused in (c.cairn("mount", "/scratch", c.root, check=False),
                        run(binaries() / "cairn-fuse", "/scratch", c.root, check=False)):
            assert_refused(refused, 2, "did you mean ':/scratch'?")


def a_configuration_that_cannot_be_meant_fails_the_check():
    with cluster(**SMALL, mounts=0) as c:
        for kind, line in (("chunkserver", 'host = "node1:7410"'), ("client", 'tls.key = ""'),
                           ("chunkserver", 'directory = "~/cairn"')):
            file = c.root / f"{kind}.toml"
            file.write_text(f'metaservers = ["node1"]\n{line}\n')
            assert_refused(cairn("config", "check", "--file", file), 2, f"{file}:2: {line} ")
        for file in ("client.toml", "meta1/metaserver.toml", "chunk1/chunkserver.toml"):
            assert cairn("config", "check", "--file", c.directory / file).returncode == 0


def the_help_has_groups_and_plain_words():
    assert "\nServers and disks:\n  server " in help_of(()), help_of(())
    assert len(verbs_below(())) > 30
    for verb in all_commands():
        text = help_of(verb)
        assert not re.search(r"\bU?INT\b|Needs:|REQUIRED|[Bb]irth|Its frames", text), text
        # The parser calls the value of an option TEXT if nobody has given it a name.
        assert not re.search(r"-[\w-]+ TEXT" if verb in TAKE_A_TEXT else "TEXT", text), text


def a_layout_reaches_subdirectories_only_when_asked():
    with cluster(meta=1) as c:
        top, beside = c.mount / "top", c.mount / "beside"
        top.mkdir()
        beside.mkdir()
        c.cairn("layout", "set", top, "--copies", 1, "--chunk-size", "1M")
        (top / "sub").mkdir()
        (top / "link").symlink_to(beside)
        told = c.cairn("layout", "set", top, "--copies", 2).stdout
        assert told.splitlines()[1:] == \
            ["1 subdirectory keeps its own layout (1 copy); -R sets subdirectories too"], told
        write(top / "sub/old", 1 << 20)
        (top / "sub/a/b").mkdir(parents=True)
        told = json.loads(c.cairn("layout", "set", top, "--copies", 2, "--json").stdout)
        assert told["subdirectories"]["set"] == "0" != told["subdirectories"]["differing"], told

        told = c.cairn("layout", "set", "-R", top, "--copies", 2).stdout
        assert told.splitlines()[1:] == ["also applied to 3 subdirectories"], told
        write(top / "sub/a/b/new", 1 << 20)
        new = where(c, top / "sub/a/b/new")
        assert (new["copies"], new["layout"]["chunk_size"]) == (2, 1 << 20), new
        assert [where(c, path)["copies"] for path in (top / "sub/old", beside)] == [1, 3]
        assert len(c.cairn("layout", "set", top, "--copies", 2).stdout.splitlines()) == 1

        c.cairn("layout", "set", "-R", top, "--inherit")
        assert "cluster default" in c.cairn("layout", "show", top / "sub/a/b").stdout


def a_layout_does_not_reach_into_another_mount():
    with cluster(**SMALL) as c:
        for name in ("top/point", "top/plain", "beside/inner"):
            (c.mount / name).mkdir(parents=True)
        point = c.mount / "top/point"
        bound = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" "$1" && shift && exec "$@"',
                 c.mount / "beside", point]
        assert_refused(cairn("layout", "set", "-R", c.mount / "top", "--chunk-size", "1M",
                             before=bound), 7, f"skipped {point}: is a mount point")
        sizes = [where(c, c.mount / name)["layout"]["chunk_size"] >> 20
                 for name in ("top/plain", "beside", "beside/inner")]
        assert sizes == [1, 16, 16], sizes


def maintenance_does_not_block_the_first_write():
    with cluster(**SMALL) as c:
        c.cairn("server", "maintenance", 1, "--for", "1s")
        write(c.mount / "file", 1 << 20)
        assert run(binaries() / "cairn", "sync", c.mount, check=False).returncode == 0


if __name__ == "__main__":
    main(the_readme_kills_a_server_and_is_told_of_the_same_one,
         a_server_with_another_number_is_called_by_both,
         a_restart_is_not_told_as_a_full_copy,
         a_new_server_and_a_full_disk_leave_events,
         a_scrub_ends_with_its_verdict,
         a_cluster_grows_as_it_is_advised,
         a_pool_counts_the_groups_of_its_older_files,
         status_tells_what_cairn_stores_and_that_the_cluster_is_down,
         a_server_in_use_is_drained_before_it_is_removed,
         df_names_a_dev_mount_by_one_socket,
         du_and_df_take_the_words_of_their_namesakes,
         an_ordinary_user_is_told_to_use_sudo,
         a_closed_fuse_device_is_named,
         a_peer_that_leaves_during_the_handshake_is_logged_as_that,
         mistakes_are_answered_with_what_was_meant,
         a_configuration_that_cannot_be_meant_fails_the_check,
         the_help_has_groups_and_plain_words,
         a_layout_reaches_subdirectories_only_when_asked,
         a_layout_does_not_reach_into_another_mount,
         maintenance_does_not_block_the_first_write)
