"""Durations. Strings have the grammar of ParseDuration() in common/units.h."""

import datetime
import math
import re

Seconds = float | str | datetime.timedelta

_UNITS = [("y", "year", "yearly", 365 * 86400), ("mo", "month", "monthly", 2_629_746),
          ("w", "week", "weekly", 7 * 86400), ("d", "day", "daily", 86400),
          ("h", "hour", "hourly", 3600), ("m", "minute", "min", 60), ("s", "second", "sec", 1)]
_WORD_MS = {word: 1000 * seconds for _, noun, alias, seconds in _UNITS
            for word in (noun, noun + "s", alias, alias + "s")}
_UNIT_MS = {"ms": 1, **_WORD_MS, **{unit[0]: 1000 * unit[3] for unit in _UNITS}}
_TERM = re.compile(r"(?=\.?\d)(\d*)(?:\.(\d*))?\s*([a-z]+)\s*", re.ASCII)


def _milliseconds(text: str) -> int | None:
    if text in _WORD_MS:
        return _WORD_MS[text]
    if text.isdigit():
        text += "s"
    text = re.sub(r"^(\d+):([0-5]\d):([0-5]\d)$", r"\1h\2m\3s", text)
    total, previous = 0, math.inf
    while term := _TERM.match(text):
        whole, fraction, unit = term.groups("")
        factor = _UNIT_MS.get(unit, 0)
        # The "m" in "1y6m" is probably meant as months.
        if not 0 < factor < previous or (unit == "m" and previous == _UNIT_MS["y"]):
            return None
        part, remainder = divmod(int(whole + fraction) * factor, 10 ** len(fraction))
        total, previous, text = total + part, factor, text[term.end():]
        if remainder or total >= 1000 << 63:
            return None
        if not text:
            return total
    return None


def seconds_of(time: Seconds) -> float:
    """Converts a number of seconds, a timedelta, or a string such as "1h30m"."""
    if isinstance(time, datetime.timedelta):
        return time.total_seconds()
    if not isinstance(time, str):
        return time
    milliseconds = _milliseconds(time.strip())
    if milliseconds is None:
        raise ValueError(f"invalid duration {time!r} (examples: 90s, 15min, 2w)")
    return milliseconds / 1000
