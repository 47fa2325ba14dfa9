"""Processes that lock files when they are told to, and say what came of it."""

import signal
import subprocess
import sys
import threading
import queue

# Reads lines "NAME ARGUMENT..."; answers "ok", the name of an errno, or what was found.
PROGRAM = r"""
import errno, fcntl, os, signal, struct, sys
from fcntl import LOCK_EX, LOCK_NB, LOCK_SH, LOCK_UN, F_RDLCK, F_UNLCK, F_WRLCK
OFD_GETLK, OFD_SETLK, OFD_SETLKW = 36, 37, 38
signal.signal(signal.SIGUSR1, lambda *_: (_ for _ in ()).throw(InterruptedError(errno.EINTR, "")))
TYPES = {"r": F_RDLCK, "w": F_WRLCK, "u": F_UNLCK}
files = [os.open(sys.argv[1], os.O_RDWR | os.O_CREAT, 0o644)]

def arguments(type, first, length):
    return struct.pack("hhqqi4x", TYPES[type], os.SEEK_SET, int(first), int(length), 0)

def flock(how, file=0):
    flags = {"sh": LOCK_SH, "ex": LOCK_EX, "un": LOCK_UN}[how.rstrip("!")]
    fcntl.flock(files[int(file)], flags | (0 if how.endswith("!") else LOCK_NB))

def lock(type, first=0, length=0, file=0, command=fcntl.F_SETLK):
    fcntl.fcntl(files[int(file)], command, arguments(type, first, length))

def wait(type, first=0, length=0, file=0):
    lock(type, first, length, file, fcntl.F_SETLKW)

def get(type, first=0, length=0, file=0, command=fcntl.F_GETLK):
    found = struct.unpack("hhqqi4x", fcntl.fcntl(files[int(file)], command,
                                                 arguments(type, first, length)))
    if found[0] == F_UNLCK:
        return "free"
    name = {F_RDLCK: "r", F_WRLCK: "w"}[found[0]]
    return f"{name} {found[2]} {found[3]} {found[4]}"

def ofd(type, first=0, length=0, file=0):
    lock(type, first, length, file, OFD_SETLK)

def ofd_get(type, first=0, length=0, file=0):
    return get(type, first, length, file, OFD_GETLK)

def open_again(path=None):
    files.append(os.open(path or sys.argv[1], os.O_RDWR))

def dup(file=0):
    files.append(os.dup(files[int(file)]))

def close(file=0):
    os.close(files[int(file)])

def unlink():
    os.unlink(sys.argv[1])

def pid():
    return str(os.getpid())

# What a child that inherits the descriptors does, and ends.
def fork(name, *words):
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        os.write(writer, run(name, words).encode())
        os._exit(0)
    os.waitpid(child, 0)
    os.close(writer)
    answer = os.read(reader, 100).decode()
    os.close(reader)
    return answer

def run(name, words):
    try:
        return globals()[name](*words) or "ok"
    except OSError as error:
        return errno.errorcode[error.errno].replace("EDEADLOCK", "EDEADLK")

for line in sys.stdin:
    name, *words = line.split()
    print(run(name, words), flush=True)
"""


class Locker:
    """A process that has `path` open."""

    def __init__(self, path):
        self.process = subprocess.Popen([sys.executable, "-c", PROGRAM, path],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.answers = queue.Queue()
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self):
        for line in self.process.stdout:
            self.answers.put(line.strip())

    def begin(self, words):
        """Something that may wait; its answer comes with end()."""
        print(words, file=self.process.stdin, flush=True)

    def end(self, seconds=20):
        return self.answers.get(timeout=seconds)

    def waits(self, seconds=0.3):
        """It has not answered, nor does it within so long."""
        try:
            self.answers.put(self.answers.get(timeout=seconds))
            return False
        except queue.Empty:
            return True

    def ask(self, words, seconds=20):
        self.begin(words)
        return self.end(seconds)

    def interrupt(self):
        self.process.send_signal(signal.SIGUSR1)

    def kill(self):
        self.process.kill()
        self.process.wait(timeout=10)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.kill()
