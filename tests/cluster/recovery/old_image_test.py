"""Data directories go back in time, exist twice, or are damaged (decision 0027)."""

import errno
import json
import os
import re
import shutil
import signal

from hand_made import hand_made_cluster
from harness import main, run, wait_until
from recovery.backup_test import (add_chunkserver, errno_of_reading, log_of, mount_again,
                                  restart_chunkservers, restore, backup, stored, swap_metaservers,
                                  write_at)

SIZE = 20000


def data_of(c, name):
    return c.directory / name / "data"


def field_of(c, number, key):
    text = (data_of(c, f"chunk{number}") / "identity").read_text()
    found = re.search(rf"^{key} (\d+)$", text, re.M)
    return int(found[1]) if found else 0


def lowest_disk(c):
    return min(c.chunks, key=lambda number: field_of(c, number, "server"))


def write_files(place, count=12):
    place.mkdir(exist_ok=True)
    files = {f"{place.name}/{number}": os.urandom(SIZE) for number in range(count)}
    for name, data in files.items():
        write_at(place.parent / name, 0, data)
    return files


def assert_readable(c, files):
    mount = mount_again(c)
    assert [name for name, data in files.items() if (mount / name).read_bytes() != data] == []


def take_image(c, kind, number, copy):
    """The server runs on, as it does when its virtual machine is copied."""
    c.pause(kind, number)
    run("cp", "-a", data_of(c, f"{kind}{number}"), copy)
    c.resume(kind, number)


def stop(c, number):
    c.signal("chunk", number, signal.SIGTERM)
    assert c.processes[f"chunk{number}"].wait(30) == 0


def put_back(c, number, image):
    """Returns where the directory that it replaces is kept."""
    kept = data_of(c, f"chunk{number}").rename(image.with_suffix(".replaced"))
    image.rename(data_of(c, f"chunk{number}"))
    return kept


def await_item(c, code):
    def find():
        result = c.cairn("health", "--json", check=False)
        items = json.loads(result.stdout) if result.returncode == 0 else []
        return next((item for item in items if item["code"] == code), None)
    return wait_until(find, 40, f"health to say {code}")


def await_event(c, code):
    wait_until(lambda: code in c.cairn("events").stdout, 40, f"the event {code}")


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def damage(c, number, image):
    """Leaves the disk as a start does that has cut its index back to `image`, and then dies."""
    place = data_of(c, f"chunk{number}")
    lines = (place / "identity").read_text().splitlines()[:-1]
    put_back(c, number, image)
    text = "".join(f"{line}\n" for line in lines if not line.startswith("damage"))
    text += "damage the index log is damaged\n"
    (place / "identity").write_text(f"{text}crc32c {crc32c(text.encode()):08x}\n")


def old_metaservers_serve_nothing_and_the_right_ones_find_all_files():
    with hand_made_cluster(metaservers=3, chunkservers=3, copies=3, mount_timeout=5) as c:
        files = write_files(c.mount / "yesterday")
        # Images of different moments could end in META_CONFLICT first, which has tests of its own.
        for number in c.grpc:
            c.pause("meta", number)
        for number in c.grpc:
            run("cp", "-a", data_of(c, f"meta{number}"), c.directory / f"meta{number}/image")
        for number in c.grpc:
            c.resume("meta", number)
        files |= write_files(c.mount / "today")
        run("umount", c.mount)
        # No server is started between the image and the mistake, and the disks keep running.
        stamps = {number: field_of(c, number, "stamp") for number in c.chunks}
        wait_until(lambda: any(field_of(c, n, "stamp") > stamps[n] for n in c.chunks), 45,
                   "a disk to replace its stamp")
        before = stored(c)
        swap_metaservers(c, "right", take="image")
        assert "Restore their newest directories" in await_item(c, "META_OUTDATED")["text"]
        assert c.health_codes() == {"META_OUTDATED"}, c.health()
        refused = c.cairn("mount", c.mount, "-o", "timeout=3s", check=False)
        assert refused.returncode != 0, refused
        assert stored(c) == before
        swap_metaservers(c, "image", take="right")
        c.wait_healthy()
        assert_readable(c, files)


def a_restore_is_the_way_past_the_guard():
    with hand_made_cluster(metaservers=1) as c:
        files = write_files(c.mount / "yesterday", 3)
        take_image(c, "meta", 1, c.directory / "meta1/image")
        today = {(c.mount / name).stat().st_ino for name in write_files(c.mount / "today", 3)}
        run("umount", c.mount)
        stop(c, 1)
        swap_metaservers(c, "lost", take="image")
        c.start("chunk", 1)
        await_event(c, "META_OUTDATED")
        backup(c, "save", c.root / "saved")
        swap_metaservers(c, "image")
        restart_chunkservers(c, [1])
        assert "affected: 3" in restore(c, c.root / "saved", code=7).stdout
        backup(c, "confirm", "--accept", 3)
        c.wait_healthy()
        assert_readable(c, files)
        mount = c.mounts[-1]
        later = {(mount / name).stat().st_ino for name in write_files(mount / "later")}
        assert min(later) > max(today)
        wait_until(lambda: field_of(c, 1, "stamp") > 0, 30, "a stamp of the restored cluster")


