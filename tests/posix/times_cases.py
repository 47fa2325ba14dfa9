"""utimensat, and which times other calls change."""

import ctypes
import os

import libc
from cases import KINDS, case, case_for
from users import ANNA, BERT

SECOND = 10**9


@case_for(*KINDS)
def every_kind_takes_times(fs, kind):
    fs.make(kind, "n")
    fs.utimens("n", 1 * SECOND + 1, 2 * SECOND + 999_999_999, "SYMLINK_NOFOLLOW")
    fs.times_of("n")


@case
def nanoseconds_and_far_years_are_kept(fs):
    fs.put("f")
    for seconds in (0, 1, 2**31 - 1, 2**31, 2**32, 2**33, 15032385534, -1, 1 - 2**31):
        fs.utimens("f", seconds * SECOND + 123_456_789, seconds * SECOND + 1)
        fs.times_of("f")


@case
def each_time_is_set_left_or_now(fs):
    fs.put("f")
    fs.utimens("f", SECOND, SECOND)
    for accessed, modified in (("NOW", "OMIT"), ("OMIT", "NOW"), ("NOW", "NOW"), ("OMIT", "OMIT"),
                               (5 * SECOND, "OMIT"), ("OMIT", 6 * SECOND)):
        with fs.times("f"):
            fs.utimens("f", accessed, modified)


@case
def who_may_set_times(fs):
    fs.put("f")
    fs.chown("f", ANNA.uid, ANNA.gid)
    for mode in (0o644, 0o666):
        fs.chmod("f", mode)
        for user in (ANNA, BERT):
            with fs.user(user):
                fs.utimens("f", SECOND, SECOND)
                fs.utimens("f", "NOW", "NOW")
                fs.utimens("f", "NOW", "OMIT")
                fs.utimens("f", "OMIT", "OMIT")


@case
def wrong_nanoseconds_are_refused(fs):
    fs.put("f")
    for nanoseconds in (10**9, -1):
        times = (ctypes.c_long * 4)(1, nanoseconds, 1, 1)
        fs.attempt(f"with {nanoseconds}", libc.call, "utimensat", libc.AT_FDCWD, "f", times, 0)


@case
def writing_changes_mtime_and_ctime(fs):
    f = fs.open("f", "CREAT RDWR")
    with fs.times("f", "."):
        f.write(b"text")
    with fs.times("f"):
        f.pwrite(b"TEXT", 0)
    with fs.times("f"):
        f.write(b"")


@case
def the_time_of_a_write_stays_when_it_is_flushed(fs):
    f = fs.open("f", "CREAT RDWR")
    f.write(b"text" * 5000)
    with fs.times("f"):
        f.fsync()
        f.close()
        fs.stat("f")


@case
def times_set_after_a_write_stay(fs):
    f = fs.open("f", "CREAT RDWR")
    f.write(b"text" * 5000)
    fs.utimens("f", SECOND, 2 * SECOND)
    f.fsync()
    f.close()
    fs.times_of("f")


@case
def reading_changes_atime_when_the_file_changed_since(fs):
    fs.put("f", b"text")
    with fs.times("f"):
        fs.cat("f")
    with fs.times("f"):
        fs.cat("f")
    fs.put("f", b"new")
    with fs.times("f"):
        fs.cat("f")


@case
def reading_changes_an_atime_older_than_a_day(fs):
    fs.put("f", b"text")
    fs.utimens("f", 2 * SECOND, SECOND)
    with fs.times("f"):
        fs.cat("f")


@case
def reading_without_atime_changes_nothing(fs):
    fs.put("f", b"text")
    with fs.times("f"):
        fs.open("f", "RDONLY NOATIME").read(10)


@case
def reading_nothing_still_counts_as_reading(fs):
    fs.put("f", b"")
    with fs.times("f"):
        fs.open("f").read(10)


@case
def listing_a_directory_changes_its_atime(fs):
    fs.mkdir("d")
    fs.put("d/f")
    with fs.times("d"):
        fs.ls("d")
    with fs.times("d"):
        fs.ls("d")


@case
def listing_without_atime_changes_nothing(fs):
    fs.mkdir("d")
    fs.put("d/f")
    with fs.times("d"):
        fs.open("d", "RDONLY DIRECTORY NOATIME").ls()
    with fs.times("d"):
        fs.open("d", "RDONLY DIRECTORY").ls()


@case
def following_a_link_changes_its_atime(fs):
    fs.put("f")
    fs.symlink("f", "l")
    with fs.times("l"):
        fs.readlink("l")
    fs.symlink("f", "m")
    with fs.times("m"):
        fs.stat("m")


@case
def mapping_and_reading_changes_atime(fs):
    f = fs.open("f", "CREAT RDWR")
    f.write(b"text")
    with fs.times("f"):  # of mapping or of reading, as the system likes
        f.mmap(4096).read(0, 4)


@case
def truncating_changes_times_even_to_the_same_size(fs):
    fs.put("f", b"text")
    f = fs.open("f", "RDWR")
    for size in (2, 2, 10):
        with fs.times("f"):
            fs.truncate("f", size)
        with fs.times("f"):
            f.ftruncate(size)


@case
def attributes_change_ctime_only(fs):
    fs.put("f")
    with fs.times("f"):
        fs.chmod("f", 0o600)
    with fs.times("f"):
        fs.chown("f", 1, 1)
    with fs.times("f"):
        fs.setxattr("f", "user.name")
    with fs.times("f"):
        fs.removexattr("f", "user.name")
    with fs.times("f"):
        fs.setfacl("f", "u::rwx u:anna:r-- g::r-x m::rwx o::---")


@case
def the_times_of_a_new_file_are_one(fs):
    fs.put("f", b"")
    status = os.stat("f")
    fs.note("all the same", status.st_atime_ns == status.st_mtime_ns == status.st_ctime_ns)
    fs.mkdir("d")
    status = os.stat("d")
    fs.note("all the same", status.st_atime_ns == status.st_mtime_ns == status.st_ctime_ns)


@case
def later_changes_never_have_earlier_times(fs):
    last = 0
    ordered = True
    for number in range(200):
        name = f"f{number % 7}"
        os.close(os.open(name, os.O_CREAT | os.O_TRUNC | os.O_WRONLY))
        now = os.stat(name).st_mtime_ns
        ordered = ordered and now >= last
        last = now
    fs.note("in order", ordered)
