#!/usr/bin/python3
"""Writes the result of `cairn health --check` as a text file for the Prometheus node exporter."""

import argparse
import collections
import json
import pathlib
import subprocess
import time

CRITICAL = 2
Problem = dict[str, str]


def check_health() -> tuple[int, list[Problem]]:
    """Returns the exit code and the problems. A check that gets no answer is a problem too."""
    try:
        result = subprocess.run(["cairn", "health", "--check", "--json"], timeout=30,
                                stdout=subprocess.PIPE, text=True, check=False)
        answer = json.loads(result.stdout)
        if isinstance(answer, list):
            return result.returncode, answer
        reason = result.stdout.strip()
    except (OSError, ValueError, subprocess.TimeoutExpired) as error:
        reason = str(error)
    return CRITICAL, [
        {"code": "NO_ANSWER", "severity": "error", "subject": "cairn health", "text": reason}]


def gauge(name: str, description: str, samples: dict[str, int]) -> str:
    lines = [f"# HELP {name} {description}", f"# TYPE {name} gauge"]
    lines += [f"{name}{{{labels}}} {value}" for labels, value in sorted(samples.items())]
    return "\n".join(lines) + "\n"


def metrics(cluster: str, status: int, problems: list[Problem]) -> str:
    label = f'cluster="{cluster}"'
    counts = collections.Counter(
        f'{label},code="{each["code"]}",severity="{each["severity"]}"' for each in problems)
    return "".join([
        gauge("cairn_health_status", "0: healthy, 1: warnings, 2: errors.", {label: status}),
        gauge("cairn_health_problems", "The number of problems with a health code.", counts),
        gauge("cairn_health_timestamp_seconds", "When the check ran.", {label: int(time.time())})])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cluster", help="the value of the label `cluster`")
    parser.add_argument("file", type=pathlib.Path, help="the file to replace")
    arguments = parser.parse_args()

    status, problems = check_health()
    for problem in problems:
        print("{severity} {code} {subject}: {text}".format_map(problem))
    arguments.file.parent.mkdir(parents=True, exist_ok=True)
    partial = arguments.file.with_suffix(".partial")
    partial.write_text(metrics(arguments.cluster, status, problems))
    partial.replace(arguments.file)


if __name__ == "__main__":
    main()