def a_clone_is_refused_however_often_it_starts():
    with hand_made_cluster(metaservers=1) as c:
        write_files(c.mount / "files")
        clone = add_chunkserver(c)
        take_image(c, "chunk", 1, data_of(c, f"chunk{clone}"))
        files = write_files(c.mount / "files")
        for start in range(1, 4):
            c.start("chunk", clone)
            wait_until(lambda: log_of(c, f"chunk{clone}").count("is an older copy") >= start, 30,
                       "the clone to be refused")
            if start < 3:
                c.kill("chunk", clone)
        text = await_item(c, "DISK_CLONED")["text"]
        assert c.chunks[1] in text and c.chunks[clone] in text, text
        assert_readable(c, files)
        c.kill("chunk", 1)
        await_item(c, "CHUNKSERVER_DOWN")
        c.start("chunk", 1)
        c.wait_healthy(ignore={"DISK_CLONED"})
        assert_readable(c, files)
        assert "joined the cluster" not in log_of(c, f"chunk{clone}")
        assert "older copy" not in log_of(c, "chunk1")


def an_old_image_of_one_disk_is_refilled_although_all_were_down():
    with hand_made_cluster(metaservers=1, chunkservers=3, copies=3) as c:
        files, number = write_files(c.mount / "files"), lowest_disk(c)
        take_image(c, "chunk", number, c.root / "image")
        files |= write_files(c.mount / "files", 24)
        stop(c, number)
        c.start("chunk", number)
        wait_until(lambda: log_of(c, f"chunk{number}").count("joined the") == 2, 30, "a join")
        c.wait_healthy()
        for each in c.chunks:
            c.kill("chunk", each)
        put_back(c, number, c.root / "image")
        for each in c.chunks:
            c.start("chunk", each)
        await_event(c, "DISK_DAMAGED")
        c.wait_healthy()
        assert_readable(c, files)
        assert len(c.chunk_files(number)) == len(files)


def an_old_image_of_the_only_copy_serves_nothing():
    with hand_made_cluster(metaservers=1) as c:
        write_files(c.mount / "files")
        take_image(c, "chunk", 1, c.root / "image")
        files = write_files(c.mount / "files")
        stop(c, 1)
        newer = put_back(c, 1, c.root / "image")
        c.start("chunk", 1)
        await_item(c, "LOST")
        assert "restore the newer directory" in await_item(c, "DISK_OUTDATED")["text"]
        assert log_of(c, "chunk1").count("joined the cluster") == 1
        c.kill("chunk", 1)
        shutil.rmtree(data_of(c, "chunk1"))
        newer.rename(data_of(c, "chunk1"))
        c.start("chunk", 1)
        c.wait_healthy()
        assert_readable(c, files)


def a_damaged_disk_is_no_source():
    with hand_made_cluster(metaservers=1, chunkservers=3, copies=3) as c:
        files, number = write_files(c.mount / "early"), lowest_disk(c)
        take_image(c, "chunk", number, c.root / "image")
        files |= write_files(c.mount / "late")
        for each in c.chunks:
            c.kill("chunk", each)
        damage(c, number, c.root / "image")
        c.start("chunk", number)
        # Their leases end at different times.
        wait_until(lambda: [item["code"] for item in c.health()].count("CHUNKSERVER_DOWN") == 2, 40,
                   "both other chunkservers to be down")
        assert {"LOST", "DISK_DAMAGED"} <= c.health_codes(), c.health()
        for each in set(c.chunks) - {number}:
            c.start("chunk", each)
        c.wait_healthy()
        assert_readable(c, files)
        assert len(c.chunk_files(number)) == len(files)


def a_damaged_only_copy_serves_what_it_has_and_tells_of_the_loss():
    with hand_made_cluster(metaservers=1) as c:
        files = write_files(c.mount / "early")
        take_image(c, "chunk", 1, c.root / "image")
        lost, = write_files(c.mount / "late", 1)
        c.kill("chunk", 1)
        damage(c, 1, c.root / "image")
        c.start("chunk", 1)
        await_event(c, "DAMAGED_COPY_USED")
        assert await_item(c, "DISK_DAMAGED")["severity"] == "error"
        assert_readable(c, files)
        assert errno_of_reading(c.mounts[-1] / lost) == errno.EIO
        assert lost in c.cairn("fsck", check=False).stdout
        c.cairn("scrub", "start", "--server", 1)
        wait_until(lambda: "DISK_DAMAGED" not in c.health_codes(), 30, "the message to end")


def after_a_power_cut_no_group_waits_for_a_failed_disk():
    with hand_made_cluster(metaservers=1, chunkservers=3, copies=3) as c:
        files = write_files(c.mount / "files")
        for each in c.chunks:
            c.kill("chunk", each)
            identity = data_of(c, f"chunk{each}") / "identity"
            # The stores were last whole in another mount, so no page cache has survived.
            text = re.sub(r"^mount .*$", "mount other", identity.read_text(), flags=re.M)[:-16]
            identity.write_text(f"{text}crc32c {crc32c(text.encode()):08x}\n")
        (data_of(c, "chunk1") / "disk-failed").write_text("a sync has failed\n")
        for each in c.chunks:
            c.start("chunk", each)
        assert c.processes["chunk1"].wait(30) == 1
        assert "a sync has failed" in await_item(c, "CHUNKSERVER_DOWN")["text"]
        assert_readable(c, files)


if __name__ == "__main__":
    main(old_metaservers_serve_nothing_and_the_right_ones_find_all_files,
         a_restore_is_the_way_past_the_guard, a_clone_is_refused_however_often_it_starts,
         an_old_image_of_one_disk_is_refilled_although_all_were_down,
         an_old_image_of_the_only_copy_serves_nothing, a_damaged_disk_is_no_source,
         a_damaged_only_copy_serves_what_it_has_and_tells_of_the_loss,
         after_a_power_cut_no_group_waits_for_a_failed_disk)
