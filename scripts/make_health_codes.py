#!/usr/bin/env python3
"""Writes everything that is made from health/codes.toml, which also explains its keys."""
import dataclasses
import json
import pathlib
import re
import textwrap
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[1]
MANUAL = "docs/operations/health.md"
NOTICE = "Generated from health/codes.toml by scripts/make_health_codes.py. Do not edit."
SEVERITIES = ("warning", "error", "warning or error")
LINK = re.compile(r"\[([^\]]+)\]\(([^)]+)\)")
MANUAL_TABLE = re.compile(r"^\| code \|.*\n(?:\|.*\n)+", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Code:
    name: str
    severity: str
    meaning: str
    advice: str
    alert: str
    alert_after: str
    headline: str = ""
    alert_severity: str = ""
    alert_when: str = ""
    scope: str = "cluster"

    def __post_init__(self) -> None:
        if self.severity not in SEVERITIES:
            raise ValueError(f"{self.name}: the severity must be one of {SEVERITIES}")
        if self.scope not in ("cluster", "users"):
            raise ValueError(f"{self.name}: the scope must be cluster or users")

    @property
    def camel_name(self) -> str:
        return self.name.title().replace("_", "")


def load_codes() -> list[Code]:
    table = tomllib.loads((ROOT / "health/codes.toml").read_text(encoding="utf-8"))
    return [Code(name, **{key: " ".join(text.split()) for key, text in row.items()})
            for name, row in table.items()]


def plain_advice(code: Code) -> str:
    """Returns the advice without Markdown. The pages that it links to are named at its end."""
    text = LINK.sub(r"\1", code.advice).replace("`", "'")
    pages = [f"operations/{target}".removeprefix("operations/../")
             for _, target in LINK.findall(code.advice)]
    return f"{text} Manual: {', '.join(pages)}" if pages else text


def make_header(codes: list[Code]) -> str:
    names = "".join(f"  k{code.camel_name},\n" for code in codes)
    return (f"// {NOTICE}\n#pragma once\n\nnamespace cairn {{\n\n"
            f"enum class HealthCode {{\n{names}}};\n\n}}  // namespace cairn\n")


def make_rows(codes: list[Code]) -> str:
    rows = [f"// {NOTICE}\n"]
    for code in codes:
        severity = "error" if code.severity == "error" else "warning"
        meaning = LINK.sub(r"\1", code.meaning).replace("`", "'")
        summary = re.split(r"[.;](?: |$)", meaning)[0]
        fields = (code.name, severity, code.headline, plain_advice(code), summary,
                  code.scope == "users")
        rows.append(f"{{{', '.join(json.dumps(field) for field in fields)}}},\n")
    return "".join(rows)


def make_alert(code: Code) -> str:
    when = code.alert_when or f'max by (job) (cairn_health_items{{code="{code.name}"}}) > 0'
    severity = code.alert_severity or ("critical" if code.severity == "error" else "warning")
    return textwrap.indent(
        f"- alert: Cairn{code.camel_name}\n"
        f"  expr: {when}\n"
        f"  for: {code.alert_after}\n"
        f"  labels: {{code: {code.name}, severity: {severity}}}\n"
        f"  annotations:\n"
        f"    summary: {json.dumps(code.alert)}\n"
        f"    description: {json.dumps(plain_advice(code))}\n", " " * 6)


def make_alerts(codes: list[Code]) -> str:
    return (f"# {NOTICE}\n"
            "# One alert for each health code. `cairn health` has the details.\n"
            '# Give each cluster one job of its own, with a name that begins with "cairn".\n'
            "groups:\n  - name: cairn\n    rules:\n" + "".join(map(make_alert, codes)))


def make_manual(codes: list[Code]) -> str:
    table = "| code | severity | meaning | what to do |\n|---|---|---|---|\n" + "".join(
        f"| {code.name} | {code.severity} | {code.meaning} | {code.advice} |\n" for code in codes)
    before, after = MANUAL_TABLE.split((ROOT / MANUAL).read_text(encoding="utf-8"))
    return before + table + after


def make_files() -> dict[str, str]:
    """Returns the contents that each file should have, by its path."""
    codes = load_codes()
    by_name = sorted(codes, key=lambda code: code.name)
    return {"health/codes.h": make_header(codes),
            "health/code_rows.inc": make_rows(codes),
            "monitoring/prometheus/alerts.yml": make_alerts(by_name),
            MANUAL: make_manual(by_name)}


def main() -> None:
    for name, contents in make_files().items():
        path = ROOT / name
        # A file that is left alone is not compiled again.
        if not path.exists() or path.read_text(encoding="utf-8") != contents:
            path.write_text(contents, encoding="utf-8")
            print(f"wrote {name}")


if __name__ == "__main__":
    main()
