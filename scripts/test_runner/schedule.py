"""Decides which suite starts next. Pure."""

from test_runner.suite import Suite

WEIGHT_OF_A_CORE = 4


def in_starting_order(suites: list[Suite]) -> list[Suite]:
    """Serial suites come first, while builds can use the cores that they leave idle. The longest
    of the others follow, so that all cores finish together."""
    return sorted(suites, reverse=True, key=lambda suite: (
        suite.is_serial, suite.properties.get("COST", 0), suite.properties.get("TIMEOUT", 0)))


def next_suite(waiting: list[Suite], running: list[Suite], cores: int) -> Suite | None:
    """Returns the first suite that fits. One that is too heavy for the machine runs alone."""
    if not running:
        return next(iter(waiting), None)
    if any(suite.is_serial for suite in running):
        return None
    free = WEIGHT_OF_A_CORE * cores - sum(suite.weight for suite in running)
    locked = {lock for suite in running for lock in suite.values("RESOURCE_LOCK")}
    for suite in waiting:
        if suite.is_serial:
            return None
        if suite.weight <= free and locked.isdisjoint(suite.values("RESOURCE_LOCK")):
            return suite
    return None
