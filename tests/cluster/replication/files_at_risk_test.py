"""Health, fsck, the page and a removal name the files that lack copies, before anything is lost."""

import contextlib
import json
import os
import re
import shutil
import subprocess

from browser import open_page
from harness import binaries, cluster, main, run, wait_until
from http_pages import get, origins
from replication.repair_test import server_id

SIZE = 64 << 10


def store(directory, count):
    """Each file is one chunk."""
    directory.mkdir(parents=True, exist_ok=True)
    for number in range(count):
        with open(directory / f"secret{number}", "wb") as file:
            file.write(os.urandom(SIZE))
            os.fsync(file)


def names_on(c, number, directory):
    """The files that have a chunk on that chunkserver, by the contents of its disk."""
    chunks = {path.read_bytes()[:SIZE] for path in c.chunk_files(number)}
    return {f"/{path.relative_to(c.mount)}" for path in directory.iterdir()
            if path.read_bytes() in chunks}


def found_files(c, code):
    def finished():
        items = [item["files"] for item in c.health() if item["code"] == code]
        return items and items[0]["complete"] and not items[0]["searching"] and items[0]
    return wait_until(finished, 30, f"the files of {code}")


def listed(c, *words, exit_code=0):
    answer = c.cairn(*words, "--json", check=False)
    assert answer.returncode == exit_code, answer
    document = json.loads(answer.stdout)
    assert document["complete"], document
    return {file["path"] for file in document["files"]}


def unreadable_files_are_named_before_anything_is_given_up():
    with cluster(meta=1, chunkservers=2, copies=1) as c:
        store(c.mount / "data", 60)
        server, names = server_id(c, 2), names_on(c, 2, c.mount / "data")
        assert 10 < len(names) < 60, names
        amount = rf"[\d.]+ [KM]iB in {len(names)} files"
        c.kill("chunk", 2)
        files = found_files(c, "LOST")
        assert (int(files["files"]), int(files["bytes"])) == (len(names), len(names) * SIZE), files
        assert len(files["paths"]) == 10 and set(files["paths"]) <= names, files

        wait_until(lambda: "--give-up" in c.cairn("server", "remove", server, check=False).stderr,
                   30, "the server's lease to end")
        for words, code in ((["health"], 0), (["fsck"], 7), (["server", "remove", server], 6)):
            answer = c.cairn(*words, check=False)
            text = answer.stdout + answer.stderr
            print(text)
            assert answer.returncode == code and re.search(amount, text), answer
            assert re.findall(r"/data/\w+", text) == files["paths"], answer
            assert f"and {len(names) - 10} more" in text, answer
        assert all(line.startswith(("SEVERITY", "error", "warning"))
                   for line in c.cairn("health").stdout.splitlines())
        checked = json.loads(c.cairn("fsck", "--json", check=False).stdout)
        assert int(checked["files_at_risk"][0]["bytes"]) == len(names) * SIZE, checked
        assert listed(c, "copies", "--only", "unreadable") == names
        for verb in ("server", "disk"):
            assert listed(c, verb, "remove", server, "--dry-run", exit_code=6) == names

        groups = re.search(r"--give-up (\d+)", text)[1]
        rehearsal = c.cairn("server", "remove", server, "--give-up", groups, "--dry-run",
                            check=False)
        assert re.search("would be lost: " + amount, rehearsal.stdout), rehearsal
        c.cairn("server", "remove", server, "--give-up", groups)
        files = found_files(c, "LOST")
        assert (files["risk"], int(files["files"])) == ("RISK_GIVEN_UP", len(names)), files


