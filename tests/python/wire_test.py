"""The codec of the Python module, and its numbers beside those of proto/ and common/."""

import errno
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "python"), str(SOURCE / "tests/cluster")]
from cairn import _errors, _messages, _mount, _transaction  # noqa: E402
from cairn._wire import Schema, decode, encode  # noqa: E402
from harness import main, run  # noqa: E402

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
SCHEMAS = [each for each in vars(_messages).values() if isinstance(each, Schema)]
PROTO = re.sub("//.*", "", "".join(map(pathlib.Path.read_text, SOURCE.glob("proto/**/*.proto"))))
KINDS = {"uint32": "uint", "uint64": "uint", "bool": "uint", "Kind": "uint", "ChangeKind": "uint",
         "sint64": "sint", "string": "bytes"}


def body(opening):
    return re.search(rf"^{opening} \{{$(.*?)^\}}", PROTO, re.M | re.S)[1]


def constants(text):
    return {name: int(number) for name, number in re.findall(r"^ *(\w+) = (\d+)[;,]", text, re.M)}


def random_message(schema, chance):
    def value(kind):
        if isinstance(kind, Schema):
            return random_message(kind, chance)
        return {"uint": chance.getrandbits(chance.choice([1, 7, 8, 32, 64])),
                "sint": chance.choice([-1 << 63, -1, 0, (1 << 63) - 1, chance.getrandbits(40)]),
                "double": chance.uniform(-1e9, 1e9),
                "bytes": chance.randbytes(chance.choice([0, 3, 127, 128]))}[kind]

    return {name: [value(field.kind) for _ in range(chance.randint(1, 3))] if field.is_repeated
            else value(field.kind)
            for name, field in schema.fields.items() if chance.random() < 0.7}


def the_fields_are_those_of_the_proto_files():
    assert len(SCHEMAS) > 10
    for schema in SCHEMAS:
        found = re.findall(r"^  (repeated |optional |)(\w+) (\w+) = (\d+);",
                           body(f"message {schema.name}"), re.M)
        wanted = {name: (int(number), KINDS.get(kind, kind), label == "repeated ")
                  for label, kind, name, number in found}
        for name, (number, kind, is_repeated) in schema.fields.items():
            assert (number, getattr(kind, "name", kind), is_repeated) == wanted[name], name


def the_kinds_and_methods_are_those_of_the_proto_files():
    assert _messages.CONDITION_KINDS == constants(body("message Condition"))
    assert _messages.STEP_KINDS.items() <= constants(body("message Step")).items()
    changes = {f"CHANGE_{name.upper()}": number for name, number in _messages.CHANGE_KINDS.items()}
    assert {"CHANGE_NONE": 0, **changes} == constants(body("enum ChangeKind"))
    for name in ("FILES_READ_CHANGES", "FILES_TRANSACT", "FILES_GET_QUEUE"):
        number, request, response = getattr(_messages, name)
        assert number == constants(body("enum Method"))[name]
        assert re.search(rf"\({request.name}\) returns \({response.name}\).* = {name};", PROTO)


def the_errors_are_those_of_the_servers():
    codes = constants((SOURCE / "common/status.h").read_text())
    cases = re.findall(r"case ErrorCode::(\w+): return (E\w+);",
                       (SOURCE / "common/status.cc").read_text())
    assert _errors.ERRNO_OF_CODE == {codes[code]: getattr(errno, name) for code, name in cases
                                     if name != "EIO"}
    assert _errors.OUTCOME_UNKNOWN == codes["kOutcomeUnknown"]
    rows = re.findall(r"((?:case ErrorCode::\w+:\s+)+)return RetryClass::k(?:Unreachable|NoLeader)",
                      (SOURCE / "common/retry.cc").read_text())
    transient = re.findall(r"ErrorCode::(\w+)", "".join(rows))
    assert _errors.TRANSIENT == {codes[name] for name in transient}
    assert isinstance(_errors.error_of_code(codes["kNotFound"], ""), FileNotFoundError)
    assert not isinstance(_errors.error_of_code(codes["kOutcomeUnknown"], ""), OSError)


