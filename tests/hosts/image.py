"""The disk image that all test hosts start from, and the package directory they install from."""

import os
import pathlib
import shlex
import shutil
import subprocess

SOURCE = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("CAIRN_BIN", SOURCE / "build/release/bin")).parent

# What a freshly installed server has beyond debootstrap's minimum.
SERVER_PACKAGES = "systemd-sysv dbus openssh-server python3 python3-apt"


def run(*command, timeout=900, check=True, **options):
    """Runs a command on this machine. The result's stdout includes its standard error."""
    words = [str(word) for word in command]
    options.setdefault("input", "")
    result = subprocess.run(words, timeout=timeout, text=True, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, **options)
    if check and result.returncode != 0:
        raise AssertionError(f"{shlex.join(words)}: exit {result.returncode}\n{result.stdout}")
    return result


class Image:
    """This machine's Debian with systemd, sshd and Python, kept in the build directory."""

    def __init__(self):
        self.directory = pathlib.Path(os.environ.get("CAIRN_HOST_IMAGE", BUILD / "host_image"))
        self.root = self.directory / "root"
        self.repository = self.root / "var/cache/apt/archives"
        complete = self.directory / "complete"
        if not complete.exists():
            self._install()
            complete.touch()

    def _install(self):
        shutil.rmtree(self.root, ignore_errors=True)
        self.directory.mkdir(parents=True, exist_ok=True)
        if "CAIRN_BARE_DEBIAN" in os.environ:
            run("cp", "-aT", os.environ["CAIRN_BARE_DEBIAN"], self.root)
        else:
            run(SOURCE / "tests/hosts/bare_debian.sh", self.root, timeout=1800)
        policy = self.root / "usr/sbin/policy-rc.d"
        policy.write_text("#!/bin/sh\nexit 101\n")
        policy.chmod(0o755)
        self._apt("install", *SERVER_PACKAGES.split())
        self._apt("clean")
        policy.unlink()
        (self.root / "etc/machine-id").write_text("")
        (self.root / "var/lib/dbus/machine-id").unlink(missing_ok=True)

    def _apt(self, *arguments):
        run("unshare", "--pid", "--fork", "--mount", "sh", "-ec",
            'mount -t proc proc "$0/proc"; exec chroot "$0" "$@"', self.root,
            "apt-get", "-y", "-qq", "--no-install-recommends", *arguments,
            env={**os.environ, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"})

    def download_dependencies(self, debs, tools=()):
        """Puts Ansible, needrestart, `tools` and all that `debs` depend on into the repository."""
        wanted = {"ansible-core", "needrestart", *tools}
        for deb in debs:
            depends = run("dpkg-deb", "--field", deb, "Depends").stdout.strip().split(", ")
            wanted |= {each for each in depends if each and not each.startswith("cairn-")}
        record = self.directory / "downloaded"
        known = set(record.read_text().splitlines()) if record.exists() else set()
        if wanted <= known:
            return
        self._apt("update")
        self._apt("satisfy", "--download-only", *sorted(wanted))
        run("sh", "-c", "apt-ftparchive packages . >Packages", cwd=self.repository)
        record.write_text("\n".join(sorted(wanted | known)))
