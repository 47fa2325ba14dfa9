"""Nobody is held for good by servers that are silent."""

import os
import pathlib
import signal
import subprocess
import sys
import time

from caching.cached_names_test import threads_of
from harness import cluster, is_running, kill_outright, main, run, stopped, wait_until
from mounts.mount_test import source, tls_options

CLOSE = "import os, sys; f = os.open(sys.argv[1], os.O_WRONLY); print(flush=True); input(); " \
        "os.write(f, b'text' * 4096); os.close(f)"


def pause_all(c):
    for name in c.server_names():
        c.pause(name[:-1], name[-1])


def resume_all(c):
    for name in c.server_names():
        c.resume(name[:-1], name[-1])


def waits(process):
    """In the kernel, for the mount to answer."""
    wait_until(lambda: "request_wait" in pathlib.Path(f"/proc/{process.pid}/wchan").read_text(),
               20, f"{process.args} to wait")


def start_until_it_waits(*words):
    """What a lease answers ends at once, for some seconds."""
    started = []

    def one_waits():
        started.append(start(*words))
        try:
            started[-1].wait(timeout=0.5)
        except subprocess.TimeoutExpired:
            return True
        return False

    wait_until(one_waits, 20, f"{words} to wait")
    return started[-1]


def has_pending_signal(pid):
    lines = pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()
    return any(line.startswith("ShdPnd") and int(line.split()[1], 16) for line in lines)


def start(*words, **options):
    return subprocess.Popen([str(word) for word in words], stdout=subprocess.PIPE,
                            stderr=subprocess.DEVNULL, **options)


def killed_processes_are_gone_and_the_mount_resumes():
    with cluster() as c:
        for name in ("read", "write", "close"):
            (c.mount / name).write_bytes(os.urandom(4 << 20))
        closing = c.root / "closing"
        closing.mkdir()
        c.cairn("mount", source(c), closing, "-o", tls_options(c, "sync=close"))
        run("sync", c.mount / "read")
        close = start(sys.executable, "-c", CLOSE, closing / "close", stdin=subprocess.PIPE)
        assert close.stdout.readline() == b"\n"
        pause_all(c)
        close.stdin.write(b"\n")
        close.stdin.flush()
        callers = [
            close,
            start_until_it_waits("stat", c.mount / "read"),
            start("ls", c.mount),
            start("touch", c.mount / "new"),
            start("dd", f"if={c.mount}/read", "of=/dev/null", "bs=1M", "iflag=direct"),
            start("dd", "if=/dev/zero", f"of={c.mount}/write", "bs=1M", "count=4",
                  "conv=notrunc,fsync"),
        ]
        for caller in callers:
            waits(caller)
        for caller in callers:
            caller.kill()
        killed = time.monotonic()
        for caller in callers:
            caller.wait(timeout=30)
        took = time.monotonic() - killed
        assert took < 1, f"the last one was gone after {took:.1f} s"
        survivor = start_until_it_waits("stat", c.mount / "read")
        resume_all(c)
        resumed = time.monotonic()
        assert survivor.wait(timeout=60) == 0
        (c.mount / "after").write_text("text")
        run("sync", c.mount / "after")
        took = time.monotonic() - resumed
        assert took < 5, f"resumed after {took:.1f} s"


def a_second_signal_ends_a_mount_that_cannot_write_back():
    with cluster(chunkservers=1, copies=1) as c:
        pid = c.pid("client1")
        (c.mount / "file").write_bytes(os.urandom(4 << 20))
        pause_all(c)
        caller = start_until_it_waits("stat", c.mount / "file")
        os.kill(pid, signal.SIGTERM)
        wait_until(lambda: not has_pending_signal(pid), 5, "the signal to be heard")
        os.kill(pid, signal.SIGTERM)
        wait_until(lambda: not is_running(pid), 5, "the mount process to end")
        assert caller.wait(timeout=5) != 0
        wait_until(lambda: not os.path.ismount(c.mount), 5, "the mount to be taken away")
        resume_all(c)


def a_killed_mount_exits_although_it_waits_for_a_page_of_an_appender():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        pid = c.pid("client1")
        appenders = [start("dd", "if=/dev/zero", f"of={mount}/log", "bs=310", "conv=notrunc",
                           "oflag=append,dsync") for mount in c.mounts]

        def is_blocked():
            time.sleep(0.1)
            return any(thread.endswith("D") for thread in threads_of(pid))

        def kill_if_blocked():
            with stopped(c.pid("client2")):  # If it has the lease, our append keeps its page.
                blocked = is_blocked() and is_blocked()
                if blocked:
                    kill_outright(pid)
                return blocked

        try:
            wait_until(kill_if_blocked, 60, "an invalidation to block")
            wait_until(lambda: not threads_of(pid), 20, "the mount to exit")
            assert appenders[0].wait(20) == 1
        finally:
            run("umount", "--force", "--no-canonicalize", c.mount, check=False)
            for appender in appenders:
                appender.kill()
                appender.wait()


def an_open_that_timed_out_does_not_keep_the_space_of_a_removed_file():
    with cluster(meta=1, chunkservers=1, copies=1, trash="off") as c:
        c.mounts.append(c.root / "impatient")
        c.mounts[1].mkdir()
        c.cairn("mount", c.mounts[1], "-o", "timeout=1")
        there, here = (mount / "file" for mount in c.mounts)
        writer = subprocess.Popen(["dd", f"of={there}", "bs=64k", "oflag=sync", "status=none"],
                                  stdin=subprocess.PIPE)
        writer.stdin.write(os.urandom(1 << 16))
        writer.stdin.flush()
        wait_until(lambda: c.chunk_files(1), 20, "the chunk")
        # The leader registers this open once the writer has answered, which is after its Close.
        with stopped(c.pid("chunk1")):
            writer.stdin.write(os.urandom(1 << 16))
            writer.stdin.flush()
            wait_until(lambda: here.stat().st_size == 2 << 16, 20, "the buffered write")
            assert "timed out" in run("cat", here, check=False).stderr
            time.sleep(1)  # Nothing shows that the Close has arrived.
        writer.communicate(timeout=60)
        there.unlink()
        wait_until(lambda: not c.chunk_files(1), 60, "the space to be freed")


if __name__ == "__main__":
    main(killed_processes_are_gone_and_the_mount_resumes,
         an_open_that_timed_out_does_not_keep_the_space_of_a_removed_file,
         a_killed_mount_exits_although_it_waits_for_a_page_of_an_appender,
         a_second_signal_ends_a_mount_that_cannot_write_back)
