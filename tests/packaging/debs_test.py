"""The Debian packages: their form, their units, and their life in a bare Debian."""

import os
import platform
import shutil

from installed import (BUILD, SOURCE, WRITE_AND_READ, bare_debian, install, main, require_root, run,
                       scratch)


def lintian_has_no_error_and_no_warning():
    debs = sorted((BUILD / "packages").glob("*.deb"))
    names = [deb.name.split("_")[0] for deb in debs]
    assert names == ["cairn-client", "cairn-server", "cairn-tools", "python3-cairn"], names
    run("lintian", "--fail-on", "error,warning", *debs, timeout=1200)


def the_version_names_the_release_of_debian():
    version = run(BUILD / "bin/cairn", "version").stdout.split()[1]
    release = platform.freedesktop_os_release()["VERSION_ID"]
    for deb in (BUILD / "packages").glob("*.deb"):
        assert deb.name.split("_")[1] == f"{version}+deb{release}", deb


def the_units_are_valid_and_hardened():
    prefix = install(scratch(), "--component", "server")
    for role in ("metaserver", "chunkserver"):
        unit = prefix / f"lib/systemd/system/cairn-{role}.service"
        verified = run("systemd-analyze", "verify", unit,
                       env={**os.environ, "MANPATH": prefix / "share/man"})
        assert "cairn" not in verified.stdout + verified.stderr, verified
        rated = run("systemd-analyze", "security", "--offline=true", "--threshold=20", unit)
        print(rated.stdout.splitlines()[-1])


def the_packages_work_in_a_bare_debian_and_a_purge_leaves_the_data():
    with bare_debian() as (root, shell):
        shutil.copytree(BUILD / "packages", root / "debs")
        shell("apt-get install -y -qq --no-install-recommends /debs/*.deb")
        assert shell("stat -c '%U %a' /var/lib/cairn /run/cairn") == "cairn 750\ncairn 755\n"
        assert shell("find /var/lib/cairn /etc/cairn -mindepth 1") == "/etc/cairn/tls\n"
        assert not list((root / "etc/systemd").rglob("cairn*"))
        assert "no certificates" in shell("! mount -t cairn localhost /mnt 2>&1")
        shell(WRITE_AND_READ)
        assert shell("python3 -c 'import cairn; print(cairn.Queue.__name__)'") == "Queue\n"
        shell("apt-get purge -y -qq python3-cairn")

        kept = ["var/lib/cairn/data", "etc/cairn/client.toml", "etc/cairn/tls/metaserver.key"]
        for name in kept:
            (root / name).write_text(name)
        shell("systemctl enable cairn-metaserver; apt-get purge -y -qq cairn-tools; id cairn")
        assert [(root / name).read_text() for name in kept] == kept
        left = shell("find /usr /etc/systemd -name '*cairn*' ! -name Pitcairn")
        assert not left, left


if __name__ == "__main__":
    require_root()
    run(SOURCE / "scripts/build_packages.sh", BUILD, timeout=3000)
    main(lintian_has_no_error_and_no_warning,
         the_version_names_the_release_of_debian,
         the_units_are_valid_and_hardened,
         the_packages_work_in_a_bare_debian_and_a_purge_leaves_the_data)
