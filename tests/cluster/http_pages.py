"""The HTTP ports of a dev cluster."""

import json
import socket
import tomllib
import urllib.error
import urllib.request

# The environment may name a proxy, which must not get requests for loopback.
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def origins(made):
    """Returns "http://HOST:PORT" by the name of the server."""
    ports = tomllib.loads((made.directory / "cluster.toml").read_text())["http"]
    return {name: f"http://127.0.0.1:{port}" for name, port in ports.items()}


def get(url, **headers):
    """Returns the status, the text and the headers."""
    try:
        response = OPENER.open(urllib.request.Request(url, headers=headers), timeout=30)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, response.read().decode(), response.headers


def get_json(url):
    status, text, _ = get(url)
    assert status == 200, f"{url}: {status} {text}"
    return json.loads(text)


def metrics(origin):
    """Returns the values by series, such as 'cairn_disk_up{disk="1",...}'."""
    lines = get(origin + "/metrics")[1].splitlines()
    pairs = (line.rsplit(" ", 1) for line in lines if not line.startswith("#"))
    return {series: float(value) for series, value in pairs}


def total(values, prefix):
    return sum(value for series, value in values.items() if series.startswith(prefix))


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]
