"""A team works with real programs on a cluster whose servers fail. See README.md."""

import argparse
import contextlib
import importlib
import inspect
import os
import pathlib
import random
import signal
import sys
import tempfile
import traceback

import sanitizers
from failover import second_cluster
from faults import Faults
from harness import binaries
from hosts import Hosts
from report import Report
from soak import Soak
from team_cluster import MOUNTS, SERVER_HOSTS, TeamCluster
from worker import Worker
from workload import Workload

WORKLOADS = sorted(file.stem for file in (pathlib.Path(__file__).parent / "workloads").glob("*.py"))
SANITIZED_PAUSE_FACTOR = 4
NICENESS = -10


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/team/run.sh", description=__doc__)
    parser.add_argument("--minutes", type=float, default=2, help="how long the team works (2)")
    parser.add_argument("--seed", type=int, help="the default is $CAIRN_SEED, or a random one",
                        default=os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=WORKLOADS,
                        metavar="NAME", help="only these: %(choices)s")
    parser.add_argument("--busy", nargs="+", choices=WORKLOADS, default=[], metavar="NAME",
                        help="these workloads make no pause between their steps")
    parser.add_argument("--faults", nargs="*", choices=Faults.NAMES, default=list(Faults.NAMES),
                        metavar="NAME", help="only these, or none: %(choices)s")
    parser.add_argument("--keep-moving", action="store_true",
                        help="move all files before each fault, and omit pool_change")
    parser.add_argument("--logs", type=pathlib.Path, metavar="DIRECTORY",
                        help="keep the logs and the sanitizers' reports in a new directory in it")
    parser.add_argument("--keep-going", action="store_true",
                        help="do not stop at the first audit after a failure")
    parser.add_argument("--failover", action="store_true",
                        help="mirror to a second cluster, and run the last checks there")
    parser.add_argument("--hold", action="store_true",
                        help="after a failure, leave the cluster running until Ctrl-C")
    arguments = parser.parse_args()
    if arguments.keep_moving:  # Beside the other pools, the disks have no space for a fourth copy.
        arguments.faults = [name for name in arguments.faults if name != "pool_change"]
    if not 0 < arguments.minutes < float("inf"):
        parser.error("--minutes must be a positive number")
    if arguments.logs and arguments.logs.is_file():
        parser.error(f"--logs must be a directory, and {arguments.logs} is a file")
    if not (binaries() / "cairn-chunkserver").is_file():
        parser.error(f"the programs are not in {binaries()}: build them, or set CAIRN_BIN")
    return arguments


def load_workload(name: str) -> type[Workload]:
    module = importlib.import_module(f"workloads.{name}")
    kinds = [kind for _, kind in inspect.getmembers(module, inspect.isclass)
             if issubclass(kind, Workload) and kind.__module__ == module.__name__]
    if len(kinds) != 1:
        sys.exit(f"{module.__file__} must define one subclass of Workload, and has {len(kinds)}")
    return kinds[0]


def raise_priority() -> None:
    """Seven hosts need more of a busy machine than one suite's share, or their leases expire."""
    with contextlib.suppress(OSError):
        os.nice(NICENESS)
        pathlib.Path("/proc/self/autogroup").write_text(str(NICENESS))


def main() -> int:
    arguments, report = parse_arguments(), Report()
    raise_priority()
    os.umask(0o022)
    os.environ.pop("CAIRN_TRASH", None)
    root = pathlib.Path(tempfile.mkdtemp(prefix="team-"))
    root.chmod(0o755)
    logs = (arguments.logs or root).resolve() / root.name
    logs.mkdir(parents=True)
    report.log(f"CAIRN_SEED={arguments.seed}, cluster in {root}, logs in {logs}")
    sanitizers.report_into(logs / "sanitizers")
    is_sanitized = sanitizers.is_sanitized()
    pause_factor = SANITIZED_PAUSE_FACTOR if is_sanitized else 1
    with Hosts(SERVER_HOSTS, len(MOUNTS)) as network:
        cluster = TeamCluster(root, logs, network)
        workers = [Worker(load_workload(name)(cluster, arguments.seed), report,
                          0 if name in arguments.busy else pause_factor)
                   for name in dict.fromkeys(arguments.workloads)]
        faults = Faults(cluster, report, arguments.seed,
                        arguments.keep_moving).schedule(arguments.faults)
        try:
            # The sanitizers keep freed memory, and LeakSanitizer has its own check at the exit.
            with second_cluster(cluster) if arguments.failover else contextlib.nullcontext():
                Soak(cluster, report, workers, faults).run(
                    arguments.minutes * 60, not is_sanitized, arguments.keep_going,
                    arguments.failover)
        except Exception:
            report.fail("the cluster", traceback.format_exc())
        except KeyboardInterrupt:
            report.fail("the run", "it was interrupted")
        if skipped := [name for name in arguments.faults if name not in report.counted("faults")]:
            report.log(f"the run ended before these faults: {' '.join(skipped)}")
        for finding in sanitizers.findings(logs / "sanitizers"):
            report.fail("a sanitized program", finding)
        print(report.summary(), flush=True)
        if report.failures and arguments.hold:
            report.log("the cluster keeps running until Ctrl-C. To inspect it:\n"
                       f"  nsenter --all --target $(pgrep -of {root}/mount1) "
                       f"{cluster.bin}/cairn health --dir {root}/admin")
            signal.pause()
    return 1 if report.failures else 0


if __name__ == "__main__":
    sys.exit(main())
