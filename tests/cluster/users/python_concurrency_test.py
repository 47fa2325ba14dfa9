"""Forked children and threads may use the objects of the Python module."""

import concurrent.futures
import datetime
import multiprocessing
import os
import pickle

from coordination.python_test import raised
from harness import main
from python_module import cairn
from users.shared_host import shared_host

FORK = multiprocessing.get_context("fork")


def children_leave_their_parents_registration_lock_and_job_alone():
    with shared_host() as c:
        queue = cairn.Queue.create(c.mount / "q", timeout=datetime.timedelta(minutes=5),
                                   delay=datetime.timedelta())
        queue.put("job")
        with cairn.register(c.mount / "leader", "me"), cairn.Lock(c.mount / "lock") as lock, \
                queue.take(datetime.timedelta(seconds=5)) as job:
            if child := os.fork():
                assert os.waitpid(child, 0)[1] == 0
                lock.check()
                job.extend(datetime.timedelta(hours=1))
                assert (c.mount / "leader").exists()
                pool = FORK.Pool(4)
        if child == 0:
            os._exit(0)
        with pool:
            assert not (c.mount / "leader").exists() and queue.status() == cairn.QueueStatus()
            names = pool.map(queue.put, map(str, range(200)), 5)
        assert [int((c.mount / "q" / name).read_text()) for name in names] == list(range(200))


def threads_share_a_queue_and_a_lock():
    with shared_host() as c, concurrent.futures.ThreadPoolExecutor(6) as pool:
        queue, lock = cairn.Queue.create(c.mount / "q"), cairn.Lock(c.mount / "lock")
        total = c.mount / "total"
        total.write_text("0")

        def work(_):
            while job := queue.take(0):
                with job, lock:
                    total.write_text(str(int(total.read_text()) + int(job.data)))

        assert len(set(pool.map(queue.put, map(str, range(100))))) == 100
        list(pool.map(work, range(6)))
        assert total.read_text() == "4950"
        with lock:
            pool.submit(lock.check).result()
            raised(cairn.LockLost, pickle.loads(pickle.dumps(lock)).check)
            (c.mount / "lock").unlink()
            raised(cairn.LockLost, lock.check)


if __name__ == "__main__":
    main(children_leave_their_parents_registration_lock_and_job_alone,
         threads_share_a_queue_and_a_lock)
