"""Installed programs at their default paths and ports, in namespaces that hide the checkout and
keep every change from the machine. The test plays systemd's side of sd_notify(3)."""

import os
import pathlib
import shutil
import socket
import subprocess
import sys
import time

from installed import SOURCE, install, main, require_root, run, scratch

ETC = pathlib.Path("/etc/cairn")
POINT = pathlib.Path("/run/point")


class Service:
    def __init__(self, program):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind("")
        name = "@" + self.socket.getsockname()[1:].decode()
        self.process = subprocess.Popen([program], env={**os.environ, "NOTIFY_SOCKET": name})

    def expect(self, *beginnings):
        """Reads messages until those that begin so have arrived, in this order."""
        deadline = time.monotonic() + 120
        for beginning in beginnings:
            message = ""
            while not message.startswith(beginning):
                self.socket.settimeout(max(deadline - time.monotonic(), 0.001))
                try:
                    message = self.socket.recv(4096).decode()
                except TimeoutError:
                    raise AssertionError(f"{self.process.args} never sent {beginning}") from None

    def stop(self):
        self.process.terminate()
        self.expect("STOPPING=1", "STATUS=stopped")
        assert self.process.wait(120) == 0


def configure(*roles):
    """Empties /etc/cairn. With `roles`, adds their certificates and a client.toml."""
    shutil.rmtree(ETC, ignore_errors=True)
    if roles:
        run("cairn", "tls", "init-ca")
        run("cairn", "tls", "issue", ",".join(roles), "localhost")
        scaffold = run("cairn", "config", "scaffold", "client", "--metaservers", "localhost")
        (ETC / "client.toml").write_text(scaffold.stdout)


def a_host_without_files_says_what_is_missing():
    configure()
    assert run("cairn", "config", "check").stdout.count("no file, the defaults apply") == 3
    for command, cause in ((["cairn-metaserver"], "/etc/cairn/tls/"),
                           (["mount", "-t", "cairn", "localhost", POINT], "no certificates"),
                           (["mount", "-t", "cairn", ":/", POINT], "/etc/cairn/client.toml")):
        result = run(*command, check=False)
        assert result.returncode == 1 and cause in result.stderr, result
    chunkserver = Service("cairn-chunkserver")
    chunkserver.expect("STATUS=no metaservers")
    assert chunkserver.process.wait(120) == 1
    assert not os.path.exists("/var/lib/cairn")


def a_mount_says_what_it_is_waiting_for():
    configure("client")
    with subprocess.Popen(["cairn", "mount", "-f", POINT], stderr=subprocess.PIPE) as mount:
        said = any(b"waiting up to 60 s for the cluster at localhost:7400" in line
                   for line in mount.stderr)
        mount.kill()
    assert said


def certificates_and_a_list_of_metaservers_are_enough_for_a_cluster():
    configure("metaserver", "chunkserver", "client", "admin")
    meta, chunk = Service("cairn-metaserver"), Service("cairn-chunkserver")
    meta.expect("STATUS=waiting for 'cairn cluster init'", "READY=1", "WATCHDOG=1")
    chunk.expect("STATUS=no disk in service", "READY=1", "WATCHDOG=1")
    run("cairn", "cluster", "init", "--meta", "localhost", "--copies", 1)
    meta.expect("STATUS=metaserver 1: leader")
    chunk.expect("STATUS=1 of 1 disks in service")

    data = os.urandom(1 << 20)
    pathlib.Path("/etc/fstab").write_text(f":/ {POINT} cairn _netdev,nofail 0 0\n")
    run("mount", "-a")
    run("mount", "-a")  # finds it mounted
    (POINT / "file").write_bytes(data)
    run("mount", "-o", "remount,ro", POINT)
    run("umount", POINT)
    assert not (POINT / "file").exists()
    run("mount", "-t", "cairn", "localhost", POINT)
    assert (POINT / "file").read_bytes() == data
    run("umount", POINT)
    assert "cert=/etc/cairn/tls/client.crt" in run("cairn", "mount", "--print-fstab", POINT).stdout

    chunk.stop()
    meta.stop()
    assert sorted(os.listdir("/var/lib/cairn")) == ["chunkserver", "metaserver"]


def prepare_namespaces(directory):
    run("mount", "-n", "-t", "tmpfs", "tmpfs", "/run")
    for place in ("/etc", "/sbin"):
        os.makedirs(f"/run{place}/upper")
        os.makedirs(f"/run{place}/work")
        run("mount", "-t", "overlay", "overlay", place,
            "-o", f"lowerdir={place},upperdir=/run{place}/upper,workdir=/run{place}/work")
    pathlib.Path("/etc/hosts").write_text("127.0.0.1 localhost\n")
    socket.sethostname("localhost")
    run("ip", "link", "set", "lo", "up")
    prefix = install(directory / "prefix")
    install(prefix, "--component", "mount-helpers")
    os.chdir("/")
    run("mount", "-t", "tmpfs", "tmpfs", SOURCE)
    (directory / "state").mkdir()
    run("mount", "--bind", directory / "state", "/var/lib")
    POINT.mkdir()
    os.environ.clear()
    os.environ["PATH"] = f"{prefix}/bin:/usr/sbin:/usr/bin"


if __name__ == "__main__":
    require_root()
    if "CAIRN_TEST_NAMESPACE" not in os.environ:
        sys.exit(subprocess.call(
            ["unshare", "--net", "--uts", "--pid", "--mount-proc", "--kill-child", sys.executable,
             *sys.argv], env={**os.environ, "CAIRN_TEST_NAMESPACE": scratch()}, timeout=800))
    prepare_namespaces(pathlib.Path(os.environ["CAIRN_TEST_NAMESPACE"]))
    main(a_host_without_files_says_what_is_missing,
         a_mount_says_what_it_is_waiting_for,
         certificates_and_a_list_of_metaservers_are_enough_for_a_cluster)
