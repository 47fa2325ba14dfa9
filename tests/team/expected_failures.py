"""Known faults of Cairn. The soak reports them and still passes. Delete an entry with its fix."""

import dataclasses

POWER_LOSSES = ("power_cut", "blackout")
OUTAGES = (*POWER_LOSSES, "restart", "crash", "partition", "freeze", "long_outage")


@dataclasses.dataclass(frozen=True)
class ExpectedFailure:
    title: str
    pattern: str  # It is matched against "WORKLOAD: ERROR".
    # If there are any, one of these faults must overlap this step or the previous one.
    during: tuple[str, ...] = ()


EXPECTED_FAILURES = [
    ExpectedFailure("merging layers copies the whole file",
                    r"recording: removing a snapshot raised"),
    ExpectedFailure("a snapshot depends on the one-copy files of others",
                    r"\w+: `[^`]*cairn (snapshot|clone|trash) .*"
                    r"(whatever they hold|lost power before they had)", OUTAGES),
    ExpectedFailure("a job fails because another program has lost writes",
                    r"queue_workers: `cairn queue work .*were lost", POWER_LOSSES),
    ExpectedFailure("a job waits for the one-copy files of others",
                    r"queue_workers: `cairn queue work .*writes are kept for", ("long_outage",)),
]
