"""The last commit, cloned and built in a bare Debian as docs/operations/install.md says."""

import shutil

from installed import SOURCE, WRITE_AND_READ, bare_debian, main, require_root, run


def clone_and_configure(root, shell):
    git = ("git", "-c", f"safe.directory={SOURCE}", "-C", SOURCE)
    run("git", "init", "--bare", "--initial-branch=main", root / "srv/cairn.git")
    run("git", "-C", root / "srv/cairn.git", "config", "receive.shallowUpdate", "true")
    run(*git, "push", root / "srv/cairn.git", "HEAD:refs/heads/main")
    shutil.copy(shutil.which("micromamba"), root / "usr/local/bin")
    # This machine may reach its registries through a proxy with its own authority.
    shutil.copy("/etc/ssl/certs/ca-certificates.crt", root / "srv/authorities.crt")
    shell("""apt-get install -y -qq --no-install-recommends git
             git clone file:///srv/cairn.git /root/cairn
             cd /root/cairn
             MAMBA_SSL_VERIFY=/srv/authorities.crt scripts/install_toolchain.sh
             scripts/install_packages.sh --runtime
             cmake --preset release""")


def a_fresh_clone_builds_and_runs_without_its_checkout():
    with bare_debian() as (root, shell):
        clone_and_configure(root, shell)
        shell("""cd /root/cairn
                 scripts/build_packages.sh
                 cmake --install build/release --strip""", timeout=5400)
        assert len(list(root.glob("root/cairn/build/release/packages/*.deb"))) == 4
        shell("rm -r /root/cairn /srv/cairn.git /opt/cairn-toolchain\n" + WRITE_AND_READ)


if __name__ == "__main__":
    require_root()
    main(a_fresh_clone_builds_and_runs_without_its_checkout)
