#!/usr/bin/python3
"""One of several candidates serves, and the next takes over when it dies. Clients read its address
in SERVICE/leader, and SERVICE/members lists all that are alive.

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
