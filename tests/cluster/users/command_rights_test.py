"""Each command that goes through the mount succeeds where the same caller's system calls do."""

import re

from accounting.books_test import CAIRN, cairn
from harness import main, run
from mounts.accepted_writes_test import extra_mount
from users.shared_host import ADA, BEN, become, refusal_of, script_as, shared_host, started_as

# These need a certificate, do not touch the cluster's files, or need a second directory.
NOT_THROUGH_MOUNT = {
    "dev", "config", "tls", "cluster", "upgrade", "mount", "umount", "resume", "export", "session",
    "status", "events", "top", "df", "feed", "copies", "pool", "server", "disk", "meta",
    "repair", "scrub", "fsck", "log", "bench", "debug", "version", "manual", "completion",
    "quota set", "quota ls", "quota rm", "layout set", "lock ls", "lock break", "stats", "doctor",
    "layout apply", "layout status", "layout pause", "layout resume",
    "copy", "mirror verify", "mirror promote"}

FIXTURE = """
    mkdir ice thawed; cairn queue create q; cairn queue put q --name a x
    for name in file one two old1 old2 gone q/.twin; do echo text >$name; chmod {files} $name; done
    chmod {files} q/a; chmod {directories} . q ice thawed; cairn freeze thawed
    cairn snapshot create . s; cairn snapshot create . unwanted; rm old1 old2 gone
    cairn mirror add . backup; cairn mirror add . unwanted
"""
LIST, OWN, CREATE = "ls .", "touch -d @1 .", "mktemp -p ."

# Each command has its arguments, and the equivalent system calls.
ROWS = {
    "sync": ("file", "stat file"),
    "du": (".", LIST),
    "health": ("file", "stat file"),
    "quota show": ("file", "stat file"),
    "watch": (". --no-follow", LIST),
    "where": ("file", "stat file"),
    "layout show": (".", "stat ."),
    "get": ("file", "cat file"),
    "put": ("new x", CREATE),
    "txn": ("--remove one", "rm -f two"),
    "lock run": ("file -- true", "flock file true"),
    "register": ("member x -- true", CREATE),
    "queue create": ("other", "mktemp -dp ."),
    "queue ls": ("q", "ls q"),
    "queue dead": ("q", "ls q"),
    "queue work": ("q --until-empty -- echo ran | grep ran", "ls q; cat q/.twin; rm -f q/.twin"),
    "queue put": ("q x", "mktemp -p q"),
    "freeze": ("ice", OWN),
    "thaw": ("thawed --no-wait", OWN),
    "clone": ("file clone", "cp file copy"),
    "snapshot create": (". mine", OWN),
    "snapshot ls": (".", LIST),
    "snapshot versions": ("file", "ls .snapshots; stat .snapshots/s/file"),
    "snapshot diff": (". s", LIST),
    "snapshot restore": ("old1 s", "cp .snapshots/s/old2 old2"),
    "snapshot schedule": (". --every 1d --keep 2d", OWN),
    "snapshot rm": (". unwanted", OWN),
    "mirror add": (". mine", OWN),
    "mirror ls": (".", LIST),
    "mirror run": (". backup -- true", f"test -O . || {OWN}"),  # A read-only mount suffices.
    "mirror rm": (". unwanted", OWN),
    "job ls": ("--mount .", "stat ."),
    "job cancel": ("99999 --mount . 2>&1 | grep 'job 99999 does not exist'",
                   "python3 -c 'import os; exit(os.statvfs(\".\").f_flag & os.ST_RDONLY)'"),
    "trash ls": (".", LIST),
    "trash show": (".", LIST),
    "trash restore": ("gone", f"{LIST}; {OWN}"),
    "trash set": (". --keep 2d", OWN),
    "trash empty": (".", f"{LIST}; {OWN}"),
}
SYSTEM_CALLS_ONLY = {"sync", "lock run"}

BARE_ROOT = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"]
READ_ONLY = ["unshare", "-m", "sh", "-c", 'mount -n --bind -o ro . "$PWD"; cd "$PWD"; "$@"', "-"]
MODES = {"public": (755, 644), "private": (700, 600), "unlisted": (711, 644),
         "sticky": (1777, 644), "drop_box": (1733, 600)}
# The caller, the owner of the files, and their modes.
SITUATIONS = {
    "owner": (become(ADA), become(ADA), "private"),
    "root": ([], become(ADA), "private"),
    **{f"stranger_{modes}": (become(BEN), become(ADA), modes) for modes in MODES},
    **{f"bare_root_{modes}": (BARE_ROOT, become(ADA), modes) for modes in ("public", "drop_box")},
    "bare_root_as_owner": (BARE_ROOT, BARE_ROOT, "private"),
    "root_of_a_user_namespace": (["unshare", "-Ur"], become(ADA), "public"),
    "read_only_bind": (READ_ONLY + become(ADA), become(ADA), "public"),
}


def commands_below(*words):
    if " ".join(words) in NOT_THROUGH_MOUNT:
        return []
    text = cairn(*words, "--help").stdout
    if " COMMAND [OPTION]" not in text or "\nArguments:\n" in text:
        return [" ".join(words)]
    return [command for name in re.findall(r"^  ([a-z][a-z-]*)  ", text, re.M)
            for command in commands_below(*words, name)]


