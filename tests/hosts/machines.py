"""Test hosts: containers with systemd as PID 1, on a bridge that has no route to anywhere else."""

import contextlib
import os
import pathlib
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from image import SOURCE, Image, run

sys.path.append(str(SOURCE / "tests/cluster"))
from harness import wait_until  # noqa: E402

NAMES = ["control", "node1", "node2", "node3", "node4", "client1"]
ADDRESSES = {name: f"10.55.0.{number}" for number, name in enumerate(NAMES, 10)}
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/root", "LANG": "C.UTF-8",
               "DEBIAN_FRONTEND": "noninteractive"}

# Runs in a private mount namespace, so that none of these mounts outlives the host.
BOOT = """
directory=$1 layers=$2 cgroup=$3; shift 3
echo $$ >"$cgroup/cgroup.procs"
mount -t tmpfs tmpfs /run
[ -e /sys/fs/cgroup/cgroup.procs ] || mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t overlay overlay "$directory/root" \
  -o "lowerdir=$layers,upperdir=$directory/upper,workdir=$directory/work"
exec systemd-nspawn --directory "$directory/root" "$@"
"""


def own_cgroup():
    mount = run("findmnt", "--first-only", "-n", "-t", "cgroup2", "-o", "TARGET").stdout.strip()
    path = pathlib.Path("/proc/self/cgroup").read_text().split("0::")[-1].strip()
    return pathlib.Path(mount + path)


def inherited_limits():
    """By default systemd-nspawn raises these limits, which not every root may do."""
    for name in ("NOFILE", "MEMLOCK", "NPROC", "SIGPENDING"):
        hard = resource.getrlimit(getattr(resource, "RLIMIT_" + name))[1]
        yield f"--rlimit={name}={'infinity' if hard == resource.RLIM_INFINITY else hard}"


class Host:
    """One container. Its disk is an overlay of the image and survives a power cycle."""

    def __init__(self, network, name, saved=None):
        self.network = network
        self.layers = ([saved / name] if saved else []) + [network.image.root]
        self.name = name
        self.directory = network.directory / name
        self.cgroup = own_cgroup() / f"{network.directory.name}-{name}"
        self.container = None
        self.pid = None
        for part in ("root", "upper", "work"):
            (self.directory / part).mkdir(parents=True)
        for path, text in self._first_files().items():
            file = self.directory / "upper" / path
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
            file.chmod(0o600 if ".ssh" in path else 0o644)
        (self.directory / "upper/root/packages").symlink_to("/srv/packages")
        (self.directory / "upper/root/source").symlink_to("/srv/source")

    def _first_files(self):
        host_key = (self.network.image.root / "etc/ssh/ssh_host_ed25519_key.pub").read_text()
        files = {
            "etc/hostname": self.name + "\n",
            "etc/hosts": "127.0.0.1 localhost\n" + "".join(
                f"{address} {name}\n" for name, address in ADDRESSES.items()),
            "etc/resolv.conf": "",
            "etc/apt/sources.list": "deb [trusted=yes] file:/srv/debian ./\n",
            "etc/systemd/network/10-test.network":
                f"[Match]\nName=host0\n[Network]\nAddress={ADDRESSES[self.name]}/24\n"
                "LinkLocalAddressing=no\n",
            "etc/systemd/system/multi-user.target.d/network.conf":
                "[Unit]\nWants=systemd-networkd.service systemd-networkd-wait-online.service\n",
            "root/.ssh/id_ed25519": (self.network.directory / "key").read_text(),
            "root/.ssh/authorized_keys": (self.network.directory / "key.pub").read_text(),
            "root/.ssh/known_hosts": f"{','.join(NAMES)} {host_key}",
            "root/.ssh/config": "KexAlgorithms curve25519-sha256\n",
        }
        if not self.network.bridged:
            del files["etc/systemd/system/multi-user.target.d/network.conf"]
        return files

    def power_on(self):
        image = self.network.image
        shared = {"/srv/debian": image.repository, "/srv/source": SOURCE, **self.network.shared}
        self.cgroup.mkdir()
        with open(self.directory / "console", "w") as console:
            self.container = subprocess.Popen(
                [*self.network.enter, "unshare", "--mount", "sh", "-ec", BOOT, "boot",
                 self.directory, ":".join(map(str, self.layers)), self.cgroup,
                 "--boot", "--machine", self.name, "--register=no", "--keep-unit",
                 "--network-bridge=br0" if self.network.bridged else "--private-network",
                 "--resolv-conf=off", "--link-journal=no",
                 "--console=read-only", "--bind=/dev/fuse", *inherited_limits(),
                 *(f"--bind-ro={source}:{target}" for target, source in shared.items())],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console)

    def wait_for_boot(self):
        self.pid = wait_until(self._init_pid, 120, f"systemd to start on {self.name}")
        wait_until(self.path("/run/dbus/system_bus_socket").exists, 120, f"D-Bus on {self.name}")
        self.run("systemctl is-system-running --wait", check=False)

    def _init_pid(self):
        assert self.container.poll() is None, (self.directory / "console").read_text()
        processes = self.cgroup / "payload/init.scope/cgroup.procs"
        pids = processes.read_text().split() if processes.exists() else []
        return int(pids[0]) if len(pids) == 1 else None

    def shut_down(self):
        """Stops all services in order, as `poweroff` does."""
        self.container.terminate()
        self.container.wait(300)
        self.cut_power()

    def cut_power(self):
        """Kills every process. Unlike a real power cut, this keeps the page cache."""
        if self.container is None:
            return
        (self.cgroup / "cgroup.kill").write_text("1")
        self.container.kill()
        self.container.wait(60)
        wait_until(lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text(), 120,
                   f"the processes of {self.name} to end")
        for folder, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(folder)
        run(*self.network.enter, "ip", "link", "delete", f"vb-{self.name}", check=False)
        self.container = self.pid = None

    def path(self, path):
        """Returns the name by which this machine reaches an absolute path of the host."""
        return pathlib.Path(f"/proc/{self.pid}/root{path}")

    def run(self, script, **options):
        """Runs shell commands as root in /root, and stops at the first that fails."""
        return run("nsenter", "--target", self.pid, "--all", "bash", "-eo", "pipefail", "-c",
                   "cd\n" + script, env=ENVIRONMENT, **options)


