"""The dashboard in headless Chromium, on a real cluster.

With CAIRN_PICTURES=DIR it saves pictures there. Those in docs/images come from such a run.
"""

import contextlib
import filecmp
import json
import os
import pathlib
import re
import statistics
import subprocess
import tempfile
import time

from browser import DASHBOARD, install_packages, open_page
from harness import binaries, cluster, main, run, wait_until
from http_pages import get_json, origins
from monitoring.monitoring_test import MEBIBYTE, store
from python_module import cairn
from storage.erasure_coding_test import apply, coded_directory

PAGES = ["Overview", "Copies", "Topology", "Usage", "Queues", "Metaservers", "Mounts", "Events"]
MARKUP = "<img src=x onerror=alert(1)><b>&amp;"


def picture(page, name):
    if directory := os.environ.get("CAIRN_PICTURES"):
        page.do("screenshot", f"{directory}/{name}.png")


def size_text(size):
    power = (size.bit_length() - 1) // 10
    return f"{size / 1024 ** power:.1f} {'KMGTP'[power - 1]}iB"


def the_committed_bundle_is_what_its_sources_give():
    install_packages()
    run(DASHBOARD / "node_modules/.bin/tsc", cwd=DASHBOARD)
    with tempfile.TemporaryDirectory() as built:
        run("node", "build.js", built, cwd=DASHBOARD)
        names = sorted(os.listdir(built))
        assert names == sorted(os.listdir(DASHBOARD / "dist"))
        assert filecmp.cmpfiles(built, DASHBOARD / "dist", names, shallow=False)[0] == names


def the_numbers_are_those_of_cairn_status_and_names_are_text():
    with cluster(chunkservers=5) as made, open_page() as page:
        odd = made.root / MARKUP
        odd.mkdir()
        made.cairn("dev", "up", "--mount", odd)
        store(made.mount / "file", 5 * MEBIBYTE)
        wait_until(lambda: sum(int(disk["stored_bytes"]) for disk in made.status()["chunkservers"])
                   == 15 * MEBIBYTE, 30, "the disks to report")
        servers = origins(made)
        headers = page.do("open", servers["meta2"])
        assert "default-src 'none'" in headers["content-security-policy"]
        page.wait_for("#health", "The cluster is healthy")
        status = made.status()
        assert page.text("#file-bytes") == f"{int(status['file_bytes']) / MEBIBYTE:.1f} MiB"
        assert page.text("#file-bytes + .note") == "15.0 MiB with replication"
        assert page.text("#inodes") == status["inodes"]
        assert page.text("#disks-up") == f"5 of {len(status['chunkservers'])}"
        assert page.text("#mount-count") == str(len(status["sessions"])) == "2"
        assert f"metaserver {status['metaserver']['server']} is the leader" in page.text(".totals")
        page.go("Copies")
        assert f"5.0 MiB {status['full_groups']} groups" in page.text(".cell.good")
        page.go("Topology")
        for disk in status["chunkservers"]:
            assert size_text(int(disk["total_bytes"])) in page.text(f"#disk-{disk['server']}")
        page.go("Mounts")
        page.wait_for("#mounts", MARKUP)
        assert page.do("evaluate", "document.querySelectorAll('main img').length") == 0
        page.wait_for("#mounts", "5.0 MiB total")
        assert page.do("errors") == [] and page.do("origins") == [servers["meta2"]]


def every_page_works_by_keyboard_on_a_phone_and_in_the_dark():
    with cluster(chunkservers=5) as made, open_page() as page:
        store(made.mount / "file", MEBIBYTE)
        page.do("resize", 390, 800)
        page.do("scheme", "dark")
        page.do("open", origins(made)["meta1"])
        page.wait_for("#health", "The cluster is healthy")
        for name in PAGES:
            page.do("press", "Tab")
            page.do("press", "Enter")
            page.wait_for("nav [aria-current=page]", name)
            assert page.do("evaluate", "document.documentElement.scrollWidth") <= 390, name
            picture(page, f"phone-{name.lower()}")
        page.wait_for("#events", "LEADER_ELECTED")
        assert page.do("evaluate", "getComputedStyle(document.body).backgroundColor") == (
            "rgb(20, 24, 27)")
        assert page.do("errors") == []


