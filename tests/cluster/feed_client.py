"""Reads the change feed of one metaserver over gRPC, as a program with a certificate would. It runs
under Debian's Python, which has the modules.

  feed_client.py ADDRESS TLS_DIRECTORY PATH AFTER THROUGH
"""

import importlib
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

import grpc

PROTO = pathlib.Path(__file__).resolve().parents[2] / "proto"


def load_messages() -> Any:
    with tempfile.TemporaryDirectory() as generated:
        subprocess.run(["protoc", f"-I{PROTO}", f"--python_out={generated}",
                        *PROTO.glob("cairn/v1/*.proto")], check=True)
        sys.path.append(generated)
        return importlib.import_module("cairn.v1.files_pb2")


def watch(address: str, tls: pathlib.Path, path: str, after: int | None = None) -> Iterator[Any]:
    """Yields the responses of the stream."""
    files = load_messages()
    credentials = grpc.ssl_channel_credentials(
        *((tls / name).read_bytes() for name in ("ca.crt", "admin.key", "admin.crt")))
    options = [("grpc.ssl_target_name_override", "cairn")]
    with grpc.secure_channel(address, credentials, options) as channel:
        stream = channel.unary_stream("/cairn.v1.Files/Watch",
                                      files.ReadChangesRequest.SerializeToString,
                                      files.ReadChangesResponse.FromString)
        yield from stream(files.ReadChangesRequest(path=path.encode(), after=after))


def main() -> None:
    address, tls, path, after, through = sys.argv[1:]
    for page in watch(address, pathlib.Path(tls), path, int(after)):
        for change in page.changes:
            print(change.revision, change.kind, change.path, getattr(change, "from"), change.inode)
        if page.through >= int(through):
            return


if __name__ == "__main__":
    main()
