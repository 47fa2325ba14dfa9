"""Every verb on a real cluster: its output, its JSON, wrong usage, no permission, cluster away.

verbs_golden.txt holds the output with numbers and paths masked, and the keys of the JSON.
CAIRN_UPDATE_GOLDEN=1 writes it anew.
"""

import difflib
import fcntl
import json
import os
import pathlib
import re
import socket
import tomllib

from commands.command_tree import all_commands, options_of, verbs_below
from harness import binaries, cluster, main, run, wait_until

GOLDEN = pathlib.Path(__file__).with_name("verbs_golden.txt")

# Each line succeeds after those before it. Of a line with "~" only the last line of output counts,
# because what comes before it depends on timing.
TOUR = """
version
completion bash ~
manual {root}/man
config scaffold client --metaservers a,b,c ~
config check client --file {dev}/client.toml
config show client --file {dev}/client.toml
tls init-ca --ca-dir {root}/ca
tls issue client laptop --ca-dir {root}/ca --out {root}/tls
tls status --tls-dir {root}/tls
tls renew --ca-dir {root}/ca --tls-dir {root}/tls
cluster init --meta {meta} --id {id} --tls-dir {dev}/tls
status
health
df
du {mount}
du {mount} --users
watch {mount} --since 0 --only created --no-follow
feed --keep 128M
quota set --user 54321 --bytes 10G
quota ls
quota show {mount} --user 54321
quota rm --user 54321
top --once ~
log level chunk1 debug --for 1m
where {mount}/file
copies {mount}
fsck ~
server ls
server show 1
disk set 1 --class ssd
disk ls
pool ls
pool set --min-active 1
pool set --copies 1 --class any --wait
layout set {mount} --chunk-size 1M
layout show {mount}
layout apply {mount} --dry-run
layout status
layout pause
layout resume
repair ls
repair throttle 50M
repair grace default
repair now
scrub set --every 7d
scrub status
scrub start --wait ~
scrub diverged
session ls
lock ls
lock break {mount}/file --all
put {mount}/note hello --if-absent
get {mount}/note {root}/note
txn -C {mount} --if-exists note --mkdir set --rename note set/note
queue create {mount}/jobs
queue put {mount}/jobs hello
queue ls {mount}/jobs
queue dead {mount}/jobs
queue work {mount}/jobs --once true
snapshot create {mount}/set one
snapshot schedule {mount}/jobs --every 1h --keep 24h,7d
snapshot ls {mount}/set
put {mount}/set/more hello
snapshot diff {mount}/set one
snapshot versions {mount}/set/note ~
snapshot restore {mount}/set one --to {mount}/restored
clone {mount}/file {mount}/clone
job ls --mount {mount} ~
snapshot rm {mount}/set one --dry-run
copy {mount}/set {root}/copy --verify
mirror add {mount}/set site --every 1h
mirror run {mount}/set site {root}/site
mirror ls {mount}
mirror verify {mount}/set site {root}/site
mirror promote {root}/site
mirror rm {mount}/set site
freeze {mount}/set --notice 1h
thaw {mount}/set --no-wait
trash set {mount} --keep 1d
trash show {mount}
put {mount}/clone replaced
trash ls {mount}
trash restore {mount}/clone --to {mount}/back
trash empty {mount} --older 1h
upgrade check
upgrade finalize
meta ls
meta hash
mount {root}/second
resume {root}/second
sync {root}/second
umount {root}/second
export set laptop --path / --ro
export ls
export remove laptop --force
server maintenance 1 --for 1h
events --limit 1
server undrain 1
disk undrain 1
server drain 3 --wait ~
server remove 3
disk drain 2 --wait ~
disk remove 2
session evict {session}
dev add meta
meta add {new_frames} --grpc {new_grpc} ~
meta transfer-leader --wait ~
meta backup save {root}/snapshot ~
meta backup verify {root}/snapshot
meta remove 1 ~
dev pause meta 1
dev resume meta 1
dev kill meta 1
dev start meta 1
dev add chunk
dev down ~
dev up --dir {root}/other --meta 1 --chunk 1 --copies 1
""".strip().splitlines()