def cut_off(page):
    """Returns the text of everything that reaches past the right edge of its card."""
    return page.do("evaluate", """[...document.querySelectorAll('.card *')]
        .filter((each) => each.getBoundingClientRect().right >
                          each.closest('.card').getBoundingClientRect().right)
        .map((each) => each.textContent.trim())""")


def a_phone_shows_every_figure_of_a_failure():
    with cluster() as made, open_page() as page:
        store(made.mount / "file", 5 * MEBIBYTE)
        (made.mount / "scratch").mkdir()
        made.cairn("layout", "set", made.mount / "scratch", "--copies", 2)
        for number in range(20):
            store(made.mount / f"scratch/{number}", MEBIBYTE)
        page.do("resize", 390, 800)
        page.do("open", origins(made)["meta1"])
        made.kill("chunk", 3)
        page.wait_for("#recovery", "2 of 3 copies left")
        page.wait_for("#recovery", "have one copy")
        hidden = {}
        for name in PAGES:
            page.go(name)
            picture(page, f"phone-failure-{name.lower()}")
            hidden[name] = cut_off(page)
            assert page.do("evaluate", "document.documentElement.scrollWidth") <= 390, name
        assert not any(hidden.values()), hidden
        page.go("Copies")
        assert page.do("evaluate", """getComputedStyle(
            document.querySelector('td:has(.cell.warning)'), '::before').content""") == (
            '"2 available"')


@contextlib.contextmanager
def a_page_on_a_dead_chunkserver():
    """Yields the cluster, a page that was opened after the death, and the dead disk's status."""
    with cluster(chunkservers=5) as made, open_page() as page:
        made.cairn("layout", "set", made.mount, "--chunk-size", "1M")
        store(made.mount / "file", 40 * MEBIBYTE)
        wait_until(lambda: sum(int(disk["stored_bytes"]) for disk in made.status()["chunkservers"])
                   == 120 * MEBIBYTE, 30, "the disks to report")
        before = {disk["server"]: disk for disk in made.status()["chunkservers"]}
        made.kill("chunk", 3)
        down = wait_until(lambda: [item["subject"] for item in made.health()
                                   if item["code"] == "CHUNKSERVER_DOWN"], 30, "the death to show")
        page.do("open", origins(made)["meta1"])
        page.wait_for("#health", "CHUNKSERVER_DOWN")
        yield made, page, before[int(down[0].split()[1])]


def the_grace_is_a_countdown_and_the_repair_is_one_of_copies():
    with a_page_on_a_dead_chunkserver() as (made, page, dead):
        name = f"chunkserver {dead['server']}"
        page.wait_for("#repair-waits", f"s, unless {name} returns.")
        picture(page, "grace")
        assert re.match(r"Repair starts in \d+ s,", page.text("#repair-waits"))
        assert not re.search("unknown|0 B/s|grace", page.text("#health") + page.text("#recovery"))
        made.cairn("repair", "now")
        page.wait_for(".timeline", f"REPAIRED the copies that {name} held", seconds=120)
        page.wait_for("#repair-words", "Done")
        size = size_text(int(dead["stored_bytes"]))
        words = page.text("#repair-words")
        logs = "".join(log.read_text() for log in (made.directory / "log").glob("chunk*.log"))
        sent = re.findall(r"member is up to date pg=(\d+) \S+ copied_bytes=([1-9]\d*)", logs)
        # A group may be copied a second time, before or after the repair counts as ended.
        total, totals, seen = int(dead["stored_bytes"]), {size}, set()
        for group, copied_bytes in sent:
            total += int(copied_bytes) if group in seen else 0
            totals.add(size_text(total))
            seen.add(group)
        assert any(f"{size} compared, {copied} copied" in words for copied in totals), (words, sent)
        assert page.text("#repair-waits") == ""


