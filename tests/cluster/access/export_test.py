"""Exports, with real certificates and mounts that reach the metaservers over TLS."""

import errno
import json
import os

from hand_made import hand_made_cluster
from harness import binaries, main, run, wait_until

BYTES = bytes(range(256)) * 100


def try_mount(cluster, name, directory, options="rw"):
    """Mounts with the client certificate `name`: the mount point and the result of the command."""
    tls = cluster.directory / f"tls-{name}"
    if not tls.exists():
        run(binaries() / "cairn", "tls", "issue", "client", name,
            "--ca-dir", cluster.directory / "tls", "--out", tls)
    place = cluster.root / f"mnt{len(cluster.mounts) + 1}"
    place.mkdir()
    cluster.mounts.append(place)
    return place, cluster.cairn(
        "mount", f":{directory}", place, "-o",
        f"{options},ca={tls}/ca.crt,cert={tls}/client.crt,key={tls}/client.key,"
        f"log={cluster.directory}/log/{place.name}.log", check=False)


def mount(*arguments):
    place, result = try_mount(*arguments)
    assert result.returncode == 0, result
    return place


def errno_of(action, *arguments):
    try:
        action(*arguments)
    except OSError as error:
        return error.errno
    return 0


def assert_fails(result, code, words):
    assert result.returncode == code and words in result.stderr, result


def make_web(cluster):
    web = cluster.mount / "srv/web"
    (web / "sub").mkdir(parents=True)
    web.chmod(0o777)
    (web / "sub/page").write_bytes(BYTES)
    return web


def the_verbs_say_what_they_did():
    with hand_made_cluster(metaservers=1) as cluster:
        def export(words):
            return cluster.cairn("export", *words.split(), check=False)

        def says(words, text):
            result = export(words)
            assert (result.returncode, result.stdout) == (0, text), result

        web = make_web(cluster)
        says("ls", "no exports: every client certificate may mount everything\n")
        says("ls --json", '{"exports":[]}\n')
        says("set web --path //srv/./web/ --ro --squash all --anonuid 33",
             "web may mount /srv/web (read-only, squash all to 33:65534)\n"
             "this is the first export: client certificates without one are refused now\n")
        says("set db --path / --json",
             '{"name":"db","path":"/","read_only":false,"squash":"none","anonuid":65534,'
             '"anongid":65534,"changed":true,"ended_sessions":0}\n')
        says("set db --path /", "db may mount / (read-write, squash none), unchanged\n")
        says("ls", "NAME  PATH      ACCESS      SQUASH           DIRECTORY\n"
                   "db    /         read-write  none             ok\n"
                   "web   /srv/web  read-only   all to 33:65534  ok\n")
        for words, code, text in [
                ("set x", 2, "--path"), ("set x --path srv", 2, "not an absolute path"),
                ("set x --path /srv/..", 2, "'..'"), ("set * --path /", 2, "letters"),
                ("set x --path / --squash some", 2, "some"),
                ("set x --path / --anonuid 5", 2, "need --squash"),
                ("set x --path / --squash all --anonuid -1", 2, "--anonuid"),
                ("set x --path /none", 3, "has no directory /none"),
                ("set x --path /srv/web/sub/page", 1, "not a directory"),
                ("remove x", 3, 'export "x" does not exist'), ("remove", 2, "name"),
                ("ls more", 2, "more")]:
            assert_fails(export(words), code, text)
        says("remove db --json", '{"removed":"db","last":false,"ended_sessions":0}\n')
        web.rename(web.with_name("old"))
        assert json.loads(export("ls --json").stdout) == {"exports": [
            {"name": "web", "path": "/srv/web", "read_only": True, "squash": "all", "anonuid": 33,
             "anongid": 65534, "directory": "moved"}]}
        run("rm", "-r", web.parent)
        assert export("ls").stdout.endswith("removed\n")
        assert_fails(try_mount(cluster, "web", "/srv/web")[1], 3, "was removed")
        assert_fails(export("remove web"), 6, "--force")
        says("remove web --force", "removed the export of web\n"
             "no exports remain: every client certificate may mount everything\n")


def a_mount_gets_its_export_and_no_more():
    with hand_made_cluster(metaservers=1) as cluster:
        web = make_web(cluster)
        (web / "private").write_text("text")
        (web / "private").chmod(0o600)
        cluster.cairn("export", "set", "reader", "--path", "/srv/web", "--ro")
        cluster.cairn("export", "set", "writer", "--path", "/srv/web", "--squash", "all",
                      "--anonuid", 33)
        assert_fails(try_mount(cluster, "other", "/srv/web")[1], 4, '"other" has no export')
        for directory in ("/", "/srv", "/srv/web2"):
            assert_fails(try_mount(cluster, "reader", directory)[1], 4, "may mount only /srv/web")

        reader = mount(cluster, "reader", "/srv/web/sub")
        assert (reader / "page").read_bytes() == BYTES
        assert os.statvfs(reader).f_flag & os.ST_RDONLY
        if os.geteuid() == 0:  # without the kernel's flag, the metaserver is the one that refuses
            # With fsconfig(2), which newer versions of mount use, FUSE refuses its own options.
            run("env", "LIBMOUNT_FORCE_MOUNT2=always", "mount", "-i", "-o", "remount,rw", reader)
        for name in ("page", "new"):
            assert errno_of((reader / name).write_text, "text") == errno.EROFS

        writer = mount(cluster, "writer", "/srv/web", "no_all_squash")
        for contents in (BYTES, b"small", BYTES * 2):
            (writer / "new").write_bytes(contents)
            assert (web / "new").read_bytes() == contents
        assert (web / "new").stat().st_uid == 33
        assert errno_of((writer / "private").read_text) == errno.EACCES
        narrowed = mount(cluster, "writer", "/srv/web", "ro")
        assert errno_of((narrowed / "new").unlink) == errno.EROFS


