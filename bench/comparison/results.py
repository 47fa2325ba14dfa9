"""The raw figures of all rounds, and their JSON file."""

import dataclasses
import json
import pathlib
import statistics

from .processes import Failure


@dataclasses.dataclass
class Results:
    """`figures[target][row]` has one value for each round."""

    scale: float
    figures: dict[str, dict[str, list[float]]] = dataclasses.field(default_factory=dict)

    def add(self, target: str, row: str, value: float) -> None:
        self.figures.setdefault(target, {}).setdefault(row, []).append(value)

    def median(self, target: str, row: str) -> float | None:
        values = self.figures.get(target, {}).get(row)
        return statistics.median(values) if values else None

    def merge(self, other: "Results") -> None:
        if other.scale != self.scale:
            raise Failure(f"results of the scales {self.scale:g} and {other.scale:g} do not mix")
        for target, rows in other.figures.items():
            for row, values in rows.items():
                for value in values:
                    self.add(target, row, value)

    def save(self, path: pathlib.Path) -> None:
        draft = path.with_name(path.name + ".new")
        draft.write_text(json.dumps(dataclasses.asdict(self), indent=1) + "\n")
        draft.replace(path)


def load(path: pathlib.Path) -> Results:
    try:
        saved = json.loads(path.read_text())
        return Results(float(saved["scale"]),
                       {target: {row: list(map(float, values)) for row, values in rows.items()}
                        for target, rows in saved["figures"].items()})
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        raise Failure(f"{path} was not written by --json: {error!r}") from error
