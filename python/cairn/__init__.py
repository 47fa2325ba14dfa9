"""Transactions, locks, queues and the change feed of Cairn, through a mount.

The manual is docs/operations/python.md.
"""

import pkgutil

from ._durable import durable
from ._errors import ConditionFailed, LockLost, OutcomeUnknown, TooLate, Unavailable
from ._files import File, get, get_all, put, register
from ._job import Job
from ._lock import Lock
from ._queue import Queue, QueueStatus
from ._transaction import Result, Transaction, transaction
from ._watch import Change, watch

# The stubs that protoc generates are the package cairn.v1, and lie in another directory.
__path__ = pkgutil.extend_path(__path__, __name__)

__all__ = ["Change", "ConditionFailed", "File", "Job", "Lock", "LockLost", "OutcomeUnknown",
           "Queue", "QueueStatus", "Result", "TooLate", "Transaction", "Unavailable", "durable",
           "get", "get_all", "put", "register", "transaction", "watch"]
