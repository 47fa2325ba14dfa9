"""Metrics, probes, the dashboard's JSON and the verbs that watch, on a real cluster."""

import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import tarfile

from harness import SOURCE, binaries, cluster, main, run, wait_until
from http_pages import free_port, get, get_json, metrics, origins, total
from python_module import cairn

MEBIBYTE = 1 << 20


def store(path, size):
    with open(path, "wb") as file:
        file.write(os.urandom(size))
        file.flush()
        os.fsync(file.fileno())


@contextlib.contextmanager
def measured_mount(made):
    """A second mount, with its metrics at the origin that is returned with it."""
    place, port = made.root / "measured", free_port()
    place.mkdir()
    made.cairn("mount", place, "-o", f"metrics={port}")
    try:
        yield place, f"http://127.0.0.1:{port}"
    finally:
        run(binaries() / "cairn", "umount", place)


def metrics_count_what_happened_and_the_manual_lists_them():
    with cluster(mounts=0) as made, measured_mount(made) as (place, mount):
        servers = origins(made)
        store(place / "file", 8 * MEBIBYTE)
        leader = servers[f"meta{made.leader()}"]
        complete = 'cairn_data_bytes{present="3",wanted="3"}'
        wait_until(lambda: metrics(leader).get(complete) == 8 * MEBIBYTE, 30, "the data")
        made.cairn("quota", "set", place, "--bytes", "1G")
        wait_until(lambda: total(metrics(leader), "cairn_quota_used_bytes") == 8 * MEBIBYTE, 30,
                   "the use of the quota")
        with cairn.Queue.create(place / "jobs") as queue:
            queue.put_all(["first", "second"])
        wait_until(lambda: total(metrics(leader), "cairn_queue_jobs") == 2, 30, "the jobs")
        run(binaries() / "cairn", "mirror", "add", place, "nightly")
        wait_until(lambda: "cairn_mirror_age_seconds" in str(metrics(leader)), 30, "the mirror")
        scraped = {name: metrics(origin) for name, origin in {**servers, "mount": mount}.items()}
        assert scraped["mount"]["cairn_mount_written_bytes_total"] == 8 * MEBIBYTE
        syncs = 'cairn_mount_request_duration_seconds_count{operation="fsync"}'
        assert scraped["mount"][syncs] == 1
        for name in ("chunk1", "chunk2", "chunk3"):
            assert total(scraped[name], "cairn_disk_written_bytes_total") >= 8 * MEBIBYTE
        # Only the leader speaks for the cluster, so a sum over all servers is right.
        assert sum(total(values, "cairn_disk_up") for values in scraped.values()) == 3
        assert sum(total(values, "cairn_raft_is_leader") for values in scraped.values()) == 1

        made.kill("chunk", 2)
        down = 'cairn_health_items{code="CHUNKSERVER_DOWN",severity="warning"}'
        wait_until(lambda: metrics(leader).get(down) == 1, 30, "the health code")
        names = {re.match(r"\w+?(?=(_bucket|_count|_sum)?(\{|$))", series)[0]
                 for values in [*scraped.values(), [down]] for series in values}
        manual = (SOURCE / "docs/operations/monitoring.md").read_text()
        listed = set(re.findall(r"`((?:cairn|process)_[a-z0-9_]+)`", manual))
        listed.remove("cairn_disk_slow_ratio")  # No disk is slow here.
        assert names == listed, names ^ listed
        made.start("chunk", 2)


def led_overview(origin):
    """Returns an empty one while no leader answers."""
    status, text, _ = get(origin + "/api/v1/overview")
    return json.loads(text) if status == 200 and json.loads(text)["led"] else {}


