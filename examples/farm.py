#!/usr/bin/python3
"""A worker that factors the numbers in the queue FARM/jobs, into FARM/results. Start as many as you
like, on any machines. Each job gets exactly one result, or ends in FARM/jobs/.dead.

  farm.py FARM
"""

import pathlib
import sys

import cairn


def factors(number: int) -> list[int]:
    found, divisor = [], 2
    while divisor * divisor <= number:
        if number % divisor == 0:
            found.append(divisor)
            number //= divisor
        else:
            divisor += 1
    return [*found, number]


farm = pathlib.Path(sys.argv[1])
(farm / "results").mkdir(parents=True, exist_ok=True)
for job in cairn.Queue.create(farm / "jobs", attempts=3, delay=0.1, base=farm):
    try:
        with job:  # The result appears in the transaction that removes the job.
            job.result.put(f"results/{job.name}", " ".join(map(str, factors(int(job.data)))))
    except (ValueError, cairn.LockLost, cairn.OutcomeUnknown) as error:
        print(f"{job.name}, attempt {job.attempts}: {error}", file=sys.stderr)
