"""Known faults of Cairn. The soak reports them and still passes. Delete an entry with its fix."""

import dataclasses

POWER_LOSSES = ("power_cut", "blackout")


@dataclasses.dataclass(frozen=True)
class ExpectedFailure:
    title: str
    pattern: str  # It is matched against "WORKLOAD: ERROR".
    # If there are any, one of these faults must overlap this step or the previous one.
    during: tuple[str, ...] = ()


EXPECTED_FAILURES = [
    ExpectedFailure("a job fails because another program has lost writes",
                    r"queue_workers: `cairn queue work .*were lost", POWER_LOSSES),
    ExpectedFailure("a job waits for the one-copy files of others",
                    r"queue_workers: `cairn queue work .*writes are kept for", ("long_outage",)),
]