def a_dead_disk_has_one_name_one_state_and_what_it_held():
    with a_page_on_a_dead_chunkserver() as (made, page, dead):
        name, tile = f"chunkserver {dead['server']}", f"#disk-{dead['server']}"
        held = f"held {size_text(int(dead['stored_bytes']))}"
        page.wait_for("#health", f"{name} is down")
        assert not re.search("silent|away", page.text("#health"))
        page.wait_for("#health", "What to do: Start it, or check its log")
        page.wait_for("#health", "What to do: Repair is automatic")
        page.go("Topology")
        page.wait_for(tile, held)
        assert page.text(f"{tile} b") == name and "down" in page.text(f"{tile} .badge")
        assert "in chunks" not in page.text(tile)
        # It is still known when the copies are elsewhere and another metaserver leads.
        made.cairn("repair", "now")
        made.wait_healthy(ignore=["CHUNKSERVER_DOWN"])
        made.cairn("meta", "transfer-leader", made.server_id(made.leader() % 3 + 1), "--wait")
        page.do("open", origins(made)["meta2"] + "/#topology")
        page.wait_for(tile, held)
        assert "of 0 B" not in page.text(tile)


def advice_links_to_the_manual_at_both_widths():
    with a_page_on_a_dead_chunkserver() as (made, page, _):
        for width in (390, 1280):
            page.do("resize", width, 860)
            for name in reversed(PAGES):
                page.go(name)
                picture(page, f"{width}-{name.lower()}")
            page.do("evaluate", "document.querySelector('.advice a:last-child').click()")
            page.wait_for("#manual-chunkserver_down", "CHUNKSERVER_DOWN")
            picture(page, f"{width}-manual")
            assert page.do("evaluate", "document.documentElement.scrollWidth") <= width
        page.do("open", origins(made)["meta1"] + "/#room")
        page.wait_for("nav [aria-current=page]", "Usage")
        assert page.do("errors") == []


def a_slow_poll_keeps_the_problem_list():
    with cluster(meta=1) as made, open_page() as page:
        made.kill("chunk", 3)
        page.do("open", origins(made)["meta1"])
        page.wait_for("#health", "CHUNKSERVER_DOWN")
        page.do("stallOverview", 2)
        page.wait_for("#stale", "Waiting for a response")

        def has_recovered():
            assert "CHUNKSERVER_DOWN" in page.text("#health")
            return page.text("#stale") == ""
        wait_until(has_recovered, 30, "the next response")


def a_queue_shows_its_depth_and_age_and_its_name_as_text():
    with cluster() as made, open_page() as page:
        page.do("open", origins(made)["meta1"])
        page.go("Queues")
        page.wait_for("#queues", "0 queues")
        with cairn.Queue.create(made.mount / MARKUP, attempts=1) as queue:
            queue.put_all("abcde")
            queue.take().release()
            queue.take()
            page.wait_for("#queues tbody", f"/{MARKUP} 3 1 0 0 ▲1 ")
            assert page.text("#queues h2") == "1 queue"
            page.wait_for("#queues td[data-label=Oldest]", " s")
            picture(page, "queues")


def the_page_shows_the_age_of_each_backup():
    with cluster(meta=1) as made, open_page() as page:
        (made.mount / MARKUP).mkdir()
        run(binaries() / "cairn", "mirror", "add", made.mount / MARKUP, "tape")
        run(binaries() / "cairn", "mirror", "add", made.mount, "site2", "--max-lag", "1s")
        run(binaries() / "cairn", "mirror", "run", made.mount / MARKUP, "tape", "--", "true")
        page.do("open", origins(made)["meta1"])
        page.wait_for("#mirrors", "behind never 0")
        page.wait_for("#mirrors", f"tape /{MARKUP}")
        page.wait_for("#mirrors", " ago 0")
        picture(page, "mirrors")


