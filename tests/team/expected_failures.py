"""Known faults of Cairn. The soak reports them and still passes. Delete an entry with its fix."""

# Each pattern is matched against "WORKLOAD: ERROR".
EXPECTED_FAILURES = {
    "merging layers copies the whole file": r"recording: removing a snapshot raised",
    "a snapshot depends on the one-copy files of others":
        r"\w+: `cairn (snapshot|clone|trash) .*(whatever they hold|lost power before they had)",
    "a restore succeeds without the files that were purged":
        r"undo: the restored tree: .* surplus \[\]$",
    "a job fails because another program has lost writes":
        r"queue_workers: `cairn queue work .*(were lost|writes are kept for servers)",
}
