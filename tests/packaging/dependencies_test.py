"""Installing what the tests need leaves no server on the machine."""

import shutil

from installed import SOURCE, bare_debian, main, require_root


def boot_links(root):
    return {path.name for pattern in ["systemd/system/*.wants/*", "rc[2-5].d/S*"]
            for path in (root / "etc").glob(pattern)}


def a_database_server_is_neither_created_nor_enabled():
    with bare_debian() as (root, shell):
        shutil.copy(SOURCE / "scripts/install_without_services.sh", root / "usr/local/bin")
        shell("apt-get install -y -qq --no-install-recommends cron")
        before = boot_links(root)
        assert "cron.service" in before, before
        shell("install_without_services.sh postgresql 'no-such-package|rsync'")
        assert list(root.glob("usr/lib/postgresql/*/bin/initdb"))
        assert (root / "usr/bin/rsync").exists()
        assert boot_links(root) == before, boot_links(root) ^ before
        assert not list(root.glob("var/lib/postgresql/*/main"))
        assert not (root / "usr/sbin/policy-rc.d").exists()
        assert not list(root.glob("etc/postgresql-common/createcluster.d/*"))
        assert "postgresql" not in shell("apt-get autoremove --simulate")


if __name__ == "__main__":
    require_root()
    main(a_database_server_is_neither_created_nor_enabled)