class Network:
    """The bridge and its hosts. `shared` maps paths on the hosts to directories of this machine."""

    def __init__(self, directory, image, shared, bridged=True):
        self.directory = directory
        self.image = image
        self.shared = shared
        self.bridged = bridged
        self.hosts = {}
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory / "key")
        # The namespace lasts until this process closes the pipe to `cat`.
        self.switch = subprocess.Popen(
            ["unshare", "--net", "sh", "-ec", "ip link add br0 up type bridge; echo up; exec cat"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.switch.stdout.readline() == "up\n", "cannot create a network namespace"
        self.enter = ["nsenter", "--target", str(self.switch.pid), "--net"]

    def __getitem__(self, name):
        return self.hosts[name]

    def add(self, *names, saved=None):
        for name in names:
            self.hosts[name] = Host(self, name, saved)
        self.power_on(*names)
        if not saved:
            for name in names:
                self[name].run("apt-get update -qq")

    def power_on(self, *names):
        for name in names:
            self[name].power_on()
        for name in names:
            self[name].wait_for_boot()

    def destroy(self, name):
        """Loses a host for good, with its disks."""
        host = self.hosts.pop(name)
        host.cut_power()
        shutil.rmtree(host.directory)

    def save_disks(self):
        """Shuts all hosts down, clients first, and returns their disks for `reset`."""
        saved = self.directory / "saved"
        saved.mkdir()
        for name, host in sorted(self.hosts.items()):
            host.shut_down()
            (host.directory / "upper").rename(saved / name)
        return saved

    def reset(self, saved=None):
        """Replaces all hosts with bare ones, or with copies of saved ones."""
        for name in list(self.hosts):
            self.destroy(name)
        self.add(*NAMES, saved=saved)

    def print_journals(self):
        for host in self.hosts.values():
            if host.pid:
                journal = host.run("journalctl -q -n 25 -u 'cairn-*' -u 'mnt-*'", check=False)
                print(f"--- {host.name}\n{journal.stdout}", file=sys.stderr)

    def close(self):
        with contextlib.ExitStack() as steps:
            steps.callback(self.switch.communicate, timeout=60)
            for host in self.hosts.values():
                steps.callback(host.cut_power)


@contextlib.contextmanager
def network(*names, bridged=True, tools=(), **packages):
    """Boots bare hosts, on which apt can install the Debian packages `tools`.

    Unless they are `bridged`, each has only its loopback interface. Every other keyword names a
    directory of debs that they see as /srv/KEYWORD.
    """
    assert os.geteuid() == 0, "only root can start the test hosts"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    image = Image()
    debs = [deb for each in packages.values() for deb in each.glob("*.deb")]
    image.download_dependencies(debs, tools)
    with tempfile.TemporaryDirectory(prefix="cairn-hosts-",
                                     dir=os.environ.get("CAIRN_TEST_ROOT")) as directory:
        shared = {f"/srv/{name}": path for name, path in packages.items()}
        with contextlib.closing(Network(pathlib.Path(directory), image, shared, bridged)) as hosts:
            try:
                hosts.add(*names)
                yield hosts
            except Exception:
                hosts.print_journals()
                raise


@contextlib.contextmanager
def timed(what):
    started = time.monotonic()
    yield
    print(f"{time.monotonic() - started:7.1f} s  {what}", flush=True)
