"""The parts of proto/cairn/v1 that this module uses. A test compares them with those files."""

from typing import NamedTuple

from ._wire import Field, Schema

CONDITION_KINDS = {"EXISTS": 0, "ABSENT": 1, "TAG": 2, "LOCKED": 3}
STEP_KINDS = {"GET": 1, "PUT": 2, "MKDIR": 3, "SYMLINK": 4, "LINK": 5, "RENAME": 6, "EXCHANGE": 7,
              "REMOVE": 8, "KEEP": 9, "MAKE_QUEUE": 10, "TAKE": 11, "EXTEND": 12, "RELEASE": 13,
              "RECORD_FAILURE": 17}
CHANGE_KINDS = {"created": 1, "removed": 2, "renamed": 3, "exchanged": 4, "changed": 5,
                "modified": 6, "written": 7, "abandoned": 8, "arrived": 9}

CONDITION = Schema("Condition", kind=Field(1, "uint"), path=Field(2, "bytes"),
                   tag=Field(3, "bytes"), token=Field(4, "uint"))
QUEUE_SETTINGS = Schema("QueueSettings", attempts=Field(1, "uint"),
                        timeout_seconds=Field(2, "uint"), delay_ms=Field(3, "uint"))
STEP = Schema("Step", kind=Field(1, "uint"), path=Field(2, "bytes"), source=Field(3, "bytes"),
              data=Field(4, "bytes"), mode=Field(5, "uint"), seconds=Field(6, "uint"),
              is_sequential=Field(7, "uint"), is_ephemeral=Field(8, "uint"),
              inode=Field(9, "uint"), queue=Field(10, QUEUE_SETTINGS))
TRANSACT_REQUEST = Schema("TransactRequest", conditions=Field(5, CONDITION, True),
                          steps=Field(6, STEP, True), umask=Field(7, "uint"))
STEP_RESULT = Schema("StepResult", inode=Field(1, "uint"), tag=Field(2, "bytes"),
                     mode=Field(3, "uint"), data=Field(5, "bytes"), name=Field(6, "bytes"),
                     token=Field(7, "uint"), attempts=Field(8, "uint"), seconds=Field(9, "uint"),
                     has_xattrs=Field(12, "uint"))
TRANSACT_RESPONSE = Schema("TransactResponse", has_succeeded=Field(1, "uint"),
                           failed_condition=Field(2, "uint"), results=Field(3, STEP_RESULT, True),
                           revision=Field(4, "uint"))

GET_QUEUE_REQUEST = Schema("GetQueueRequest", wait_ms=Field(4, "uint"),
                           only_settings=Field(5, "uint"))
QUEUE_STATUS = Schema("QueueStatus", ready=Field(4, "uint"), taken=Field(5, "uint"),
                      delayed=Field(6, "uint"), writing=Field(7, "uint"), dead=Field(8, "uint"),
                      ignored=Field(9, "uint"), oldest_seconds=Field(10, "double"),
                      is_blocked=Field(11, "uint"))

READ_CHANGES_REQUEST = Schema("ReadChangesRequest", after=Field(4, "uint"),
                              cluster_id=Field(5, "bytes"), only=Field(6, "uint", True),
                              wait_ms=Field(7, "uint"))
TIME = Schema("Time", seconds=Field(1, "sint"), nanoseconds=Field(2, "uint"))
CHANGE = Schema("Change", revision=Field(1, "uint"), kind=Field(2, "uint"), path=Field(3, "bytes"),
                inode=Field(5, "uint"), mode=Field(6, "uint"), size=Field(7, "uint"),
                time=Field(8, TIME), is_moved=Field(9, "uint"), is_cut=Field(10, "uint"),
                **{"from": Field(4, "bytes")})
READ_CHANGES_RESPONSE = Schema("ReadChangesResponse", changes=Field(1, CHANGE, True),
                               through=Field(2, "uint"), newest=Field(3, "uint"),
                               inode=Field(4, "uint"), cluster_id=Field(5, "bytes"),
                               reports_arrivals=Field(6, "uint"))


class Method(NamedTuple):
    number: int
    request: Schema
    response: Schema


FILES_READ_CHANGES = Method(60, READ_CHANGES_REQUEST, READ_CHANGES_RESPONSE)
FILES_TRANSACT = Method(64, TRANSACT_REQUEST, TRANSACT_RESPONSE)
FILES_GET_QUEUE = Method(65, GET_QUEUE_REQUEST, QUEUE_STATUS)
