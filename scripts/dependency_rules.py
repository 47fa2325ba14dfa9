"""The rules of check_tree.py on what code may depend on: includes, cycles and purity."""
import os
import re
from collections.abc import Iterator

# The one table of who may include whom; ARCHITECTURE.md quotes it and is compared with it. A folder
# may always include itself. "proto" is the generated code, cairn/v1/*.
MAY_INCLUDE: dict[str, list[str]] = {
    "common": [],
    "permissions": ["common", "proto"],
    "namespace": ["permissions", "common", "proto"],
    "health": ["common", "proto"],
    "rpc": ["common", "proto"],
    "monitoring": ["rpc", "common", "proto"],
    "raft/core": ["common/ids.h", "common/status.h"],
    "raft/storage": ["raft/core", "common", "proto"],
    "raft": ["raft", "rpc", "common", "proto"],
    "metaserver": ["raft", "namespace", "permissions", "health", "monitoring", "rpc", "common",
                   "proto"],
    "chunkserver": ["monitoring", "rpc", "common", "proto"],
    "client": ["namespace", "permissions", "rpc", "common", "proto"],
    "fuse_client": ["client/file_system.h", "client/file_locks.h", "monitoring", "rpc", "common",
                    "proto"],
    "cli": ["permissions/wider_access.h", "health", "rpc", "common", "proto"],
}
OUR_FOLDERS = {folder.split("/")[0] for folder in MAY_INCLUDE} | {"proto", "tests", "bench"}

# The subsystems of client/: which others each may use, and the headers that others may include.
# The files in client/ itself may use every subsystem.
CLIENT_SUBSYSTEMS: dict[str, tuple[list[str], list[str]]] = {
    "cache": ([], ["kernel_invalidator", "metadata_cache", "recall_handler"]),
    "local_read": ([], ["local_reads"]),
    "delegation": ([], ["commands", "delegation_state"]),
    "metadata": (["cache", "delegation"],
                 ["access_times", "conversions", "delegation", "event_listener", "file_calls",
                  "known_names", "metadata_client", "near_full", "open_registry", "quota_calls",
                  "request_numbers", "session", "transactions"]),
    "locks": (["metadata"], ["lock_manager"]),
    "chunks": (["local_read", "metadata"], ["chunk_client", "own_host", "token_renewal"]),
    "write": (["cache", "chunks", "metadata"],
              ["commit_batcher", "file_contents", "file_writer", "lease_backoffs", "readable_file",
               "stored_bytes"]),
    "read": (["chunks", "write"],
             ["directory_readahead", "file_reader", "hole_finder", "immutable_file"]),
    "unleased": (["cache", "chunks", "metadata", "read", "write"],
                 ["feed_lag", "unleased_names", "unleased_opens"]),
    "ranges": (["chunks", "read", "write"], ["range_writer"]),
}
CLIENT_SHARED_HEADERS = ["file_locks", "file_system", "open_file", "route", "window"]

# A subfolder may include only those before it. The files beside the subfolders come last.
REPLICATION = "chunkserver/replication/"
FOLDER_ORDER = {
    "metaserver/": ["store", "placement", "machine", "runtime", "leader", "reports", "api"],
    REPLICATION: ["core", "map", "group", "disk", "peers", "layers", "integrity", "read",
                  "write", "recovery"],
}

# Headers that a folder shares with its subfolders. In the search for cycles, each counts as a
# folder of its own, so a subfolder may include it only if it does not depend on that subfolder.
SHARED_HEADERS = {REPLICATION + "parts.h", REPLICATION + "workers.h",
                  *(f"client/{name}.h" for name in CLIENT_SHARED_HEADERS)}

# Code whose results depend only on its arguments (rule M7). It may receive a time as a value.
PURE_FOLDERS = ("metaserver/machine/", "metaserver/placement/", "namespace/", "permissions/",
                "raft/core/", REPLICATION + "core/")
IMPURE_NAMES = {
    "a clock": r"(System|Manual|Rising)?Clock|Deadline|(steady|system|high_resolution)_clock"
               r"|absl::Now|clock_gettime|gettimeofday|time(?=\((nullptr|NULL|0|&))",
    "a lock": r"\w*Mutex\w*|\w*mutex|CondVar|condition_variable|Notification|call_once",
    "a thread": r"ThreadPool|\w*Thread|j?thread|this_thread|thread_local|pthread_\w+|std::async",
    "an atomic": r"atomic(_\w+)?",
    "randomness": r"s?rand|(get)?random|random_device|default_random_engine|mt19937\w*|\w*BitGen"
                  r"|RAND_\w+|Random[A-Z]\w*",
    "logging": r"LOG_[A-Z_]+|spdlog|std::(cout|cerr|clog)|f?printf|fmt::print",
    "the disk": r"ChunkStore|OpenLevelDbStore|[io]?fstream",
}
COMMENT_OR_LITERAL = re.compile(r""""(\\.|[^"\\\n])*"|'(\\.|[^'])'|//.*|/\*.*?\*/""")
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]')

# For each folder, the folders that it includes, with the path, line and header of one such include.
IncludeGraph = dict[str, dict[str, tuple[str, int, str]]]


def includes_of(lines: list[str]) -> Iterator[tuple[int, str]]:
    for number, line in enumerate(lines, 1):
        if match := INCLUDE.match(line):
            yield number, match[1]


def owner_of(path: str) -> str | None:
    """The longest folder of the table that holds `path`."""
    holders = [f for f in MAY_INCLUDE if path.startswith(f + "/")]
    return max(holders, key=len) if holders else None