def the_page_shows_pools_and_their_moves():
    def rows():
        return page.do("evaluate", """[...document.querySelectorAll('#pools tbody tr')].map(
            (row) => [...row.cells].slice(0, 5).map((cell) => cell.textContent.trim()))""")

    def wait_for_rows(*wanted):
        try:
            wait_until(lambda: rows() == list(wanted), 60, f"the rows {wanted}")
        except AssertionError:
            print(rows())
            raise

    with cluster(meta=1, chunkservers=6) as made, open_page() as page:
        made.cairn("repair", "grace", "1h")
        cold = coded_directory(made, chunk_size="16M")
        store(made.mount / "warm", 4 * MEBIBYTE)
        for name in ("first", "second"):
            store(cold / name, 8 * MEBIBYTE)
        page.do("open", origins(made)["meta1"])
        page.go("Copies")
        page.wait_for("#moves-waiting", "16.0 MiB")
        assert page.text("#moves-waiting + .note") == "2 files"
        assert page.text("#saved-bytes") == page.text("#moves-due") == "0 B"
        wait_for_rows(["1", "3 copies", "0 hosts, 2 disks", "20.0 MiB", "60.0 MiB"],
                      ["2", "4+2", "0 hosts, 2 disks", "0 B", "0 B"])

        made.cairn("layout", "pause")
        made.cairn("layout", "apply", cold, "--less-safe")
        page.wait_for("#moves-due", "16.0 MiB")
        page.wait_for("#pools", "cairn layout resume")
        assert page.text("#moves-due + .note") == "2 files" and page.text("#moves-waiting") == "0 B"
        picture(page, "pools-paused")

        made.cairn("layout", "resume")
        apply(made, cold)
        wait_for_rows(["1", "3 copies", "0 hosts, 2 disks", "4.0 MiB", "12.0 MiB"],
                      ["2", "4+2", "0 hosts, 2 disks", "16.0 MiB", "24.0 MiB"])
        page.wait_for("#saved-bytes", "24.0 MiB")
        wait_until(lambda: page.text("#moves-due") == "0 B", 30, "the backlog to end")
        assert "paused" not in page.text("#pools")
        picture(page, "pools")

        made.kill("chunk", 1)
        wait_until(lambda: [row[2] for row in rows()] == ["0 hosts, 1 disk"] * 2, 60,
                   "both pools to survive one disk less")
        for number in (2, 3):
            made.kill("chunk", number)
        wait_until(lambda: "unreadable" in rows()[1][2], 60, "the coded pool to be unreadable")
        page.do("resize", 390, 800)
        picture(page, "phone-pools")
        assert not cut_off(page) and page.do("errors") == []


def the_page_shows_what_the_trash_holds():
    with cluster(meta=1) as made, open_page() as page:
        store(made.mount / "file", MEBIBYTE)
        (made.mount / "file").unlink()
        page.do("open", origins(made)["meta1"])
        page.wait_for("#trash", "1.0 MiB")
        assert page.text("#trash + .note") == "1 entry"


def the_room_for_files_is_that_of_df():
    with cluster(chunkservers=4, disks=2) as made, open_page() as page:
        def agrees_with_df():
            disk = os.statvfs(made.mount)
            return page.text("#room") == size_text(disk.f_bavail * disk.f_frsize)
        page.do("open", origins(made)["meta1"])
        wait_until(agrees_with_df, 30, "the room of an empty cluster")
        assert page.text("#room + .note") == "with 3 copies each"
        store(made.mount / "file", MEBIBYTE)
        page.wait_for("#file-bytes + .note", "3.0 MiB")
        wait_until(agrees_with_df, 30, "the room with placement groups")
        made.kill("chunk", 2)
        page.wait_for("#health", "CHUNKSERVER_DOWN")
        wait_until(agrees_with_df, 30, "the room without a chunkserver")
        page.go("Topology")
        assert re.fullmatch(r"disk 1 of chunkserver \d", page.text("#disk-1 b"))


def mebibytes_left(made):
    repair = made.status().get("repair") or {}
    return (int(repair.get("total_bytes", 0)) - int(repair.get("done_bytes", 0))) / MEBIBYTE


def a_server_that_returns_with_its_data_makes_no_peak_in_the_graph():
    with cluster() as made:
        made.cairn("layout", "set", made.mount, "--chunk-size", "1M")
        store(made.mount / "file", 200 * MEBIBYTE)
        made.stop("chunk", 2)
        made.stop("chunk", 3)
        wait_until(lambda: mebibytes_left(made) == 400, 60, "both copies to be missed")
        made.start("chunk", 2)
        wait_until(lambda: mebibytes_left(made) == 200, 120, "one of them to catch up")
        now = time.time()
        history = origins(made)[f"meta{made.leader()}"] + "/api/v1/history"
        wait_until(lambda: int(get_json(history)["seconds"][-1]["time"]) > now + 1, 30,
                   "the next samples")
        rates = [sample["repair_bytes_per_second"] for sample in get_json(history)["seconds"]]
        assert max(rates) == 0, f"nothing was copied, at {max(rates) / MEBIBYTE:.0f} MiB/s"


