"""Units, several paths and host names on the command line."""

import json

from harness import binaries, cluster, main, run


def output(*words: object, code: int = 0) -> str:
    result = run(binaries() / "cairn", *words, check=False)
    assert result.returncode == code, result
    return result.stdout + result.stderr


def commands_take_units_several_paths_and_hosts() -> None:
    with cluster(chunkservers=2, copies=1) as c:
        paths = [c.mount / "a", c.mount / "b"]
        for path in paths:
            path.mkdir()
        dev = ("--dir", c.directory)
        output("trash", "set", *paths, "--keep", "2w")
        assert output("trash", "show", *paths).count("is 14 days") == 2
        assert json.loads(output("trash", "show", paths[1], "--json"))["keep_seconds"] == 1209600
        assert "invalid duration '7'" in output("trash", "set", paths[0], "--keep", "7", code=2)
        output("layout", "set", *paths, "--chunk-size", "2MiB", *dev)
        assert output("layout", "show", *paths, *dev).count("2.0 MiB") == 2
        sizes = c.cairn("du", "-s", paths[0], c.mount / "missing", paths[1], check=False)
        assert sizes.returncode != 0 and "missing" in sizes.stderr, sizes
        assert [row.split()[-1] for row in sizes.stdout.splitlines()] == ["PATH", *map(str, paths)]

        jobs = c.mount / "jobs"
        assert "3 days" in output("queue", "create", jobs, "--timeout", "259200")
        assert "--unknown" in output("queue", "work", jobs, "--unknown", "4", "--", "cat", code=2)
        output("meta", "hash", "--timeout", "1min", *dev)
        assert "invalid duration '2x'" in output("meta", "hash", "--timeout", "2x", *dev, code=2)

        server = c.status()["chunkservers"][1]
        host, port = server["frames"]["host"], server["frames"]["port"]
        assert f"server {server['server']} " in output("server", "undrain", f"{host}:{port}", *dev)
        assert "specify one of" in output("server", "show", host, *dev, code=2)
        assert "no metaserver on host" in output("meta", "remove", "absent", *dev, code=2)


if __name__ == "__main__":
    main(commands_take_units_several_paths_and_hosts)
