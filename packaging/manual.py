#!/usr/bin/env python3
"""Generates the man pages, and the tables of the configuration page, from a built `cairn`."""

import argparse
import gzip
import json
import pathlib
import subprocess
import tempfile

PAGES = pathlib.Path(__file__).resolve().parent / "man"
MARKER = "<!-- The rest of this page is generated; see packaging/README.md. -->\n"
READERS = {"metaserver": "cairn-metaserver(8)", "chunkserver": "cairn-chunkserver(8)",
           "client": "cairn(1) and mount.cairn(8)"}
MOUNT_ALIASES = ("cairn-fuse.8", "mount.fuse.cairn.8", "umount.fuse.cairn.8")


def keys_of(cairn: str, kind: str) -> list[dict[str, str]]:
    answer = subprocess.check_output([cairn, "config", "scaffold", kind, "--json"], timeout=60)
    return list(json.loads(answer)["keys"])


def roff(text: str) -> str:
    return text.replace("\\", r"\e").replace("-", r"\-").replace('"', r"\(dq")


def config_page(cairn: str, kind: str) -> str:
    lines = [
        rf'.TH CAIRN\-{kind.upper()}.TOML 5 "" "Cairn @VERSION@" "Cairn Manual"', ".nh", ".ad l",
        ".SH NAME", roff(f"cairn-{kind}.toml - configuration of a Cairn {kind}"),
        ".SH SYNOPSIS", f".I /etc/cairn/{kind}.toml",
        ".SH DESCRIPTION", roff(f"This optional TOML file is read at start by {READERS[kind]}."),
        "An unknown key is an error.",
        "A dotted key such as tls.ca may also be written as ca under the heading [tls].",
        ".SH KEYS"]
    for key in keys_of(cairn, kind):
        lines += [".TP", f".B {key['name']}", roff(key["help"]), ".br",
                  roff(f"Default: {key['default_rule'] or key['example']}")]
        if key["default_rule"]:
            lines += [".br", roff(f"Example: {key['example']}")]
    verbs = ", ".join(f"cairn-config-{verb}(1)" for verb in ("scaffold", "check", "show"))
    return "\n".join(lines + [".SH SEE ALSO", roff(verbs), ""])


def config_tables(cairn: str) -> str:
    text = ""
    for kind in READERS:
        text += f"\n## {kind}.toml\n\n| key | default | meaning |\n|---|---|---|\n"
        for key in keys_of(cairn, kind):
            default = key["default_rule"] or f"`{key['example']}`"
            example = f" Example: `{key['example']}`" if key["default_rule"] else ""
            text += f"| `{key['name']}` | {default} | {key['help']}{example} |\n"
    return text


def pages_of(cairn: str, component: str) -> dict[str, str]:
    """The text of each page by its file name."""
    pages = {}
    if component == "tools":
        with tempfile.TemporaryDirectory() as directory:
            subprocess.check_output([cairn, "manual", directory], timeout=60)
            for page in pathlib.Path(directory).iterdir():
                pages[page.name] = page.read_text("utf-8")
        pages["cairn-client.toml.5"] = config_page(cairn, "client")
    elif component == "server":
        for kind in ("metaserver", "chunkserver"):
            pages[f"cairn-{kind}.8"] = (PAGES / f"cairn-{kind}.8").read_text("utf-8")
            pages[f"cairn-{kind}.toml.5"] = config_page(cairn, kind)
    else:
        pages = dict.fromkeys(MOUNT_ALIASES, ".so man8/mount.cairn.8\n")
        pages["mount.cairn.8"] = (PAGES / "mount.cairn.8").read_text("utf-8")
    return pages


def write_pages(arguments: argparse.Namespace) -> None:
    for name, text in pages_of(arguments.cairn, arguments.component).items():
        file = arguments.directory / f"man{name[-1]}" / f"{name}.gz"
        file.parent.mkdir(parents=True, exist_ok=True)
        page = text.replace("@VERSION@", arguments.version).encode()
        file.write_bytes(gzip.compress(page, mtime=0))


def write_tables(arguments: argparse.Namespace) -> None:
    introduction = arguments.page.read_text("utf-8").partition(MARKER)[0]
    arguments.page.write_text(introduction + MARKER + config_tables(arguments.cairn), "utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cairn", help="the path of the program")
    commands = parser.add_subparsers(required=True)
    man = commands.add_parser("man", help="write the man pages of one package")
    man.add_argument("component", choices=("tools", "server", "client"))
    man.add_argument("version")
    man.add_argument("directory", type=pathlib.Path)
    man.set_defaults(run=write_pages)
    tables = commands.add_parser("tables", help="replace the tables at the end of a Markdown page")
    tables.add_argument("page", type=pathlib.Path)
    tables.set_defaults(run=write_tables)
    arguments = parser.parse_args()
    arguments.run(arguments)


if __name__ == "__main__":
    main()
