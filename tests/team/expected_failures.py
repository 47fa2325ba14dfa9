"""Known faults of Cairn. The soak reports them and still passes. Delete an entry with its fix."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class ExpectedFailure:
    title: str
    pattern: str  # It is matched against "WORKLOAD: ERROR".
    # If there are any, one of these faults must overlap this step or the previous one.
    during: tuple[str, ...] = ()


EXPECTED_FAILURES: list[ExpectedFailure] = []