def attempt(c, caller, script, directory):
    return run(*caller, "bash", "-ec", script, cwd=directory, env=c.environment, check=False)


def make_fixture(c, name, owner, modes):
    """It lies in a /home that nobody may list."""
    home = c.mount / "home"
    home.mkdir(exist_ok=True)
    home.chmod(0o777)
    directories, files = MODES[modes]
    script = f"mkdir {name}; cd {name}" + FIXTURE.format(directories=directories, files=files)
    made = attempt(c, owner, script, home)
    assert made.returncode == 0, made
    home.chmod(0o711)
    return home / name


def differences(c, caller, directory):
    found = {}
    for command, (arguments, calls) in ROWS.items():
        wanted = attempt(c, caller, calls, directory)
        got = attempt(c, caller, f"cairn {command} {arguments}", directory)
        if (wanted.returncode == 0) != (got.returncode == 0):
            found[command] = got.stderr or f"exit code {got.returncode}, but {wanted.stderr}"
    return found


def every_command_has_a_row():
    assert set(commands_below()) == set(ROWS), set(commands_below()) ^ set(ROWS)


def commands_and_system_calls_agree():
    with shared_host() as c:
        # `du` would use the administrator's certificate.
        run("chown", "-R", "nobody", c.directory / "tls")
        found = {name: differences(c, caller, make_fixture(c, name, owner, modes))
                 for name, (caller, owner, modes) in SITUATIONS.items()}
        assert not any(found.values()), "\n".join(
            f"{name}: {command}: {text.strip()}"
            for name, each in found.items() for command, text in each.items())


def relative_paths_work_below_a_directory_that_may_not_be_searched():
    with shared_host() as c:
        place = make_fixture(c, "lent", become(ADA), "public")
        place.parent.chmod(0o700)
        found = differences(c, become(ADA), place)
        assert not found, found
        script_as(c, ADA, """mkdir sub out; cd sub; cairn queue put ../q --name b x
            cairn queue work ../q --until-empty --results ../out -- sh -c 'cat "$CAIRN_JOB"'
            cairn watch ../out --cursor cursor --no-follow; grep x ../out/b; test -s cursor
            python3 -c 'import cairn
with cairn.Lock("lock"): cairn.Queue("../q").put(bytes(9000)); cairn.put("new", "x")
with cairn.Queue("../q").take() as job: assert job.data == bytes(9000)
list(cairn.watch("../out", cursor="cursor", follow=False))'""", place)
        assert "denied" in refusal_of(c, ADA, "cairn put ../outside x", place)


def no_commands_leaves_only_system_calls():
    with shared_host() as c, extra_mount(c, "no_commands") as (point, _):
        make_fixture(c, "off", become(ADA), "public")
        refused = differences(c, become(ADA), point / "home/off")
        assert set(ROWS) - set(refused) == SYSTEM_CALLS_ONLY, set(ROWS) - set(refused)
        assert "no_commands" in refused["put"]


def assert_nothing_reaches_below(c, top):
    """`top/input` is bound read-only."""
    script_as(c, ADA, "mkdir job; cd job; mkdir input; touch file input/{kept,gone}; "
                      "cairn snapshot create . s; rm input/gone", top)
    for words in ("txn -C . --put input/new x", "txn --rename input/kept moved", "freeze .",
                  "clone file input/new", "snapshot restore . s --replace",
                  "snapshot restore input/gone s", "trash restore input/gone", "trash restore ."):
        refusal_of(c, 0, "unshare -m sh -c 'mount -n --bind -o ro input input; "
                         f"{' '.join(become(ADA))} cairn {words}'", top / "job")
    script_as(c, ADA, "rm input/kept; rmdir input", top / "job")


def no_command_changes_what_a_read_only_bind_covers():
    with shared_host() as c:
        assert_nothing_reaches_below(c, c.mount)
        in_chroot = """mkdir job/sub; python3 -c 'import cairn, os
os.chroot("job"); cairn.put("/sub/direct", ""); cairn.transaction("/").put("sub/x", "").commit()'"""
        assert "cannot see the mounts" in refusal_of(c, 0, in_chroot)
        assert [path.name for path in (c.mount / "job/sub").iterdir()] == ["direct"]


def a_caller_in_another_pid_namespace_works_within_one_directory():
    with shared_host() as c:
        point = c.root / "shared/point"
        point.mkdir(parents=True)
        run("mount", "-n", "--bind", "--make-shared", point.parent, point.parent)
        container = ("exec unshare -pfm --propagation unchanged --mount-proc --kill-child sh -c "
                     f"'{CAIRN} mount --dir {c.directory} :/ {point} >&2; echo; cat'")
        try:
            with started_as(c, 0, container, c.root) as mount:
                mount.stdout.readline()
                make_fixture(c, "pod", become(ADA), "public")
                found = differences(c, become(ADA), point / "home/pod")
                assert not found, found
                assert_nothing_reaches_below(c, point)
        finally:
            run("umount", "-l", point.parent)


if __name__ == "__main__":
    main(every_command_has_a_row, commands_and_system_calls_agree,
         relative_paths_work_below_a_directory_that_may_not_be_searched,
         no_commands_leaves_only_system_calls, no_command_changes_what_a_read_only_bind_covers,
         a_caller_in_another_pid_namespace_works_within_one_directory)
