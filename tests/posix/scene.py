"""The language of the cases: every call is done, and told in the transcript with its outcome.

    f = fs.open("f", "CREAT RDWR")       the system call; what `open` returns has calls of its own
    f.write(b"text")                     -> write(f) 'text' -> 4
    with fs.user(ANNA, STAFF):           as this user, with these groups besides the first one
        fs.unlink("f")                   -> anna: unlink f -> EACCES
    with fs.times("f", "."):             which times of these files the calls within change
        fs.chmod("f", 0o600)             -> times of f -> ctime
    with fs.process("second") as other:  another process, which does the same calls
        other.unlink("f")
    fs.note("all seen", seen == names)   anything else; raw `os` calls are not recorded
    fs.attempt("advised", os.x, 1, 2)    ... but this one is, with its result or its error

A case never looks at an outcome: what is right is what the local file system does. Another process
is best begun before files are opened: it would inherit them.
"""

import contextlib
import inspect
import os
import time

import calls
import users
import words
from handles import Handle
from helper_process import HelperProcess

CLOCK_REALTIME_COARSE = 5  # the kernel's tick, which file systems stamp with


class Scene:
    """One process that acts in a case: this one, or a helper."""

    def __init__(self, tell, actor=calls, name=""):
        self._tell = tell
        self._actor = actor
        self._name = name
        self._user = users.ROOT

    def __getattr__(self, call):
        return lambda *arguments, **options: self._record("path", call, "", arguments, options)

    def note(self, what, value):
        self._tell(f"{self._who()}{what} -> {words.of_result(value)}")

    def attempt(self, what, call, *arguments):
        self.note(what, outcome_of(call, *arguments))

    @contextlib.contextmanager
    def user(self, user, *groups):
        before = self._user
        self._actor.perform("user", "become", (user, groups), {})
        self._user = user
        try:
            yield
        finally:
            self._actor.perform("user", "become", (before, ()), {})
            self._user = before

    @contextlib.contextmanager
    def times(self, *paths):
        before = [os.lstat(path) for path in paths]
        start = next_tick()
        yield
        for path, old in zip(paths, before):
            self._tell(f"times of {path} -> {changed_times(old, os.lstat(path), start)}")

    @contextlib.contextmanager
    def process(self, name):
        helper = HelperProcess()
        try:
            yield Scene(self._tell, helper, name)
        finally:
            helper.end()

    def _record(self, kind, call, label, arguments, options):
        text = f"{self._who()}{call}{label}{describe_arguments(kind, call, arguments, options)}"
        result = self._outcome(kind, call, arguments, options)
        self._tell(f"{text} -> {words.of_result(result)}")
        # A call that failed leaves a handle as well: whatever is done with it tells EBADF.
        if call in calls.OPENERS:
            number = result if isinstance(result, Handle) else Handle(calls.OPENERS[call], -1)
            return Opened(self, number, arguments[0] if kind == "path" else "map")
        return result

    def _outcome(self, kind, call, arguments, options):
        return outcome_of(self._actor.perform, kind, call, [plain(each) for each in arguments],
                          options)

    def _who(self):
        who = " ".join(filter(None, [self._name, self._user.name * (self._user != users.ROOT)]))
        return f"{who}: " if who else ""


class Opened:
    """An open file, directory, mapping or running program; its calls are those of its module."""

    def __init__(self, scene, handle, label):
        self._scene = scene
        self._handle = handle
        self._label = label

    def __str__(self):
        return self._label

    @property
    def descriptor(self):
        """For raw calls; of a directory or a mapping its address."""
        return self._handle.number

    def __getattr__(self, call):
        kind, label = self._handle.kind, f"({words.of_name(self._label)})"
        return lambda *arguments, **options: self._scene._record(
            kind, call, label, (self, *arguments), options)

    @contextlib.contextmanager
    def waits(self, call, *arguments, **options):
        """Of a helper: begins a call that should not end before the block within has run."""
        text = f"{self._scene._who()}{call}({self._label}) " + " ".join(map(str, arguments))
        answer = self._scene._actor.begin(self._handle.kind, call, [self._handle, *arguments],
                                          options)
        self._scene._tell(f"{text} -> {'at once' if answer.arrives_within(0.1) else 'waits'}")
        yield
        self._scene._tell(f"{text} -> {words.of_result(outcome_of(answer.get))}")


def outcome_of(function, *arguments):
    try:
        return function(*arguments)
    except OSError as error:
        return words.of_error(error)


def plain(argument):
    return argument._handle if isinstance(argument, Opened) else argument


def describe_arguments(kind, call, arguments, options):
    """The first argument of a call on something open is that itself, already told."""
    function = calls.find(kind, call)
    # Python 3.13 cannot parse the signature of its own chmod.
    parameters = (["path", "mode"] if function is os.chmod
                  else inspect.signature(function).parameters)
    told = [words.of_argument(parameter, value)
            for parameter, value in zip(parameters, arguments)][kind != "path":]
    told += [f"{name}={words.of_argument(name, value)}" for name, value in options.items()]
    return "".join(f" {word}" for word in told if word)


def next_tick():
    """Waits until the clock of time stamps has passed the time of this call."""
    start = time.clock_gettime_ns(time.CLOCK_REALTIME)
    while time.clock_gettime_ns(CLOCK_REALTIME_COARSE) <= start:
        time.sleep(0.001)
    return start


def changed_times(old, new, start):
    """Names the times that changed; one that is not of just now was set to something else."""
    told = []
    for name in ("atime", "mtime", "ctime"):
        before, after = getattr(old, f"st_{name}_ns"), getattr(new, f"st_{name}_ns")
        if before != after:
            is_now = start <= after <= time.time_ns()
            told.append(name if is_now else f"{name}(other)")
    return " ".join(told) or "none"