def follow_repair(page):
    """Returns the bar's values, and each promise of the page as (time, seconds left)."""
    values, promises = [], []

    def is_done():
        values.append(page.do("evaluate", "document.querySelector('#repair').value"))
        if left := re.fullmatch(r"(\d+) s", page.text("#time-left")):
            promises.append((time.monotonic(), int(left[1])))
        if len(values) > 1 and values[-2] < 50 <= values[-1] < 100:
            picture(page, "healing")
        return page.text("#repair-words").startswith("Done")
    wait_until(is_done, 300, "the repair to end", backs_off=False)
    return values, promises


def the_page_shows_a_dead_chunkserver_and_its_repair():
    with cluster(chunkservers=5) as made, open_page() as page:
        made.cairn("layout", "set", made.mount, "--chunk-size", "1M")
        made.cairn("repair", "throttle", "4M")
        page.do("open", origins(made)["meta1"])
        store(made.mount / "file", 800 * MEBIBYTE)
        page.wait_for("#health", "The cluster is healthy")
        # The throttle holds only while a mount uses the servers.
        with subprocess.Popen(["fio", "--name=load", f"--filename={made.mount}/file", "--bs=64k",
                               "--rw=randrw", "--rate=4m,2m", "--time_based", "--runtime=600",
                               "--thread", "--output=/dev/null"]) as load:
            try:
                made.kill("chunk", 3)
                killed = time.monotonic()
                page.wait_for("#health", "CHUNKSERVER_DOWN", seconds=10)
                noticed = time.monotonic() - killed
                page.wait_for("#recovery", "2 of 3 copies left")
                page.wait_for("#repair-words", "done since")
                values, promises = follow_repair(page)
                ended = time.monotonic()
            finally:
                load.kill()
        # A promise counts once the rate has had 5 s to settle, and while seconds are not coarse.
        errors = [abs(left - (ended - at)) / (ended - at) for at, left in promises
                  if at > promises[0][0] + 5 and ended - at > 8]
        print(f"noticed after {noticed:.1f} s; copied for {ended - promises[0][0]:.0f} s; time left"
              f" off by {statistics.median(errors):.0%} in the median, {max(errors):.0%} at most")
        assert noticed < 5 and statistics.median(errors) < 0.2
        assert len(set(values)) > 10 and values[-1] >= 90, sorted(set(values))
        page.wait_for("#health", "All data is fully replicated")
        for name in PAGES:
            page.go(name)
            picture(page, name.lower())
        page.wait_for("#events", "REPAIRED")


def the_page_outlives_its_own_metaserver_and_then_says_how_old_it_is():
    with cluster() as made, open_page() as page:
        leader = made.leader()
        servers = origins(made)
        wait_until(lambda: all(len(get_json(servers[f"meta{n}"] + "/api/v1/overview")["dashboards"])
                               == 3 for n in (1, 2, 3)), 30, "all to know each other")
        page.do("open", servers[f"meta{leader}"])
        page.wait_for("#health", "The cluster is healthy")
        made.kill("meta", leader)
        page.wait_for("#health", "META_DOWN")
        (made.mount / "new").mkdir()
        page.wait_for("#inodes", "2")
        assert page.text("#stale") == ""

        second = made.leader()
        last, = {1, 2, 3} - {leader, second}
        made.kill("meta", second)
        page.wait_for("#health", "The metaservers have no quorum")
        page.wait_for("#stale", "The metaservers have no leader. The figures below are")
        made.pause("meta", last)
        page.wait_for("#health", "unknown")
        wait_until(lambda: int(re.search(r"are (\d+) s old", page.text("#stale"))[1]) >= 12, 30,
                   "the age to grow")
        assert "Unknown" in page.text("#verdict")
        picture(page, "stale")
        assert set(page.do("origins")) <= set(servers.values())
        made.resume("meta", last)
        made.up()
        page.wait_for("#metaservers-up", "3 of 3")
        assert page.text("#stale") == ""


