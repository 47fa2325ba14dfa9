"""The metrics, alert rules and Grafana queries, as Debian's Prometheus takes them."""

import contextlib
import json
import re
import subprocess
import tomllib
import urllib.parse

from harness import SOURCE, cluster, main, run, wait_until
from http_pages import free_port, get, get_json, origins
from monitoring.monitoring_test import MEBIBYTE, measured_mount, store

ALERTS = SOURCE / "monitoring/prometheus/alerts.yml"


@contextlib.contextmanager
def prometheus(root, targets):
    """Returns a function that gives the result of a query."""
    config = root / "prometheus.yml"
    config.write_text(json.dumps({
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(ALERTS)],
        "scrape_configs": [{"job_name": "cairn", "static_configs": [
            {"targets": [target.removeprefix("http://") for target in targets]}]}]}))
    address = f"127.0.0.1:{free_port()}"

    def query(text):
        url = f"http://{address}/api/v1/query?" + urllib.parse.urlencode({"query": text})
        return get_json(url)["data"]["result"]

    def is_ready():
        with contextlib.suppress(OSError):
            return get(f"http://{address}/-/ready")[0] == 200

    with subprocess.Popen(["prometheus", f"--config.file={config}", "--log.level=error",
                           f"--storage.tsdb.path={root}/tsdb",
                           f"--web.listen-address={address}"]) as process:
        try:
            wait_until(is_ready, 60, "Prometheus to start")
            yield query
        finally:
            process.kill()


def each_health_code_has_an_alert_and_the_rules_pass_their_tests():
    codes = sorted(tomllib.loads((SOURCE / "health/codes.toml").read_text()))
    assert re.findall(r"code: ([A-Z_]+)", ALERTS.read_text()) == codes
    run("promtool", "check", "rules", ALERTS)
    run("promtool", "test", "rules", SOURCE / "tests/monitoring/alerts_test.yml")


def prometheus_scrapes_a_cluster_and_the_alert_for_a_dead_chunkserver_fires_and_clears():
    with cluster(chunkservers=4, mounts=0) as made, measured_mount(made) as (place, mount):
        targets = [*origins(made).values(), mount]
        store(place / "file", 4 * MEBIBYTE)
        for target in targets:
            run("promtool", "check", "metrics", input=get(target + "/metrics")[1])
        with prometheus(made.root, targets) as query:
            wait_until(lambda: len(query("up == 1")) == len(targets), 60, "all targets")
            firing = 'ALERTS{alertname="CairnChunkserverDown",alertstate="firing"}'
            made.kill("chunk", 2)
            wait_until(lambda: query(firing), 90, "the alert to fire")
            made.start("chunk", 2)
            wait_until(lambda: not query(firing), 60, "the alert to clear")

            dashboard = json.loads((ALERTS.parent / "grafana.json").read_text())
            for panel in dashboard["panels"]:
                for target in panel["targets"]:
                    text = target["expr"].replace("$job", "cairn")
                    assert query(text.replace("$__rate_interval", "1m")), panel["title"]


if __name__ == "__main__":
    main(each_health_code_has_an_alert_and_the_rules_pass_their_tests,
         prometheus_scrapes_a_cluster_and_the_alert_for_a_dead_chunkserver_fires_and_clears)
