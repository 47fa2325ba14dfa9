#!/usr/bin/env python3
"""No name, number or type in the protos of a release has changed.

  proto_contract_test.py [CASE...]
  proto_contract_test.py --list PROTO_DIRECTORY    prints what releases/*/protos.txt holds
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile

from released import RELEASES
from harness import SOURCE, main


def descriptors(directory):
    """The descriptor set of all protos, in protobuf's text format."""
    files = sorted(str(path.relative_to(directory)) for path in directory.glob("cairn/*/*.proto"))
    with tempfile.NamedTemporaryFile() as compiled:
        subprocess.run(["protoc", f"--descriptor_set_out={compiled.name}", *files], cwd=directory,
                       check=True, timeout=60)
        return subprocess.check_output(
            ["protoc", "--decode=google.protobuf.FileDescriptorSet", "cairn/v1/methods.proto"],
            cwd=directory, stdin=compiled, text=True, timeout=60)


def parse(lines):
    """One message of the text format: scalars as strings, messages as lists of these."""
    message = {}
    for line in lines:
        if line == "}":
            break
        if line.endswith(" {"):
            message.setdefault(line[:-2], []).append(parse(lines))
        else:
            key, value = line.split(": ", 1)
            message[key] = value.strip('"')
    return message


def facts_in(scope, node):
    for field in node.get("field", []) + node.get("extension", []):
        kind = field.get("type_name") or field["type"].removeprefix("TYPE_").lower()
        if field["label"] == "LABEL_REPEATED":
            kind = "repeated " + kind
        if "oneof_index" in field:
            kind += " in " + node["oneof_decl"][int(field["oneof_index"])]["name"]
        yield f"field {scope}.{field['name']} = {field['number']} {kind}"
    for numbers in node.get("reserved_range", []):
        for number in range(int(numbers["start"]), int(numbers["end"])):
            yield f"reserved {scope} {number}"
    for enum in node.get("enum_type", []):
        for value in enum["value"]:
            yield f"value {scope}.{enum['name']}.{value['name']} = {value['number']}"
    for service in node.get("service", []):
        for call in service["method"]:
            options = call.get("options") or [{}]  # A stream travels in no frame.
            yield (f"rpc {scope}.{service['name']}.{call['name']} {call['input_type']} "
                   f"{call['output_type']} {options[0].get('[cairn.v1.frame_method]', 'stream')}")
    for message in node.get("message_type", []) + node.get("nested_type", []):
        yield f"message {scope}.{message['name']}"
        yield from facts_in(f"{scope}.{message['name']}", message)


def facts(directory):
    files = parse(line.strip() for line in descriptors(directory).splitlines())["file"]
    return {fact for file in files for fact in facts_in(file["package"], file)}


def broken_in(directory):
    released = {line for release in RELEASES
                for line in (release / "protos.txt").read_text().splitlines()}
    return sorted(released - facts(directory))


def everything_released_is_still_there():
    broken = broken_in(SOURCE / "proto")
    assert not broken, "changed or removed:\n" + "\n".join(broken)


def each_kind_of_change_is_noticed():
    changes = [("hello", "uint32 server = 5", "uint32 server = 500", "Hello.server"),
               ("hello", "uint32 server = 5", "uint32 peer = 5", "Hello.server"),
               ("hello", "uint32 server = 5", "sint32 server = 5", "Hello.server"),
               ("hello", "ROLE_ADMIN = 4", "ROLE_ADMIN = 400", "ROLE_ADMIN"),
               ("admin", "= ADMIN_WHERE", "= ADMIN_SET_POOL", "Admin.Where"),
               ("records", "reserved 5;", "bool reused = 5;", "RepairRecord 5")]
    for name, old, new, named in changes:
        with tempfile.TemporaryDirectory() as place:
            copy = shutil.copytree(SOURCE / "proto", pathlib.Path(place) / "proto")
            file = copy / f"cairn/v1/{name}.proto"
            file.write_text(file.read_text().replace(old, new))
            assert any(named in fact for fact in broken_in(copy)), f"not noticed: {new}"


if __name__ == "__main__":
    if len(sys.argv) == 3 and sys.argv[1] == "--list":
        print("\n".join(sorted(facts(pathlib.Path(sys.argv[2])))))
    else:
        main(everything_released_is_still_there, each_kind_of_change_is_noticed)
