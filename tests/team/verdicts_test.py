"""The soak's checks fail when they should."""

import contextlib
import io
import pathlib
import tempfile
import types
import unittest
import unittest.mock

import sanitizers
from chunk_files import differing_replicas
from expected_failures import ExpectedFailure
from report import Report
from worker import Worker
from workload import ProgramError, Workload, together

NO_SPACE = ProgramError("cp a b", 1, "No space left on device")


class Failing(Workload):
    def __init__(self, in_step=None, in_verify=None):
        super().__init__(types.SimpleNamespace(root=pathlib.Path()), 1)
        self.in_step, self.in_verify = in_step, in_verify

    def step(self, number):
        if self.in_step:
            raise self.in_step

    def verify(self):
        if self.in_verify:
            raise self.in_verify


class VerdictsTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.report = Report()

    def fails(self, **errors):
        self.report.failures.clear()
        Worker(Failing(**errors), self.report, 1).step()
        return bool(self.report.failures)

    def compare(self, *replicas, copies=3, listed=("chunk",)):
        disks = {}
        for number, data in enumerate(replicas):
            disk = disks[f"chunk{number}"] = types.SimpleNamespace(data=self.root / str(number))
            (disk.data / "chunks/00").mkdir(parents=True, exist_ok=True)
            (disk.data / "chunks/00/chunk").write_bytes(data)
        return differing_replicas(disks, dict.fromkeys(listed, copies))

    def test_a_fault_explains_only_its_errors_and_only_while_it_lasts(self):
        with self.report.explaining("No space"):
            self.assertFalse(self.fails(in_step=NO_SPACE))
            self.assertTrue(self.fails(in_step=ProgramError("echo No space", 1, "timed out")))
        self.assertTrue(self.fails(in_step=NO_SPACE))

    def test_a_fault_explains_nothing_outside_its_directory(self):
        with self.report.explaining("No space", below="/scratch"):
            self.assertTrue(self.fails(in_step=NO_SPACE))

    def test_no_fault_explains_wrong_or_unreadable_data(self):
        with self.report.explaining("No space"):
            self.assertTrue(self.fails(in_step=AssertionError("No space")))
            self.assertTrue(self.fails(in_step=NO_SPACE, in_verify=NO_SPACE))

    def test_a_long_outage_explains_only_timeouts(self):
        timeout = ProgramError("cat a", 1, "cat: a: Connection timed out")
        with self.report.unavailable(below="/"):
            self.assertTrue(self.fails(in_verify=timeout))
            self.enterContext(unittest.mock.patch("report.MOUNT_TIMEOUT_SECONDS", 0))
            self.assertFalse(self.fails(in_verify=timeout))
            self.assertTrue(self.fails(in_verify=ProgramError("cmp a b", 1, "a b differ")))

    def test_an_explained_error_hides_no_error_of_a_concurrent_script(self):
        def shell(message):
            raise ProgramError("sqlite3", 1, message)

        for messages in (["No space", "malformed"], ["malformed", "No space"], ["No space"] * 2):
            with self.assertRaises(ExceptionGroup) as raised:
                together(*((shell, message) for message in messages))
            with self.report.explaining("No space"):
                self.assertEqual(self.fails(in_step=raised.exception), "malformed" in messages)

    def test_data_is_read_from_the_servers_after_a_fault_and_in_an_audit(self):
        def pause_with_fault(_):
            with self.report.injecting("crash"):
                return False

        workload = Failing()
        workload.evict_pages = lambda: setattr(workload, "in_verify", AssertionError("lost"))
        workload.step = unittest.mock.Mock(side_effect=[None])
        Worker(workload, self.report, 1).work_until(types.SimpleNamespace(wait=pause_with_fault))
        workload.in_verify = None
        Worker(workload, self.report, 1).audit()
        self.assertEqual(self.report.failures, [f"{workload.name}: lost"] * 2)

    def test_data_is_read_before_a_step_replaces_it_during_a_fault(self):
        workload = Failing()
        workload.evict_pages = lambda: setattr(workload, "in_verify", AssertionError("lost"))
        workload.step = unittest.mock.Mock(side_effect=[None])
        stop = types.SimpleNamespace(wait=lambda _: self.enterContext(self.report.injecting("a")))
        Worker(workload, self.report, 1).work_until(stop)
        self.assertEqual(self.report.failures, [f"{workload.name}: lost"])

    def test_a_workload_that_exits_has_failed(self):
        self.assertTrue(self.fails(in_step=SystemExit(0)))
        self.assertTrue(self.fails(in_verify=SystemExit(0)))

    def test_a_different_or_missing_replica_is_found(self):
        self.assertFalse(self.compare(b"ab", b"ab", b"ab\0"))
        self.assertTrue(self.compare(b"ab", b"ab", b"aB"))
        self.assertTrue(self.compare(b"ab", b"ab"))
        self.assertTrue(self.compare(b"ab"))
        self.assertFalse(self.compare(b"ab", copies=1))
        self.assertTrue(self.compare(b"ab", copies=1, listed=("chunk", "without any file")))
        self.assertTrue(self.compare(listed=()))

    def test_a_failure_is_expected_only_of_its_faults(self):
        known = [ExpectedFailure("known", ".*No space", during=("crash",))]
        self.enterContext(unittest.mock.patch("report.EXPECTED_FAILURES", known))
        with self.report.injecting("restart"):
            self.assertTrue(self.fails(in_step=NO_SPACE))
        with self.report.injecting("crash"):
            self.assertFalse(self.fails(in_step=NO_SPACE))
        self.assertTrue(self.fails(in_step=NO_SPACE))

    def test_a_report_counts_once_and_also_when_it_was_cut_short(self):
        for name, text in (("a", "SUMMARY: race\n"), ("b", "SUMMARY: race\n"), ("c", "ERROR")):
            (self.root / f"report.{name}").write_text(text)
        self.assertEqual(sanitizers.findings(self.root), ["race (report.a)", "ERROR (report.c)"])


if __name__ == "__main__":
    unittest.main()
