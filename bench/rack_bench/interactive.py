"""Keeps a rack running for experiments by hand."""

import os
import pathlib
import shlex
import signal
from collections.abc import Sequence
from typing import NoReturn

from .hosts import Rack
from .targets import Cairn


def write_script(rack: Rack, name: str, commands: Sequence[Sequence[object]]) -> pathlib.Path:
    """The shell expands parameters such as $1 in the words of the commands."""
    lines = [" ".join(f'"{word}"' if "$" in word else shlex.quote(word) for word in map(str, words))
             for words in commands]
    script = rack.write_file(name, "\n".join(["#!/bin/sh -eu", *lines, ""]))
    script.chmod(0o755)
    return script


def serve(cairn: Cairn) -> NoReturn:
    rack = cairn.rack
    cairn.start()
    places = [cairn.mount(host) for host in rack.clients]
    for directory in (rack.root, *(place.parent for place in places)):
        directory.chmod(0o755)
    places[0].chmod(0o1777)
    admin = write_script(rack, "cairn", [["exec", *cairn.admin_command("$@")]])
    link = write_script(rack, "link", rack.shaping_commands("${1}", "${2}mbit"))
    print("Mount points, for all users:", *places, sep="\n  ")
    print(f"Commands on a mount:     {cairn.programs}/cairn sync {places[0]}")
    print(f"Administration (root):   {admin} status")
    print(f"Link speed (root):       {link} HOST MBIT")
    print(f"Run on a host (root):    {shlex.join(rack.enter('HOST'))} COMMAND")
    print(f"Restart a server (root): {rack.root}/start-NAME &")
    print(f"Logs:                    {rack.root}/NAME.log")
    print("Hosts:", *(f"{host}={address}" for host, address in rack.address.items()))
    print("Process ids by NAME (a chunkserver has the name of its host):")
    for name, process in rack.processes.items():
        assert isinstance(process.args, list)
        write_script(rack, f"start-{name}", [["exec", *process.args]])
        print(f"  {name:16}{process.pid}")
    print("Stop any process that you start yourself before you remove the rack.")
    print(f"The rack is ready. Remove it with Ctrl-C or `kill {os.getpid()}`.", flush=True)
    while True:
        signal.pause()
