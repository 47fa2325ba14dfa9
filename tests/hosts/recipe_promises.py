"""Checks the promises of docs/operations/recipes.md. recipes_test.py runs this on the gateway."""

import concurrent.futures
import configparser
import contextlib
import fcntl
import os
import pathlib
import signal
import subprocess
import sys

import boto3
import botocore.config
import botocore.exceptions
from impacket import nt_errors, smb3structs
from impacket.smbconnection import SMBConnection

from run_manual import RECIPES, blocks_of

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
from harness import (Cluster, is_keeper, is_running, kill_outright, main, run,  # noqa: E402
                     wait_until)

CLUSTER = Cluster("/root", mounts=0)
GATEWAY = pathlib.Path("/srv/cairn/shared")
# This is another mount of the same directory.
OTHER = pathlib.Path("/mnt/cairn/shared")
BUCKET = OTHER / "buckets/datasets"
TEAM, ALICE, S3_USER = 2000, 2001, 2002
# A file of this size is kept by the chunkservers.
DATA = os.urandom(1 << 20)


def run_block_with(words):
    block, = [block for block in blocks_of(RECIPES) if words in block.script]
    run("bash", "-ec", block.script)


def crash_the_mount():
    processes = pathlib.Path("/sys/fs/cgroup/system.slice/srv-cairn-shared.mount/cgroup.procs")
    pid, = (int(each) for each in processes.read_text().split() if not is_keeper(each))
    kill_outright(pid)
    wait_until(lambda: not is_running(pid), 30, "the mount to die")


def replace_the_dead_mount():
    run_block_with("umount -l")


def is_stopped(pid):
    return all("\nState:\tT" in (task / "status").read_text()
               for task in pathlib.Path(f"/proc/{pid}/task").iterdir())


def assert_waits_for_the_chunkservers(action, first=lambda: None):
    """`first` runs when they are already stopped, so that what it writes cannot have left."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with contextlib.ExitStack() as paused:
            for number in (1, 2, 3):
                pid = CLUSTER.pid(f"chunk{number}")
                os.kill(pid, signal.SIGSTOP)
                paused.callback(os.kill, pid, signal.SIGCONT)
                wait_until(lambda: is_stopped(pid), 30, "a chunkserver to stop")
            pool.submit(first).result(timeout=30)
            result = pool.submit(action)
            early, _ = concurrent.futures.wait([result], timeout=2)
        result.result()
    assert not early, "it succeeded while no chunkserver ran"


def put_on_other_mount(path, contents, mode=0o666):
    path.write_bytes(contents)
    path.chmod(mode)


def is_locked(file, length=0, start=0):
    try:
        fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB, length, start)
    except BlockingIOError:
        return True
    fcntl.lockf(file, fcntl.LOCK_UN, length, start)
    return False


def smbclient(command):
    """Returns all that it prints."""
    result = run("smbclient", "//localhost/team", "-A", "/root/alice.smb", "-c", command,
                 check=False)
    return result.stdout + result.stderr


class SmbFile:
    """A file that stays open, which smbclient cannot do. It shares no access with others."""

    def __init__(self, name):
        password = pathlib.Path("/root/alice.smb").read_text().split()[-1]
        self.connection = SMBConnection("127.0.0.1", "127.0.0.1")
        self.connection.login("alice", password)
        self.server = self.connection.getSMBServer()
        self.tree = self.connection.connectTree("team")
        self.id = self.connection.createFile(
            self.tree, name, shareMode=0, creationDisposition=smb3structs.FILE_OPEN_IF,
            desiredAccess=smb3structs.FILE_READ_DATA | smb3structs.FILE_WRITE_DATA)

    def read(self):
        return self.connection.readFile(self.tree, self.id)

    def write(self, contents):
        self.connection.writeFile(self.tree, self.id, contents)

    def flush(self):
        self.server.flush(self.tree, self.id)

    def close(self):
        self.connection.closeFile(self.tree, self.id)

    def lock(self, length, start):
        """Returns the status. Impacket's own method cannot encode the request under Python 3."""
        element = smb3structs.SMB2_LOCK_ELEMENT()
        element["Offset"], element["Length"] = start, length
        element["Flags"] = (smb3structs.SMB2_LOCKFLAG_EXCLUSIVE_LOCK |
                            smb3structs.SMB2_LOCKFLAG_FAIL_IMMEDIATELY)
        request = smb3structs.SMB2Lock()
        request["FileID"], request["LockCount"], request["Locks"] = self.id, 1, element.getData()
        packet = self.server.SMB_PACKET()
        packet["Command"], packet["TreeID"] = smb3structs.SMB2_LOCK, self.tree
        packet["Data"] = request
        return self.server.recvSMB(self.server.sendSMB(packet))["Status"]


def smb_closing_and_flushing_wait_for_the_servers():
    file = SmbFile("waits")
    assert_waits_for_the_chunkservers(file.flush, first=lambda: file.write(DATA))
    assert_waits_for_the_chunkservers(file.close, first=lambda: file.write(DATA))


