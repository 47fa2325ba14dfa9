#!/usr/bin/python3
"""Leader election: one candidate serves, and another takes over when it dies. Clients read the
leader's address from SERVICE/leader. SERVICE/members lists the live candidates.

  elected.py SERVICE ADDRESS
"""

import pathlib
import sys
import time

import cairn

service, address = pathlib.Path(sys.argv[1]), sys.argv[2]
(service / "members").mkdir(parents=True, exist_ok=True)
with cairn.register(service / "members" / address, address), cairn.Lock(service / "lock") as lock:
    # A predecessor may still be running, but its token no longer holds.
    with cairn.transaction(service) as change:
        change.if_locked("lock", lock.token).put("leader", f"{address} {lock.token}\n", ttl=10)
    print("leading with token", lock.token, flush=True)
    while True:
        time.sleep(3)  # A real service works here, and sends its token along to other systems.
        cairn.transaction(service).if_locked("lock", lock.token).keep("leader", ttl=10).commit()