def last_copies_and_poorer_layouts_are_listed():
    with cluster(meta=1, chunkservers=2, copies=2) as c:
        (c.mount / "scratch").mkdir()
        c.cairn("layout", "set", c.mount / "scratch", "--copies", 1)
        store(c.mount / "scratch", 1)
        store(c.mount / "kept", 2)
        assert listed(c, "copies", c.mount / "kept") == set()
        assert listed(c, "copies", c.mount / "scratch") == set()
        moved = (c.mount / "scratch/secret0").rename(c.mount / "kept/moved")
        assert listed(c, "copies", f"{c.mount}/kept/") == {str(moved)}
        print(c.cairn("copies", c.mount / "kept").stdout)
        spare = 1 if "/kept/moved" in names_on(c, 2, c.mount / "kept") else 2
        dry_run = ("disk", "remove", server_id(c, spare), "--dry-run")
        wait_until(lambda: "nothing would be lost" in c.cairn(*dry_run, check=False).stdout, 30,
                   "the disk to report its empty groups")
        c.kill("chunk", spare)
        last = {"/kept/secret0", "/kept/secret1"}
        assert set(found_files(c, "LAST_COPY")["paths"]) == last
        assert listed(c, "copies", "--only", "last-copy") == last
        assert listed(c, "copies", "--only", "layout") == {"/kept/moved"}
        assert listed(c, "copies") == last | {"/kept/moved"}


def a_file_that_the_walk_misses_is_not_called_safe():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        store(c.mount, 1)
        wait_until(lambda: int(c.status()["chunkservers"][0]["stored_bytes"]) > 0, 30,
                   "the disk to report its chunk")
        with open(c.mount / "secret0", "rb"):
            (c.mount / "secret0").unlink()
            c.empty_trash()
            answer = c.cairn("disk", "remove", server_id(c, 1), "--dry-run", check=False)
        assert answer.returncode == 6 and "no affected files" in answer.stdout, answer


def a_server_that_a_new_leader_has_not_heard_is_not_up_yet():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        store(c.mount, 1)
        c.stop("chunk", 1)
        c.stop("meta", 1)
        c.start("meta", 1)
        assert found_files(c, "NOT_UP_YET")["paths"] == ["/secret0"]
        assert "LOST" not in c.health_codes()
        c.start("chunk", 1)
        c.wait_healthy()


def health_by_client_certificate(c):
    tls = c.root / "client-tls"
    tls.mkdir()
    shutil.copy(c.directory / "tls/ca.crt", tls)
    for kind in ("crt", "key"):
        shutil.copy(c.directory / f"tls/client.{kind}", tls / f"admin.{kind}")
    address = c.meta_ls()["members"][0]["grpc"]
    return run(binaries() / "cairn", "health", "--cluster", address, "--tls-dir", tls).stdout


@contextlib.contextmanager
def metaserver_without_http_paths(c):
    """`cairn dev start` would write the configuration anew."""
    c.stop("meta", 1)
    config = c.directory / "meta1/metaserver.toml"
    config.write_text(config.read_text().replace("http_paths = 10\n", ""))
    with subprocess.Popen([binaries() / "cairn-metaserver", "--config", config]) as server:
        try:
            yield
        finally:
            server.kill()


def paths_are_shown_only_to_those_who_may_see_them():
    with cluster(meta=1, chunkservers=2, copies=2) as c, open_page() as page:
        store(c.mount, 1)
        c.kill("chunk", 2)
        found_files(c, "LAST_COPY")
        text = health_by_client_certificate(c)
        assert "64.0 KiB in 1 file" in text and "secret" not in text, text
        origin = origins(c)["meta1"]
        page.do("open", origin)
        page.wait_for(".files-at-risk", "64.0 KiB in 1 file. /secret0")

        with metaserver_without_http_paths(c):
            page.wait_for(".files-at-risk", "64.0 KiB in 1 file. Run “cairn health” to list")
            for route in ("/api/v1/overview", "/api/v1/events", "/metrics"):
                assert "secret" not in get(origin + route)[1], route


if __name__ == "__main__":
    main(unreadable_files_are_named_before_anything_is_given_up,
         last_copies_and_poorer_layouts_are_listed,
         a_file_that_the_walk_misses_is_not_called_safe,
         a_server_that_a_new_leader_has_not_heard_is_not_up_yet,
         paths_are_shown_only_to_those_who_may_see_them)