def a_change_reaches_running_mounts_and_their_open_files():
    with hand_made_cluster(metaservers=1) as cluster:
        def change(*words):
            return json.loads(cluster.cairn("export", *words, "--json").stdout)["ended_sessions"]

        make_web(cluster)
        place = mount(cluster, "web", "/srv/web")
        file = os.open(place / "sub/page", os.O_RDWR | os.O_SYNC)
        assert change("set", "web", "--path", "/") == 0
        assert change("set", "db", "--path", "/srv") == 0
        os.pwrite(file, BYTES, 0)
        assert change("set", "web", "--path", "/srv/web", "--ro") == 1
        wait_until(lambda: errno_of(os.pwrite, file, BYTES, 0) == errno.EIO, 60, "writes to fail")
        errno_of(os.close, file)
        run(binaries() / "cairn", "resume", place)  # The last write may have been buffered.
        assert errno_of((place / "new").mkdir) == errno.EROFS
        assert (place / "sub/page").read_bytes() == BYTES
        assert change("remove", "web") == 1
        wait_until(lambda: errno_of(os.listdir, place) == errno.EACCES, 60, "reads to fail")
        change("set", "web", "--path", "/srv/web")
        (place / "new").mkdir()


def open_files_and_exports_outlive_the_leader():
    with hand_made_cluster() as cluster:
        web = make_web(cluster)
        (cluster.mount / "shared").write_bytes(BYTES)
        for number in range(70):
            os.link(cluster.mount / "shared", cluster.mount / f"name{number}")
        os.link(cluster.mount / "shared", web / "shared")
        cluster.cairn("export", "set", "web", "--path", "/srv/web", "--squash", "root")
        place = mount(cluster, "web", "/srv/web")
        assert (place / "shared").read_bytes() == BYTES
        with open(place / "kept", "w+b", 0) as kept, open(place / "gone", "w+b", 0) as gone:
            (place / "gone").unlink()
            cluster.kill("meta", cluster.leader())
            for file in (kept, gone):
                file.write(BYTES)
                os.fsync(file.fileno())
                file.truncate(9000)
                assert os.fstat(file.fileno()).st_size == 9000
                assert os.pread(file.fileno(), 10000, 0) == BYTES[:9000]
        assert (place / "shared").read_bytes() == BYTES
        assert_fails(try_mount(cluster, "web", "/")[1], 4, "may mount only")


def a_file_that_is_moved_out_stays_usable_while_it_is_open():
    with hand_made_cluster(metaservers=1) as cluster:
        web = make_web(cluster)
        cluster.cairn("export", "set", "web", "--path", "/srv/web")
        with open(mount(cluster, "web", "/srv/web") / "sub/page", "r+b", 0) as file:
            moved = (web / "sub/page").rename(cluster.mount / "page")
            moved.write_bytes(BYTES[:9000])
            file.write(BYTES)
            os.fsync(file.fileno())
        assert moved.read_bytes() == BYTES


def more_exports_than_one_page_are_listed():
    with hand_made_cluster(metaservers=1, mounts=0) as cluster:
        names = [f"client{number:03}" for number in range(202)]
        for name in names:
            cluster.cairn("export", "set", name, "--path", "/")
        listed = json.loads(cluster.cairn("export", "ls", "--json").stdout)["exports"]
        assert [export["name"] for export in listed] == names


def syncing_a_directory_does_not_depend_on_the_rest_of_the_export():
    with hand_made_cluster(metaservers=1) as cluster:
        (make_web(cluster) / "other").mkdir()
        cluster.cairn("export", "set", "web", "--path", "/srv/web")
        place = mount(cluster, "web", "/srv/web", "timeout=5")
        (place / "sub/unsynced").write_bytes(BYTES)
        cluster.kill("chunk", 1)
        run("sync", place / "other")
        assert run("sync", place / "sub", check=False).returncode != 0
        assert run("sync", place, check=False).returncode != 0


if __name__ == "__main__":
    main(the_verbs_say_what_they_did, a_mount_gets_its_export_and_no_more,
         a_change_reaches_running_mounts_and_their_open_files,
         a_file_that_is_moved_out_stays_usable_while_it_is_open,
         open_files_and_exports_outlive_the_leader, more_exports_than_one_page_are_listed,
         syncing_a_directory_does_not_depend_on_the_rest_of_the_export)