def every_metaserver_tells_the_leaders_view_and_keeps_the_history():
    with cluster() as made:
        servers = origins(made)
        leader = made.leader()
        followers = [servers[f"meta{number}"] for number in (1, 2, 3) if number != leader]
        store(made.mount / "secret-name", 4 * MEBIBYTE)

        def written(origin):
            seconds = get_json(origin + "/api/v1/history")["seconds"]
            return sum(sample["rates"]["written_bytes_per_second"] for sample in seconds)
        for origin in followers:
            wait_until(lambda: written(origin) > 0, 30, "the write in the history")
            wait_until(lambda: len(led_overview(origin).get("dashboards", [])) == 3, 30,
                       "it to know the others")
            overview = wait_until(lambda: led_overview(origin), 30, "the leader's word")
            assert overview["status"]["file_bytes"] == made.status()["file_bytes"]
            assert "secret-name" not in json.dumps(overview)
        url = followers[0] + "/api/v1/events"
        assert get(url + "?after=x")[0] == 400
        assert "Access-Control-Allow-Origin" not in get(url, Origin="http://example.org")[2]

        made.kill("meta", leader)
        dead = servers[f"meta{leader}"]
        wait_until(lambda: [item["code"] for item in led_overview(followers[0]).get("health", [])]
                   == ["META_DOWN"], 90, "a new leader that misses only the old one")
        assert written(followers[0]) > 0
        assert get(url, Origin=dead)[2]["Access-Control-Allow-Origin"] == dead

        second = made.leader()
        made.kill("meta", second)
        last = next(origin for origin in followers if origin != servers[f"meta{second}"])
        wait_until(lambda: get(last + "/readyz")[0] == 503, 30, "the last one not to be ready")
        wait_until(lambda: get(servers["chunk1"] + "/readyz")[0] == 503, 30, "a lease to end")
        assert get(last + "/livez")[0] == 200
        assert metrics(last)['cairn_health_items{code="META_NO_QUORUM",severity="error"}'] == 1
        made.up()


def a_server_whose_http_port_is_taken_works_without_it():
    with cluster(meta=1, chunkservers=1, copies=1) as made, socket.socket() as other:
        made.stop("chunk", 1)
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        other.bind(("127.0.0.1", int(origins(made)["chunk1"].rsplit(":", 1)[1])))
        other.listen()
        made.up()
        store(made.mount / "file", MEBIBYTE)
        assert "running without the HTTP port" in (made.directory / "log/chunk1.log").read_text()


def top_names_the_busy_mount_directory_and_disks():
    with cluster(mounts=2) as made:
        busy = made.mounts[1] / "a/busy"
        busy.mkdir(parents=True)
        loop = "while :; do dd if=/dev/zero of=f bs=64k count=4 conv=fsync,notrunc 2>&-; done"
        with subprocess.Popen(["sh", "-c", loop], cwd=busy) as writer:
            try:
                def shows_it():
                    top = json.loads(made.cairn("top", "--once", "--json").stdout)
                    writing = [[row.get("mount_point") or row.get("path") or row.get("disk")
                                for row in top[table] if row["rates"]["written_bytes_per_second"]]
                               for table in ("mounts", "directories", "disks")]
                    return writing == [[str(made.mounts[1])], ["/a/busy"], [1, 2, 3]]
                wait_until(shows_it, 60, "top to show the writer")

                def shows_latency():
                    top = json.loads(made.cairn("top", "--once", "--json").stdout)
                    return all(any(int(row.get("latency", {}).get("p99_us", 0)) for row in rows)
                               for rows in (top["mounts"], top["disks"]))
                wait_until(shows_latency, 60, "top to show latency")
                words = " ".join(made.cairn("top", "--once").stdout.split())
                assert words.count("WRITTEN/S MEAN P99 WAITING OLDEST") == 2, words
            finally:
                writer.kill()
        wait_until(lambda: made.cairn("top", "--once").stdout.startswith("0 operations/s"), 30,
                   "top to show that it is over")


def du_agrees_with_a_walk_also_before_the_mount_has_committed():
    with cluster(meta=1, chunkservers=1, copies=1) as made:
        top = made.mount / "top"
        odd = top / os.fsdecode(b"odd \xff\"name")
        for directory in (top / "a/b/c", odd):
            directory.mkdir(parents=True)
        for number in range(300):
            (top / "a/b" / str(number)).write_bytes(b"x" * number)
        store(odd / "large", 3 * MEBIBYTE)
        os.link(odd / "large", odd / "again")
        (top / "link").symlink_to("a")
        sums = json.loads(made.cairn("du", top, "--json").stdout)
        assert (sums["bytes"], sums["files"], sums["directories"]) == (
            str(3 * MEBIBYTE + sum(range(300))), "302", "5"), sums
        assert [(each["path"], each["files"]) for each in sums["subdirectories"]] == [
            (f'{top}/odd ?"name', "1"), (f"{top}/a", "300")]
        assert "not a directory" in made.cairn("du", top / "a/b/1", check=False).stderr