# These succeed only during a restore (backup_test.py, rebuild_test.py) or in a build with fault
# injection, or they need a place of their own (monitoring_test.py, shortage_test.py, job_test.py),
# or their output is that of another command (lock_run_test.py).
NOT_ON_THE_TOUR = [
    "pool rm 2",
    "meta backup restore {root}/snapshot --meta {meta} --tls-dir {dev}/tls",
    "meta rebuild {root}/stopped --meta {meta} --tls-dir {dev}/tls",
    "meta backup check",
    "meta backup confirm",
    "dev fault chunk 1 clear",
    "disk readmit {dev}/chunk1",
    "lock run {mount}/file true",
    "register {mount}/service address true",
    "job cancel 1 --mount {mount}",
    "scrub inspect 1",
    "scrub resolve 1 --dismiss",
    "bench {root} --seconds 1",
    "stats {mount} --once",
    "doctor {mount}",
    "debug bundle {root}/bundle.tar.gz",
]


def all_verbs():
    return [verb for verb in all_commands() if not verbs_below(verb)]


def verb_of(line):
    return next(verb for verb in all_verbs() if tuple(line.split()[:len(verb)]) == verb)


def prepare(made):
    """Stores a file and returns the values of the placeholders."""
    (made.root / "second").mkdir()
    with open(made.mount / "file", "wb") as file:
        file.write(os.urandom(1 << 20))
        os.fsync(file)
    wait_until(lambda: json.loads(made.cairn("df", "--json").stdout)["stored_bytes"] == "1048576",
               30, "df to count the file")
    for disk in made.status()["chunkservers"]:  # What is detected depends on the machine.
        made.cairn("disk", "set", disk["server"], "--class", "hdd")
    status = made.status()
    return {"root": made.root, "dev": made.directory, "mount": made.mount,
            "id": status["cluster_id"], "session": status["sessions"][0]["session"]}


def type_in(made, values, line, *more):
    ports = tomllib.loads((made.directory / "cluster.toml").read_text())
    first, newest = ports["meta1"], ports[f"meta{ports['meta']}"]
    words = line.rstrip("~").format(
        **values, meta=f"127.0.0.1:{first['frames']}/{first['grpc']}",
        new_frames=f"127.0.0.1:{newest['frames']}", new_grpc=f"127.0.0.1:{newest['grpc']}").split()
    if "--dir" in options_of(verb_of(line)) and "--dir" not in words:
        words += ["--dir", made.directory]
    return run(binaries() / "cairn", *words, *more, check=False)


def masked(text, root):
    text = text.replace(str(root), "ROOT")
    text = re.sub(rf"(?<!\S){re.escape(socket.gethostname())}(?!\w)", "HOST", text)
    text = re.sub(r"\b[0-9a-f]{8}-[0-9a-f]+-[0-9a-f]+\b", "TAG", text)
    text = re.sub(r"\b[0-9a-f]{8,}\b|[0-9]+(\.[0-9]+)*", "N", text)
    text = re.sub(r"N seconds? before", "N seconds before", text)
    text = re.sub(r"( +(-|N [um]?s)){2} +N +(-|N [um]?s)$", " LATENCIES", text, flags=re.M)
    return re.sub(r" +", " ", re.sub(r"N ([KMGTP]i)?B\b", "BYTES", text))


def take_tour(*more):
    outputs = []
    with cluster(meta=1, copies=1) as made:
        values = prepare(made)
        locked = open(made.mount / "file")
        fcntl.flock(locked, fcntl.LOCK_EX)
        try:
            for line in TOUR:
                result = type_in(made, values, line, *more)
                assert result.returncode == 0, f"{line}: {result}"
                outputs.append(result.stdout if more else masked(result.stdout, made.root))
                if line.startswith("lock break"):
                    locked.close()
        finally:
            locked.close()
            run(binaries() / "cairn", "dev", "down", "--dir", made.root / "other", check=False)
    return outputs


def shape_of(value):
    if isinstance(value, list):
        return "[" + "".join(map(shape_of, value[:1])) + "]"
    return "{" + ", ".join(value) + "}"