def ten_thousand_chunkservers_draw_in_under_a_second():
    with cluster(mounts=0) as made, open_page() as page:
        origin = origins(made)["meta1"]
        overview = get_json(origin + "/api/v1/overview")
        disk, activity = overview["status"]["chunkservers"][0], overview["activity"]["disks"][0]
        overview["status"]["chunkservers"] = [
            {**disk, "server": n, "host": f"node{n}", "rack": f"{MARKUP}{n // 40}", "up": n != 9876}
            for n in range(1, 10001)]
        overview["activity"]["disks"] = [{**activity, "disk": n} for n in range(1, 10001)]
        page.do("replaceOverview", json.dumps(overview))
        page.do("open", origin + "/#topology")
        page.wait_for("#topology", "10,000 disks on 10,000 hosts, 1 down")
        assert "down" in page.text("#disk-9876") and MARKUP in page.text("main")
        # This parses the rows again, draws them on an empty page, and waits for the paint.
        page.go("Events")
        milliseconds = page.do("evaluate", """(async () => {
          const text = await (await fetch('api/v1/overview')).text();
          const began = performance.now();
          JSON.parse(text);
          location.hash = 'topology';
          do await new Promise(requestAnimationFrame); while (!document.querySelector('.disk'));
          await new Promise(requestAnimationFrame);
          return performance.now() - began;
        })()""")
        print(f"drawn in {milliseconds:.0f} ms")
        assert milliseconds < 1000


def cost_of(made, seconds):
    """Returns the wake-ups per second and the share of a core of each server."""
    def sample(name):
        tasks = list(pathlib.Path(f"/proc/{made.pid(name)}/task").iterdir())
        return (sum(int(re.search(r"^voluntary_ctxt_switches:\s+(\d+)",
                                  (task / "status").read_text(), re.M)[1]) for task in tasks),
                sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e9)
    before = {name: sample(name) for name in made.server_names()}
    time.sleep(seconds)  # This is the time that is measured.
    return {name: [(new - old) / seconds for new, old in zip(sample(name), before[name])]
            for name in before}


def an_idle_cluster_stays_idle_also_with_the_page_open():
    with cluster(chunkservers=5) as made:
        store(made.mount / "file", MEBIBYTE)
        cost_of(made, 10)  # The start and the write settle.
        idle = cost_of(made, 20)
        with open_page() as page:
            page.do("open", origins(made)[f"meta{made.leader() % 3 + 1}"])
            page.wait_for("#health", "The cluster is healthy")
            watched = cost_of(made, 20)
        print(f"meta{made.leader()} leads")
        for name in idle:
            print(f"{name}: {idle[name][0]:.0f} wake-ups/s and {idle[name][1]:.2%} of a core; "
                  f"the page adds {watched[name][1] - idle[name][1]:.2%}")
        assert all(watched[name][1] - idle[name][1] < 0.01 for name in idle)
        assert all(wake_ups < 50 for wake_ups, _ in idle.values())


if __name__ == "__main__":
    main(the_committed_bundle_is_what_its_sources_give,
         the_numbers_are_those_of_cairn_status_and_names_are_text,
         every_page_works_by_keyboard_on_a_phone_and_in_the_dark,
         a_phone_shows_every_figure_of_a_failure,
         the_grace_is_a_countdown_and_the_repair_is_one_of_copies,
         a_dead_disk_has_one_name_one_state_and_what_it_held,
         advice_links_to_the_manual_at_both_widths,
         a_slow_poll_keeps_the_problem_list,
         a_queue_shows_its_depth_and_age_and_its_name_as_text,
         the_room_for_files_is_that_of_df,
         the_page_shows_pools_and_their_moves,
         the_page_shows_what_the_trash_holds,
         the_page_shows_the_age_of_each_backup,
         a_server_that_returns_with_its_data_makes_no_peak_in_the_graph,
         the_page_shows_a_dead_chunkserver_and_its_repair,
         the_page_outlives_its_own_metaserver_and_then_says_how_old_it_is,
         ten_thousand_chunkservers_draw_in_under_a_second,
         an_idle_cluster_stays_idle_also_with_the_page_open)