def smb_a_closed_file_survives_a_crash_of_the_gateway():
    file = SmbFile("closed")
    file.write(DATA)
    file.close()
    crash_the_mount()
    replace_the_dead_mount()
    assert (OTHER / "team/closed").read_bytes() == DATA
    smbclient("get closed /root/closed")
    assert pathlib.Path("/root/closed").read_bytes() == DATA


def smb_and_another_mount_see_each_others_writes_in_an_open_file():
    with contextlib.closing(SmbFile("seen")) as file:
        file.write(b"from SMB")
        assert (OTHER / "team/seen").read_bytes() == file.read() == b"from SMB"
        (OTHER / "team/seen").write_bytes(b"from the other mount")
        assert file.read() == b"from the other mount"


def smb_byte_ranges_are_locked_in_both_directions():
    with contextlib.closing(SmbFile("locked")) as file, open(OTHER / "team/locked", "r+") as other:
        assert file.lock(10, 0) == nt_errors.STATUS_SUCCESS
        assert is_locked(other, 1, 9) and not is_locked(other, 1, 10)
        fcntl.lockf(other, fcntl.LOCK_EX, 10, 20)
        assert file.lock(1, 29) == nt_errors.STATUS_LOCK_NOT_GRANTED
        assert file.lock(1, 30) == nt_errors.STATUS_SUCCESS


def smb_share_modes_and_flock_do_not_cross_the_gateway():
    with contextlib.closing(SmbFile("unshared")) as file, open(OTHER / "team/unshared") as other:
        assert "NT_STATUS_SHARING_VIOLATION" in smbclient("get unshared -")
        fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
        file.write(b"regardless")
        assert other.read() == "regardless"


def smb_acts_as_the_user_who_logged_in():
    made = (OTHER / "team/hello").stat()
    assert (made.st_uid, made.st_gid, made.st_mode & 0o777) == (ALICE, TEAM, 0o660), made
    put_on_other_mount(OTHER / "team/private", b"for the team", mode=0o600)
    assert "NT_STATUS_ACCESS_DENIED" in smbclient("get private -")
    (OTHER / "team/private").chmod(0o640)
    assert "for the team" in smbclient("get private -")


def smb_keeps_the_streams_that_macos_writes():
    smbclient("put /etc/hostname hello:tags")
    assert "client1" in smbclient("get hello:tags -")
    assert "user.DosStream.tags:$DATA" in os.listxattr(OTHER / "team/hello")


def s3_client(secret=None):
    remotes = configparser.ConfigParser()
    remotes.read("/root/.config/rclone/rclone.conf")
    remote = remotes["cairn"]
    return boto3.client(
        "s3", endpoint_url=remote["endpoint"], region_name="us-east-1",
        aws_access_key_id=remote["access_key_id"],
        aws_secret_access_key=secret or remote["secret_access_key"],
        config=botocore.config.Config(retries={"max_attempts": 0}, s3={"addressing_style": "path"}))


def download(client, key):
    return client.get_object(Bucket="datasets", Key=key)["Body"].read()


def is_refused(client, key):
    try:
        download(client, key)
    except (botocore.exceptions.ClientError, botocore.exceptions.ResponseStreamingError):
        return True
    return False


def s3_an_upload_waits_for_the_servers_and_survives_a_crash_of_the_gateway():
    client = s3_client()
    assert_waits_for_the_chunkservers(
        lambda: client.put_object(Bucket="datasets", Key="waits", Body=DATA))
    run("cairn", "sync", GATEWAY)
    # An object of this size is uploaded in parts.
    pathlib.Path("/root/large").write_bytes(20 * DATA)
    client.upload_file("/root/large", "datasets", "large")
    crash_the_mount()
    replace_the_dead_mount()
    assert (BUCKET / "large").read_bytes() == download(s3_client(), "large") == 20 * DATA


def s3_and_another_mount_see_each_others_changes():
    client = s3_client()

    def keys():
        return [each["Key"] for each in client.list_objects_v2(Bucket="datasets")["Contents"]]
    client.put_object(Bucket="datasets", Key="seen", Body=b"from S3")
    assert (BUCKET / "seen").read_bytes() == download(client, "seen") == b"from S3"
    assert "seen" in keys()
    (BUCKET / "seen").write_bytes(b"from the other mount")
    assert download(client, "seen") == b"from the other mount"
    (BUCKET / "seen").rename(BUCKET / "renamed")
    assert "renamed" in keys() and "seen" not in keys()


def s3_ignores_locks():
    client = s3_client()
    client.put_object(Bucket="datasets", Key="locked", Body=b"old")
    with open(BUCKET / "locked", "r+") as other:
        fcntl.lockf(other, fcntl.LOCK_EX)
        fcntl.flock(other, fcntl.LOCK_EX)
        client.put_object(Bucket="datasets", Key="locked", Body=b"new")
        assert download(client, "locked") == b"new"


