"""Exceptions. Any other rejected request raises OSError and changes nothing."""

import errno


class ConditionFailed(Exception):
    """The condition with this `index` did not hold, so nothing was changed."""

    def __init__(self, message: str, index: int = 0) -> None:
        super().__init__(message)
        self.index = index


class OutcomeUnknown(Exception):
    """No reply was received. The transaction is atomic, but may or may not be applied, now or
    later."""


class LockLost(Exception):
    """This process no longer holds the lock or job. Another process may hold it."""


class TooLate(Exception):
    """The changes after the revision or cursor are no longer retained."""


class Unavailable(OSError):
    """No leader responded. Nothing was changed, and the call can be retried."""


# These are the numbers of ErrorCode in common/status.h. Any that is not listed stands for EIO.
OUTCOME_UNKNOWN = 71
TRANSIENT = {42, 43, 63}
ERRNO_OF_CODE = {
    1: errno.ENOENT, 2: errno.EEXIST, 3: errno.ENOTDIR, 4: errno.EISDIR, 5: errno.ENOTEMPTY,
    6: errno.EPERM, 7: errno.EACCES, 8: errno.EINVAL, 9: errno.ENAMETOOLONG, 10: errno.ENOSPC,
    11: errno.EFBIG, 12: errno.EMLINK, 13: errno.EXDEV, 14: errno.EOPNOTSUPP, 15: errno.EROFS,
    16: errno.ESTALE, 17: errno.ELOOP, 18: errno.ENODATA, 19: errno.ERANGE, 20: errno.EBUSY,
    21: errno.EAGAIN, 22: errno.EDEADLK, 23: errno.ENXIO, 24: errno.EOVERFLOW, 25: errno.ETXTBSY,
    26: errno.ENOLCK, 27: errno.EDQUOT, 28: errno.EBUSY, 43: errno.ETIMEDOUT, 44: errno.EINTR,
    45: errno.EOPNOTSUPP, 46: errno.EACCES, 47: errno.EMSGSIZE,
}


def error_of_code(code: int, message: str) -> Exception:
    if code == OUTCOME_UNKNOWN:
        return OutcomeUnknown(message)
    kind = Unavailable if code in TRANSIENT else OSError
    return kind(ERRNO_OF_CODE.get(code, errno.EIO), message)
