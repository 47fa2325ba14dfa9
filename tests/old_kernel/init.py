"""The first process of the guest. It prepares the system, runs the commands and powers off."""

import ctypes
import fcntl
import json
import os
import pathlib
import socket
import struct
import subprocess

LIBC = ctypes.CDLL(None, use_errno=True)
SIOCSIFFLAGS = 0x8914
IFF_UP = 1
RB_POWER_OFF = 0x4321FEDC
# Each follows those that it needs. The network's are for the hosts of tests/team.
MODULES = ("fs/fuse/fuse", "drivers/block/loop", "drivers/net/veth", "net/llc/llc", "net/802/stp",
           "lib/crc-ccitt", "net/ipv6/ipv6", "net/bridge/bridge", "net/sched/sch_tbf")


def run(*words):
    subprocess.run(words, check=True)


def load_module(name):
    image = pathlib.Path("/usr/lib/uml/modules", os.uname().release, "kernel", name).read_bytes()
    if LIBC.init_module(image, ctypes.c_ulong(len(image)), b"") != 0:
        raise OSError(ctypes.get_errno(), f"{name} cannot be loaded")


def prepare():
    os.environ.update(PATH="/cairn/bin:/usr/sbin:/usr/bin:/sbin:/bin", CAIRN_BIN="/cairn/bin",
                      HOME="/tmp", PYTHONDONTWRITEBYTECODE="1", PYTHONUNBUFFERED="1",
                      PYTHONPATH="/cairn/source/tests/cluster")
    os.mkdir("/dev/shm")
    for kind, place in (("proc", "/proc"), ("sysfs", "/sys"), ("tmpfs", "/run"), ("tmpfs", "/var"),
                        ("tmpfs", "/dev/shm")):
        run("mount", "-t", kind, kind, place)
    os.symlink("/proc/self/fd", "/dev/fd")
    for module in MODULES:
        load_module(f"{module}.ko")
    os.chmod("/dev/fuse", 0o666)
    run("mount", "-t", "fusectl", "fusectl", "/sys/fs/fuse/connections")
    run("mkfs.ext4", "-q", "-E", "nodiscard,lazy_journal_init=1", "/dev/ubda")
    run("mount", "-o", "noinit_itable", "/dev/ubda", "/tmp")
    os.chmod("/tmp", 0o1777)
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


def run_and_reap(command):
    """Servers that go into the background become children of this process too."""
    child = subprocess.Popen(command, cwd="/cairn/source", stdin=subprocess.DEVNULL)
    while True:
        pid, status = os.wait()
        if pid == child.pid:
            return os.waitstatus_to_exitcode(status)


def main():
    prepare()
    for index, command in enumerate(json.loads(pathlib.Path("/cairn/commands.json").read_text())):
        print(f"guest: Linux {os.uname().release} runs {' '.join(command)}")
        print(f"guest: command {index} has ended with {run_and_reap(command)}")
    LIBC.reboot(RB_POWER_OFF)


if __name__ == "__main__":
    main()