def bench_measures_both_places_and_leaves_nothing():
    with cluster(meta=1, chunkservers=1, copies=1) as made:
        local = made.root / "local"
        local.mkdir()
        result = run(binaries() / "cairn", "bench", made.mount, "--local", local, "--seconds", 2,
                     "--json")
        rows = json.loads(result.stdout)
        assert len(rows) == 8, rows
        assert all(row["per_second"] > 0 and row["local_per_second"] > 0 for row in rows), rows
        assert all("progress" in json.loads(line) for line in result.stderr.splitlines())
        assert not os.listdir(made.mount) and not os.listdir(local)


def a_bundle_has_every_server_and_no_key_and_names_what_is_missing():
    with cluster(mounts=0, disks=2) as made:
        chunk = f"chunk{made.status()['chunkservers'][-1]['chunkserver']}"
        for server in ("meta2", chunk):
            made.cairn("log", "level", server, "debug", "--for", "5m")
        assert "meta1, meta2" in made.cairn("log", "level", "x", "info", check=False).stderr

        def bundle(name, exit_code):
            result = made.cairn("debug", "bundle", made.root / name, check=False)
            assert result.returncode == exit_code, result
            with tarfile.open(made.root / name) as archive:
                return {member.name.split("/", 1)[1]: archive.extractfile(member).read().decode()
                        for member in archive if member.isfile()}
        files = bundle("whole.tar.gz", 0)
        assert sum(name.endswith("/metrics.txt") for name in files) == 6, sorted(files)
        assert {name for name, text in files.items() if name.endswith("/log.txt")
                and "log level changed" in text} == {"meta2/log.txt", f"{chunk}/log.txt"}
        assert "http_listen = 127.0.0.1" in files["meta1/configuration.txt"]
        assert json.loads(files["cluster/status.json"])["cluster_id"]
        secrets = [key.read_text().splitlines()[1] for key in made.directory.glob("tls/*.key")]
        assert secrets and not any(secret in "".join(files.values()) for secret in secrets)
        assert made.cairn("debug", "bundle", made.root / "whole.tar.gz", check=False).returncode

        made.kill_all_servers()
        files = bundle("partial.tar.gz", 7)
        assert "no metaserver is reachable" in files["missing.txt"] and files["host/meta1.log"]


def an_interrupted_bundle_leaves_no_file():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=0) as made:
        scratch = made.root / "scratch"
        scratch.mkdir()
        made.cairn("dev", "pause", "meta", 1)  # Each question of the bundle now takes a while.
        with subprocess.Popen([binaries() / "cairn", "debug", "bundle", scratch / "b.tar.gz",
                               "--dir", made.directory], stderr=subprocess.PIPE, text=True,
                              env=os.environ | {"TMPDIR": str(scratch)}) as process:
            assert process.stderr.readline().startswith("reading the state: [")
            assert len(os.listdir(scratch)) == 2
            process.send_signal(signal.SIGINT)
            assert process.wait(60) == 130
        assert not os.listdir(scratch)
        made.cairn("dev", "resume", "meta", 1)


def progress_is_a_bar_only_if_standard_error_is_a_terminal():
    with cluster(meta=1, chunkservers=1, copies=1) as made:
        store(made.mount / "file", MEBIBYTE)  # With placement groups, a snapshot waits for leases.
        save = [binaries() / "cairn", "meta", "backup", "save", made.root / "snapshot",
                "--dir", made.directory]
        screen, terminal = os.openpty()
        piped = subprocess.run(save, stdout=terminal, stderr=subprocess.PIPE, check=True).stderr
        assert re.match(rb"[a-z ]+: \[[#-]{20}\]", piped) and b"\x1b" not in piped, piped
        subprocess.run(save, stdout=subprocess.PIPE, stderr=terminal, check=True)
        os.close(terminal)
        shown = b""
        with contextlib.suppress(OSError):  # A closed terminal ends with EIO.
            while more := os.read(screen, 4096):
                shown += more
        os.close(screen)
        assert re.search(rb"\r\x1b\[K[a-z ]+: \[[#-]{20}\]", shown), shown


if __name__ == "__main__":
    main(metrics_count_what_happened_and_the_manual_lists_them,
         every_metaserver_tells_the_leaders_view_and_keeps_the_history,
         a_server_whose_http_port_is_taken_works_without_it,
         top_names_the_busy_mount_directory_and_disks,
         du_agrees_with_a_walk_also_before_the_mount_has_committed,
         bench_measures_both_places_and_leaves_nothing,
         a_bundle_has_every_server_and_no_key_and_names_what_is_missing,
         an_interrupted_bundle_leaves_no_file,
         progress_is_a_bar_only_if_standard_error_is_a_terminal)