def the_calls_are_those_of_the_mount():
    header = (SOURCE / "common/mount_request.h").read_text()
    assert _mount.CALL_REQUEST == 3 << 30 | (_mount.HEADER.size + _mount.PART_BYTES) << 16 | 0xCA50
    assert _mount.LOCK_TOKEN_REQUEST == 2 << 30 | 8 << 16 | 0xCA51
    for line in ("kCallRequest = _IOWR(0xCA, 0x50, MountCall)",
                 "kLockTokenRequest = _IOR(0xCA, 0x51, uint64_t)",
                 f"std::array<char, {_mount.PART_BYTES}> bytes",
                 f"kAllowChangesMethod = {_mount.ALLOW_CHANGES_METHOD:#x}",
                 f'kChangesAttribute[] = "{_mount.CHANGES_ATTRIBUTE}"',
                 f'kSyncAttribute[] = "{_mount.SYNC_ATTRIBUTE}"'):
        assert line in header, line
    limits = (SOURCE / "metaserver/machine/transactions/request_check.h").read_text()
    assert f"kMostSteps = {_transaction.MOST_STEPS};" in limits


def protoc_writes_the_same_bytes():
    text = b'time { seconds: -2 nanoseconds: 300 } path: "a" revision: 18446744073709551615'
    written = subprocess.run(["protoc", "--encode=cairn.v1.Change", "cairn/v1/files.proto"],
                             cwd=SOURCE / "proto", input=text, capture_output=True, check=True)
    change = {"revision": (1 << 64) - 1, "path": b"a", "time": {"seconds": -2, "nanoseconds": 300}}
    assert encode(_messages.CHANGE, change) == written.stdout


def random_messages_come_back_and_unknown_fields_are_skipped():
    chance = random.Random(SEED)
    unknown = b"\xf8\x07\x01" b"\xf9\x07abcdefgh" b"\xfa\x07\x02ab" b"\xfd\x07abcd"
    for schema in SCHEMAS * 100:
        message = random_message(schema, chance)
        assert decode(schema, unknown + encode(schema, message) + unknown) == message


def damaged_bytes_give_a_message_or_a_value_error():
    chance = random.Random(SEED)
    refused = 0
    for schema in SCHEMAS * 300:
        data = bytearray(encode(schema, random_message(schema, chance)))
        place = chance.randint(0, len(data))
        data[place:place + chance.choice([0, 1, 1000])] = chance.randbytes(chance.randint(0, 3))
        try:
            message = decode(schema, bytes(data))
        except ValueError:
            refused += 1
            continue
        again = encode(schema, message)
        assert encode(schema, decode(schema, again)) == again
    assert 0 < refused < 300 * len(SCHEMAS)


def generated_stubs_are_found_beside_the_module():
    with tempfile.TemporaryDirectory() as generated:
        os.makedirs(f"{generated}/cairn/v1")
        pathlib.Path(f"{generated}/cairn/v1/stub.py").write_text("print('stub')")
        for path in (f"{generated}:{SOURCE}/python", f"{SOURCE}/python:{generated}"):
            ran = run(sys.executable, "-c", "import cairn.v1.stub; cairn.Queue",
                      env={**os.environ, "PYTHONPATH": path})
            assert ran.stdout == "stub\n"


if __name__ == "__main__":
    print(f"CAIRN_SEED={SEED}")
    main(the_fields_are_those_of_the_proto_files,
         the_kinds_and_methods_are_those_of_the_proto_files,
         the_errors_are_those_of_the_servers,
         the_calls_are_those_of_the_mount,
         protoc_writes_the_same_bytes,
         random_messages_come_back_and_unknown_fields_are_skipped,
         damaged_bytes_give_a_message_or_a_value_error,
         generated_stubs_are_found_beside_the_module)