def s3_needs_the_key_and_acts_as_the_user_of_the_service():
    assert (BUCKET / "hello").stat().st_uid == S3_USER
    assert is_refused(s3_client(secret="wrong"), "hello") and not is_refused(s3_client(), "hello")
    put_on_other_mount(BUCKET / "private", b"for root", mode=0o600)
    assert is_refused(s3_client(), "private")
    (BUCKET / "private").unlink()


def s3_an_upload_that_fails_removes_the_old_object():
    """This is no promise but the page's warning, which should go once rclone is mended."""
    put_on_other_mount(BUCKET / "foreign", b"old")
    with contextlib.suppress(botocore.exceptions.ClientError):
        s3_client().put_object(Bucket="datasets", Key="foreign", Body=b"new")
    assert not (BUCKET / "foreign").exists()


def container_command(*command):
    leader = run("machinectl", "show", "job", "--property=Leader", "--value").stdout.strip()
    return ["nsenter", "--all", "--target", leader, *command]


@contextlib.contextmanager
def python_in_the_container():
    """Yields a function that evaluates an expression there, and returns its value or its error."""
    program = ("import fcntl, os, sys\n"
               "for line in sys.stdin:\n"
               "    try: print(eval(line), flush=True)\n"
               "    except OSError as error: print(error.strerror, flush=True)")
    with subprocess.Popen(container_command("python3", "-c", program), text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        def evaluate(expression):
            print(expression, file=process.stdin, flush=True)
            return process.stdout.readline().strip()
        yield evaluate


def a_container_has_the_promises_of_the_mount():
    with python_in_the_container() as evaluate:
        evaluate(f"os.setgroups([{TEAM}]), os.setgid(3000), os.setuid(3000)")
        evaluate("(file := os.open('/cairn/shared/team/job', os.O_CREAT | os.O_RDWR, 0o644))")
        assert evaluate(f"os.write(file, b'x' * {len(DATA)})") == str(len(DATA))
        assert_waits_for_the_chunkservers(lambda: evaluate("os.fsync(file)"))
        assert evaluate("fcntl.lockf(file, fcntl.LOCK_EX), fcntl.flock(file, fcntl.LOCK_EX)") == (
            "(None, None)")
        with open(OTHER / "team/job", "r+b", buffering=0) as other:
            assert is_locked(other) and os.fstat(other.fileno()).st_uid == 3000
            assert run("flock", "--nonblock", other.name, "true", check=False).returncode == 1
            assert evaluate("os.pwrite(file, b'inside', 0)") == "6" and other.read(6) == b"inside"
            other.write(b"outside")
            assert evaluate("os.pread(file, 7, 6)") == "b'outside'"
        assert evaluate("open('/cairn/shared/new', 'w')") == "Permission denied"


def a_container_outlives_a_restart_and_a_crash_of_the_mount():
    put_on_other_mount(OTHER / "kept", b"kept")
    with python_in_the_container() as evaluate:
        run_block_with("systemctl restart srv-cairn-shared.mount")
        assert evaluate("(old := open('/cairn/shared/kept', 'r+')).read()") == "kept"
        crash_the_mount()
        assert evaluate("open('/cairn/shared/kept')") == "Transport endpoint is not connected"
        replace_the_dead_mount()
        assert evaluate("open('/cairn/shared/kept').read()") == "kept"
        assert evaluate("os.write(old.fileno(), b'x')") == "Transport endpoint is not connected"


def nothing_is_written_to_the_gateways_disk_without_the_mount():
    run("umount", "-l", GATEWAY)
    try:
        with python_in_the_container() as evaluate:
            assert evaluate("open('/cairn/shared/stray', 'w')") == "Operation not permitted"
        assert "NT_STATUS_BAD_NETWORK_NAME" in smbclient("put /etc/hostname stray")
        with contextlib.suppress(botocore.exceptions.ClientError):
            s3_client().put_object(Bucket="datasets", Key="stray", Body=b"stray")
            raise AssertionError("an upload succeeded")
        assert os.listdir(GATEWAY) == []
    finally:
        run("systemctl", "start", "srv-cairn-shared.mount")


if __name__ == "__main__":
    main(smb_closing_and_flushing_wait_for_the_servers,
         smb_a_closed_file_survives_a_crash_of_the_gateway,
         smb_and_another_mount_see_each_others_writes_in_an_open_file,
         smb_byte_ranges_are_locked_in_both_directions,
         smb_share_modes_and_flock_do_not_cross_the_gateway,
         smb_acts_as_the_user_who_logged_in,
         smb_keeps_the_streams_that_macos_writes,
         s3_an_upload_waits_for_the_servers_and_survives_a_crash_of_the_gateway,
         s3_and_another_mount_see_each_others_changes,
         s3_ignores_locks,
         s3_needs_the_key_and_acts_as_the_user_of_the_service,
         s3_an_upload_that_fails_removes_the_old_object,
         a_container_has_the_promises_of_the_mount,
         a_container_outlives_a_restart_and_a_crash_of_the_mount,
         nothing_is_written_to_the_gateways_disk_without_the_mount)