def may_include(owner: str, target: str) -> bool:
    for allowed in MAY_INCLUDE[owner] + [owner]:
        if target == allowed or target.startswith(allowed + "/"):
            return True
    return False


def check_includes(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    owner = owner_of(path)
    for number, header in includes_of(lines):
        target = re.sub(r"^cairn/v1/", "proto/", header)
        if owner and target.split("/")[0] in OUR_FOLDERS and not may_include(owner, target):
            yield number, f"{owner} may not include {header}"


def check_client_includes(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    if not path.startswith("client/"):
        return
    own = os.path.dirname(path.removeprefix("client/"))
    if own and own not in CLIENT_SUBSYSTEMS:
        yield 1, f"{own} is not in CLIENT_SUBSYSTEMS"
        return
    for number, line in enumerate(lines, 1):
        match = re.match(r'#include "client/(.*)\.h"', line)
        other, header = os.path.split(match[1]) if match else (own, "")
        if other == own:
            continue
        public = CLIENT_SUBSYSTEMS.get(other, ([], CLIENT_SHARED_HEADERS))[1]
        if own and other and other not in CLIENT_SUBSYSTEMS[own][0]:
            yield number, f"client/{own} may not use client/{other}"
        elif header not in public:
            yield number, f"{header}.h is private to client/{other}"


def check_folder_order(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    for top, order in FOLDER_ORDER.items():
        own, _, rest = path.removeprefix(top).partition("/")
        if not path.startswith(top) or not rest:
            continue
        if own not in order:
            yield 1, f"{top}{own} is not in FOLDER_ORDER"
            continue
        allowed = order[:order.index(own) + 1]
        for number, header in includes_of(lines):
            other = header.removeprefix(top).split("/")[0]
            is_shared = header in SHARED_HEADERS and not path.startswith(PURE_FOLDERS)
            if header.startswith(top) and other not in allowed and not is_shared:
                yield number, f"{top}{own} may not use {other}"


def check_purity(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    if not path.startswith(PURE_FOLDERS):
        return
    code = COMMENT_OR_LITERAL.sub("", "\n".join(lines))
    for what, names in IMPURE_NAMES.items():
        for match in re.finditer(rf"\b({names})\b", code):
            number = code.count("\n", 0, match.start()) + 1
            yield number, f"pure code may not use {what}: {match[0]}"


def include_graph(sources: dict[str, list[str]]) -> IncludeGraph:
    def folder_of(path: str) -> str:
        return path if path in SHARED_HEADERS else os.path.dirname(path)

    graph: IncludeGraph = {}
    for path, lines in sources.items():
        edges = graph.setdefault(folder_of(path), {})
        for number, header in includes_of(lines):
            if folder_of(header) != folder_of(path):
                edges.setdefault(folder_of(header), (path, number, header))
    return graph


def shortest_cycle(graph: IncludeGraph, start: str) -> list[str]:
    """Returns folders that begin and end with `start`, or none if it is in no cycle."""
    routes, seen = [[start]], {start}
    for route in routes:
        for folder in graph.get(route[-1], {}):
            if folder == start:
                return route + [start]
            if folder not in seen:
                seen.add(folder)
                routes.append(route + [folder])
    return []


def check_cycles(graph: IncludeGraph) -> Iterator[tuple[str, int, str]]:
    reported = set()
    for folder in sorted(graph):
        cycle = shortest_cycle(graph, folder)
        if not cycle or frozenset(cycle) in reported:
            continue
        reported.add(frozenset(cycle))
        edges = [graph[source][target] for source, target in zip(cycle, cycle[1:])]
        shown = ", ".join(f"{path} -> {header}" for path, _, header in edges)
        path, number, _ = edges[0]
        yield path, number, f"include cycle between folders: {shown}"


def quoted_table(lines: list[str]) -> dict[str, tuple[int, set[str]]]:
    """Rows `| folders | folders |` of ARCHITECTURE.md, as {folder: (line, set of folders)}."""
    rows = {}
    inside = False
    for number, line in enumerate(lines, 1):
        if line.startswith("#"):
            inside = "Include rules" in line
        cells = line.split("|")
        if inside and len(cells) >= 4 and "everything" not in cells[2]:
            for folder in re.findall(r"`([^`]+)`", cells[1]):
                allowed = re.findall(r"`([^`]+)`", cells[2])
                rows[folder] = (number, {a.removesuffix("/*") for a in allowed})
    return rows


def check_quote(lines: list[str]) -> Iterator[tuple[int, str]]:
    rows = quoted_table(lines)
    for folder, allowed in MAY_INCLUDE.items():
        number, quoted = rows.get(folder, (1, None))
        # A rule that names single headers is quoted by their folder.
        if quoted != {re.sub(r"/[^/]+\.h$", "", a) for a in allowed}:
            yield number, f"include table of `{folder}` differs from scripts/dependency_rules.py"


def check_dependencies(lines_of: dict[str, list[str]]) -> Iterator[tuple[str, int, str]]:
    sources = {path: lines for path, lines in lines_of.items()
               if owner_of(path) and path.endswith((".h", ".cc"))}
    for path, lines in sources.items():
        for rule in (check_includes, check_client_includes, check_folder_order, check_purity):
            for number, text in rule(path, lines):
                yield path, number, text
    yield from check_cycles(include_graph(sources))
    if "ARCHITECTURE.md" in lines_of:
        for number, text in check_quote(lines_of["ARCHITECTURE.md"]):
            yield "ARCHITECTURE.md", number, text
