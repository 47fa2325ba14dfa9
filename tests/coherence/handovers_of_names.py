"""Names and attributes changed through one mount are seen through the other."""

import os
import stat
import time

from model_files import PEOPLE, acting_as


def a_created_name_is_found_and_an_unlinked_one_is_not(handovers):
    """The other mount has asked for the name before, and knows that it is absent, or there."""
    for number, here, there in handovers.turns():
        name = f"name{number // 2 % 7}"
        exists = (there / name).exists()
        began = time.perf_counter()
        if exists:
            (here / name).unlink()
        else:
            (here / name).touch()
        handovers.check(number, began, lambda: (there / name).exists(), not exists)


def a_renamed_file_has_its_new_name_only(handovers):
    (handovers.directories[0] / "name0").touch()
    (handovers.directories[0] / "folder").mkdir()
    for number, here, there in handovers.turns():
        old, new = _turning_name(number), _turning_name(number + 1)
        assert (there / old).exists() and not (there / new).exists()
        began = time.perf_counter()
        os.rename(here / old, here / new)
        handovers.check(number, began, lambda: [(there / name).exists() for name in (old, new)],
                        [False, True])


def _turning_name(number):
    return ["name0", "folder/name1", "name2"][number % 3]


def a_list_has_what_was_made(handovers):
    (handovers.directories[0] / "folder").mkdir()
    expected = []
    for number, here, there in handovers.turns():
        os.listdir(there / "folder")
        if len(expected) == 20:
            os.rmdir(here / "folder" / expected.pop(0))
        expected.append(f"name{number}")
        began = time.perf_counter()
        os.mkdir(here / "folder" / f"name{number}")
        handovers.check(number, began, lambda: sorted(os.listdir(there / "folder")),
                        sorted(expected))


def a_mode_is_seen(handovers):
    (handovers.directories[0] / "file").touch()
    for number, here, there in handovers.turns():
        mode = [0o600, 0o640, 0o644, 0o755, 0o4711][number % 5]
        os.stat(there / "file")
        began = time.perf_counter()
        os.chmod(here / "file", mode)
        handovers.check(number, began,
                        lambda: stat.S_IMODE(os.stat(there / "file").st_mode), mode)


def a_new_owner_of_a_grown_file_may_set_its_times(handovers):
    """The kernel decides that by the owner it knows. The file is open there all the while."""
    (handovers.directories[0] / "file").touch()
    for number, here, there in handovers.turns():
        os.chown(here / "file", 0, 0)
        with open(there / "file", "rb"):
            os.truncate(here / "file", number + 1)
            began = time.perf_counter()
            os.chown(here / "file", PEOPLE["ann"][0], 0)
            handovers.check(number, began, lambda: _set_times_as_ann(there / "file"), None)


def _set_times_as_ann(path):
    with acting_as("ann"):
        os.utime(path, (1, 1))


def a_right_taken_away_is_refused(handovers):
    """By the mount of another user, who could read the file a moment ago."""
    (handovers.directories[0] / "file").write_text("text")
    for number, here, there in handovers.turns():
        os.chmod(here / "file", 0o644)
        assert _read_as_ann(there / "file") == "text"
        began = time.perf_counter()
        os.chmod(here / "file", 0o600)
        handovers.check(number, began, lambda: _read_as_ann(there / "file"), "EACCES")


def _read_as_ann(path):
    with acting_as("ann"):
        return path.read_text()


def an_attribute_is_seen(handovers):
    (handovers.directories[0] / "file").touch()
    for number, here, there in handovers.turns():
        value = f"value {number}".encode()
        began = time.perf_counter()
        os.setxattr(here / "file", "user.note", value)
        handovers.check(number, began, lambda: os.getxattr(there / "file", "user.note"), value)