def every_verb_answers_as_the_golden_file_says():
    told = ""
    for line, text, documents in zip(TOUR, take_tour(), take_tour("--json")):
        lines = text.splitlines()[-1:] if line.endswith("~") else text.splitlines()
        answers = [json.loads(document) for document in documents.splitlines()]
        assert answers, f"{line}: no JSON"
        told += "\n".join([f"$ cairn {line}", *lines, f"--json: {shape_of(answers[-1])}", "", ""])
    if os.environ.get("CAIRN_UPDATE_GOLDEN"):
        GOLDEN.write_text(told)
    changes = list(difflib.unified_diff(GOLDEN.read_text().splitlines(), told.splitlines()))
    assert not changes, "\n".join(changes)


def an_added_chunkserver_takes_over_the_data():
    with cluster(meta=1, chunkservers=1, copies=1) as made:
        prepare(made)
        made.cairn("dev", "add", "chunk")
        wait_until(lambda: [each["up"] for each in made.status()["chunkservers"]] == [True, True],
                   30, "the chunkserver to join")
        made.up()  # The options that it was made with still fit.
        made.cairn("server", "drain", 1, "--wait")
        assert "all is well" in made.cairn("fsck").stdout


def fails_with(result, exit_code):
    """Tells whether the verb gave this code, and one cause both as JSON and in words."""
    failure = json.loads(result.stdout or "{}")
    return (result.returncode == exit_code and failure.get("exit_code") == exit_code
            and f"cairn: {failure['error']}" in result.stderr)


def every_verb_is_listed_here_and_refuses_wrong_usage():
    assert {verb_of(line) for line in TOUR + NOT_ON_THE_TOUR} == set(all_verbs())
    for verb in all_verbs():
        result = run(binaries() / "cairn", *verb, "--json", "--jsno", check=False)
        assert fails_with(result, 2) and 'did you mean "--json"' in result.stderr, result


def expect_cluster_verbs_to_fail(made, values, tls, exit_code):
    wrong = []
    for line in TOUR + NOT_ON_THE_TOUR:
        verb = verb_of(line)
        if "--tls-dir" not in options_of(verb) or verb[0] == "tls" or "--users" in line:
            continue
        if verb == ("du",):  # Otherwise it asks the mount.
            line += " --walk"
        line = line.replace("--tls-dir {dev}/tls", "")
        if verb == ("mount",):
            line = "mount {new_frames} {root}/second -o timeout=2,no_unix"
        result = type_in(made, values, line, "--json", "--tls-dir", tls)
        if verb == ("fsck",):  # It always tells how far it came.
            right = result.returncode == exit_code and not json.loads(result.stdout)["end"]
        elif verb == ("debug", "bundle"):  # It packs what this host knows.
            right = result.returncode == 7 and json.loads(result.stdout)["missing"]
            (values["root"] / "bundle.tar.gz").unlink()
        elif verb == ("meta", "add") and exit_code == 5:  # It looks for the newcomer first.
            right = fails_with(result, 3)
        else:
            right = fails_with(result, exit_code)
        if not right:
            wrong.append(f"{line}: {result.returncode} {result.stdout} {result.stderr}")
    assert not wrong, "\n".join(wrong)


def every_verb_tells_of_no_permission_and_of_a_cluster_that_is_away():
    with cluster(meta=1, chunkservers=1, copies=1) as made, \
            cluster(meta=1, chunkservers=1, copies=1, mounts=0) as other:
        values = prepare(made)
        made.cairn("meta", "backup", "save", made.root / "snapshot")
        expect_cluster_verbs_to_fail(made, values, other.directory / "tls", 4)
        # Paths stay on the mount that works; a mount without servers has tests of its own.
        other.down()
        expect_cluster_verbs_to_fail(other, values, other.directory / "tls", 5)


if __name__ == "__main__":
    main(every_verb_is_listed_here_and_refuses_wrong_usage,
         every_verb_answers_as_the_golden_file_says,
         an_added_chunkserver_takes_over_the_data,
         every_verb_tells_of_no_permission_and_of_a_cluster_that_is_away)
