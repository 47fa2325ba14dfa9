"""The recipes of docs/operations/mirrors.md, with the real restic and borg."""

import contextlib
import os
import re
import socket
import subprocess
import time

from harness import SOURCE, cluster, main, run, wait_until
from http_pages import free_port
from mirrors.copy_test import SMALL
from mirrors.second_site_test import run_script, scripts_of
from mirrors.trees import MIB, cairn, describe, overwrite_unnoticed

RCLONE = os.environ.get("CAIRN_RCLONE", SOURCE / "build/conda/envs/rclone/bin/rclone")
FILES = 50


@contextlib.contextmanager
def s3_server(directory):
    port = free_port()
    (directory / "backups").mkdir(parents=True)
    server = subprocess.Popen([RCLONE, "serve", "s3", "--config=", "--quiet", directory,
                               f"--addr=127.0.0.1:{port}", "--auth-key=key,secret"])

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    try:
        wait_until(listens, 60, "the S3 server")
        yield f"s3:http://127.0.0.1:{port}/backups"
    finally:
        server.kill()
        server.wait()


def make_projects(c):
    top = c.mount / "projects"
    (top / "data").mkdir(parents=True)
    for number in range(FILES):
        (top / f"data/{number}").write_bytes(os.urandom(16_000))
    (top / "large").write_bytes(os.urandom(5 * MIB))
    os.link(top / "large", top / "link")
    (top / "symlink").symlink_to("large")
    os.setxattr(top / "large", "user.note", b"kept")
    return top


def assert_restored(source, restored):
    wanted, found = describe(source), describe(restored)
    for each in (wanted, found):
        del each["."], each["./symlink"]  # restic gives neither its time.
    assert found == wanted, [path for path in wanted if found.get(path) != wanted[path]]
    assert os.readlink(restored / "symlink") == "large"


def follow_recipe(c, program, environment, reread_files):
    top = make_projects(c)
    back_up, restore = (script for script in scripts_of("mirrors.md")
                        if re.search(rf"^{program} ", script, re.M))
    places = {"/mnt/cairn": c.mount}
    run_script(back_up, places, environment)
    again = back_up.splitlines()[-1]
    assert reread_files(again, places) == []
    overwrite_unnoticed(top / "data/7")
    assert reread_files(again, places) == ["7"]
    run_script(restore, places, environment)
    assert_restored(top, c.mount / f"from-{program}")


def restic_reads_only_changed_files_and_restores_from_s3():
    with cluster(**SMALL) as c, s3_server(c.root / "s3") as repository:
        environment = {"RESTIC_REPOSITORY": repository, "RESTIC_PASSWORD": "password",
                       "RESTIC_CACHE_DIR": str(c.root / "cache"), "NO_PROXY": "127.0.0.1",
                       "AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"}

        def reread_files(line, places):
            output = run_script(f"{line} -vv", places, environment).stdout
            assert output.count("/data/") >= FILES, output
            return re.findall(r"^(?:new|modified) +/data/(\d+)", output, re.M)

        follow_recipe(c, "restic", environment, reread_files)


def borg_reads_only_changed_files_and_restores():
    with cluster(**SMALL) as c:
        environment = {"BORG_REPO": str(c.root / "borg"), "BORG_PASSPHRASE": "password",
                       "BORG_BASE_DIR": str(c.root / "base")}

        def reread_files(line, places):
            output = run_script(f"{line} --list", places, environment).stderr
            assert output.count("data/") >= FILES, output
            return re.findall(r"^[AM] data/(\d+)", output, re.M)

        follow_recipe(c, "borg", environment, reread_files)


def tar_archives_no_unchanged_file_and_misses_no_change():
    recipe, = (script for script in scripts_of("mirrors.md") if "tar --listed" in script)
    with cluster(**SMALL) as c:
        top, tapes = make_projects(c), c.root / "tapes"
        tapes.mkdir()
        (top / "late").touch()
        cairn("sync", top)
        made = time.time()
        wait_until(lambda: time.time() > made + 2, 10, "the files to be older than the margin")
        late_change = f"echo late >{top}/late; sync {top}/late; tar --listed"
        for script in (recipe.replace("tar --listed", late_change), recipe):
            run_script(script, {"/mnt/cairn": c.mount, "/srv/tapes": tapes})
        first, second = (run("tar", "-tf", tape).stdout for tape in sorted(tapes.glob("*.tar")))
        assert [len(re.findall(r"data/\d", names)) for names in (first, second)] == [FILES, 0]
        assert "./late" in second


def tar_archives_what_a_failed_pass_has_missed():
    back_up, restore = (script for script in scripts_of("mirrors.md")
                        if re.search(r"^ *tar ", script, re.M))
    with cluster(**SMALL) as c:
        top, tapes = make_projects(c), c.root / "tapes"
        tapes.mkdir()
        places = {"/mnt/cairn": c.mount, "/srv/tapes": tapes}
        run_script(back_up, places)
        (top / "data/0").unlink()
        (top / "data/1").write_text("changed")
        (top / "data").rename(top / "renamed")
        cairn("sync", top)
        made = time.time()
        wait_until(lambda: time.time() > made + 2, 10, "the files to be older than the margin")
        failing = back_up.replace("tar --listed", "tar --exclude=1 missing --listed")
        assert "exited with code 2" in run_script(f"{failing.strip()} || true", places).stderr
        run_script(back_up, places)
        run_script(restore, places)
        assert len(list(tapes.glob("*.tar"))) == 2
        run("diff", "-r", top, c.mount / "from-tar")
        assert os.getxattr(c.mount / "from-tar/link", "user.note") == b"kept"


def tar_restores_swapped_directories():
    back_up, restore = (script for script in scripts_of("mirrors.md")
                        if re.search(r"^ *tar ", script, re.M))
    with cluster(**SMALL) as c:
        top, tapes = c.mount / "projects", c.root / "tapes"
        tapes.mkdir()
        for name in ("current", "next", "old"):
            (top / name / "below").mkdir(parents=True)
            (top / name / "below/file").write_text(name)
        places = {"/mnt/cairn": c.mount, "/srv/tapes": tapes}
        for change in (":", "mv current t; mv next current; mv t next", "rm -r old; mv next old"):
            run("sh", "-ec", f"cd {top}; {change}")
            cairn("sync", top)
            wait_until(lambda end=time.time() + 2: time.time() > end, 10, "the margin to pass")
            run_script(back_up, places)
        run_script(restore, places)
        run("diff", "-r", top, c.mount / "from-tar")


if __name__ == "__main__":
    main(restic_reads_only_changed_files_and_restores_from_s3,
         borg_reads_only_changed_files_and_restores,
         tar_archives_no_unchanged_file_and_misses_no_change,
         tar_archives_what_a_failed_pass_has_missed, tar_restores_swapped_directories)
