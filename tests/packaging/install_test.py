"""`cmake --install` to a prefix of the user's choice."""

import gzip
import os
import re
import shutil
import sys

from installed import BUILD, SOURCE, cluster, install, main, run, scratch


def man_page(name):
    page = PREFIX / f"share/man/man{name[-1]}/{name}.gz"
    return gzip.decompress(page.read_bytes()).decode().replace("\\-", "-")


def the_installed_programs_run_a_cluster():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        assert (PREFIX / "bin/cairn-chunkserver").samefile(f"/proc/{c.pid('chunk1')}/exe")
        with open(f"/proc/{c.pid('chunk1')}/maps") as maps:
            libraries = set(re.findall(r"/.*/libstdc\+\+.*", maps.read()))
        assert libraries == {f"{PREFIX}/lib/cairn/gcc/libstdc++.so.6"}, libraries
        version = run(PREFIX / "bin/cairn", "version").stdout.split()[1]
        assert c.status()["version"] == version
        data = os.urandom(1 << 20)
        (c.mounts[0] / "file").write_bytes(data)
        assert (c.mounts[1] / "file").read_bytes() == data


def the_python_module_is_whole_and_needs_only_the_standard_library():
    modules = PREFIX / "lib/python3/dist-packages"
    found = run(sys.executable, "-B", "-S", "-c", "import cairn; print(cairn.__file__)",
                env={**os.environ, "PYTHONPATH": modules})
    assert found.stdout == f"{modules}/cairn/__init__.py\n"
    assert (modules / "cairn/py.typed").exists()
    assert os.access(PREFIX / "share/doc/python3-cairn/examples/farm.py", os.X_OK)


def the_manifest_lists_the_files_below_the_prefix_and_no_others():
    files = {str(path) for path in PREFIX.rglob("*") if not path.is_dir()}
    assert set((BUILD / "install_manifest.txt").read_text().splitlines()) == files
    for name in ("bash-completion/completions/cairn", "zsh/site-functions/_cairn",
                 "fish/vendor_completions.d/cairn.fish"):
        assert "scaffold" in (PREFIX / "share" / name).read_text(), name
    unit = (PREFIX / "lib/systemd/system/cairn-metaserver.service").read_text()
    assert f'ExecStart="{PREFIX}/bin/cairn-metaserver"\n' in unit, unit


def every_program_has_the_same_version_and_its_flags_in_a_man_page():
    version = run(PREFIX / "bin/cairn", "version").stdout.split()[1]
    for program in ("cairn-metaserver", "cairn-chunkserver", "cairn-fuse"):
        assert run(PREFIX / "bin" / program, "--version").stdout == f"{program} {version}\n"
        page = man_page("mount.cairn.8" if program == "cairn-fuse" else f"{program}.8")
        flags = re.findall(r"[ ,](--?[a-z]+)", run(PREFIX / "bin" / program, "--help").stdout)
        assert flags and all(flag in page for flag in flags), (program, flags)
    assert "--origin" in man_page("cairn-config-show.1")
    assert "raft.kept_log_bytes" in man_page("cairn-metaserver.toml.5")


def the_configuration_page_matches_the_table_of_keys():
    page = SOURCE / "docs/operations/configuration.md"
    fresh = shutil.copyfile(page, PREFIX.parent / page.name)
    run(sys.executable, SOURCE / "packaging/manual.py", PREFIX / "bin/cairn", "tables", fresh)
    assert page.read_text() == fresh.read_text(), "regenerate it as packaging/README.md says"


if __name__ == "__main__":
    PREFIX = install(scratch() / "my prefix")
    os.environ["CAIRN_BIN"] = str(PREFIX / "bin")
    os.chdir("/")
    main(the_installed_programs_run_a_cluster,
         the_python_module_is_whole_and_needs_only_the_standard_library,
         the_manifest_lists_the_files_below_the_prefix_and_no_others,
         every_program_has_the_same_version_and_its_flags_in_a_man_page,
         the_configuration_page_matches_the_table_of_keys)
